import Basics
import Detection
import Glibc

/// Keeps a new model from forgetting what the model that ships knows.
///
/// A business sees too few takeovers and large single frauds to learn them again, so the new model gets a `MarginFloor`.
/// In log odds the floor is a line: what the shipped model blocks stays blocked, and below that the floor falls faster than
/// the shipped model's score. Labels have the last word. If they show the payments that a floor raises to be honest, a
/// steeper one is tried, and in the end the model gets none.
struct ShippedFloor {
    /// The last one keeps hardly more than the blocks.
    private static let slopes: [Float] = [1.1, 1.5, 2.5, 8]
    /// The payments above each of these probabilities are checked, so that many reviews don't hide a few wrong blocks.
    private static let checkedLevels: [Float] = [0.03, 0.3, 0.9]
    /// The floor may overstate the odds by this factor. Some frauds are never reported.
    private static let tolerance: Float = 3

    let shipped: DetectionModel
    let evidence: Evidence

    /// - Parameter fit: with `shipped` as its prior, and tested on the evidence.
    func apply(to fit: inout ModelTrainer.Fit) {
        let block = Self.logOdds(shipped.thresholds.block)
        for steepness in Self.slopes {
            let slope = steepness * shipped.calibration.slope / fit.priorWeight
            let offset = steepness * (shipped.calibration.offset - block) + Self.logOdds(Evidence.highestBlock)
            let floors = fit.priorMargins.map { Mathematics.sigmoid(slope * $0 + offset) }
            guard !isRefuted(floors, beside: fit.probabilities) else { continue }
            let own = fit.model.calibration
            fit.model = fit.model.with(
                fit.model.fusion.withFloor(
                    by: shipped.fusion.scaled(by: fit.priorWeight), slope: slope / own.slope,
                    offset: (offset - own.offset) / own.slope))
            fit.probabilities = zip(fit.probabilities, floors).map(max)
            return
        }
    }

    /// Whether the payments that the floor raises have too few frauds, by two standard errors.
    private func isRefuted(_ floors: [Float], beside probabilities: [Float]) -> Bool {
        let payments = evidence.payments()
        // A block that is kept is only an opinion.
        let raised = floors.indices.filter {
            floors[$0] > probabilities[$0]
                && (payments[$0].victim == nil || evidence.samples.isKnownFraud(evidence.selection.rows[$0]))
        }
        return Self.checkedLevels.contains { level in
            var missingFrauds: Float = 0
            var variance: Float = 1
            for index in raised where floors[index] >= level {
                let least = floors[index] / (floors[index] + Self.tolerance * (1 - floors[index]))
                let weight = payments[index].weight
                missingFrauds += weight * (least - (payments[index].victim == nil ? 0 : 1))
                variance += weight * weight * least * (1 - least)
            }
            return missingFrauds > 2 * variance.squareRoot()
        }
    }

    private static func logOdds(_ probability: Float) -> Float { log(probability / (1 - probability)) }
}
