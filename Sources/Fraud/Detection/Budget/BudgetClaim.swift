import Events
import Models

/// A payment's claim on the alert budget: whether it competes, and with which rank.
///
/// The probability decides whether a payment competes, under either ranking. If the expected loss did, a business
/// without fraud would review its largest payments all day. Ranking by expected loss therefore changes the order, with
/// two exceptions: the very largest payments need less probability to compete, and a payment that looks like one of a
/// series counts for more than its amount, because its review stops the rest.
package struct BudgetClaim {
    /// What the rules' points alone would do.
    package enum Points {
        case belowBlock, blockTogether, blockByOneRule
    }

    /// The least amount in euros for a doubtful payment of a series: a test of cards, a takeover or a ring.
    private static let seriesEuros: Float = 300
    /// The least expected loss in euros for which an otherwise ordinary payment is worth an analyst's time.
    private static let reviewEuros: Float = 25
    /// An expected loss in euros that is worth a review even when the budget is spent.
    private static let largeLossEuros: Float = 500
    /// An expected loss in euros that is worth one of the reviews below the budget's floor.
    private static let floorLossEuros: Float = 100
    /// A suspicion is faint if the probability is below the threshold `doubtful` by at most this factor.
    private static let faintFactor: Float = 10
    /// The probability, as a fraction of the threshold `doubtful`, is divided by this to give `largestShare`.
    private static let largestShareDivisor: Float = 10
    /// A new device suggests a takeover only if `newDeviceRank` is below this share. It says nothing in a business
    /// where new devices are common.
    private static let rareNewDeviceShare: Float = 0.25
    /// A device with so many customers may belong to a ring.
    private static let ringCustomers: Float = 3

    package private(set) var rank: AlertRank
    package private(set) var suspicion: Suspicion
    /// The probability, or without a model the points.
    private let score: Float
    /// An ordinary payment competes if at most this share of the payments is as large: 1 % just below a faint
    /// suspicion, and 0.1 % at a tenth of that probability.
    private let largestShare: Float
    /// The random number that orders payments with equal points. It is 0 with a model.
    private let draw: Float

    /// The claim of a payment that no model has scored.
    package init(points: Float, draw: Float) {
        rank = AlertRank(points: points, draw: draw)
        suspicion = points > 0 ? .doubtful : .ordinary
        score = points
        largestShare = 0
        self.draw = draw
    }

    package init(probability: Float, _ thresholds: DecisionThresholds, points: Points) {
        let isDoubtful = probability >= thresholds.doubtful
        let pointsBlock = points != .belowBlock
        // In a business with busy customers many weak rules fire together all day, so they need the model's doubt.
        if probability >= thresholds.clear || points == .blockByOneRule || pointsBlock && isDoubtful {
            suspicion = .clear
        } else if isDoubtful || pointsBlock {
            suspicion = .doubtful
        } else {
            suspicion = Self.faintFactor * probability >= thresholds.doubtful ? .faint : .ordinary
        }
        rank = AlertRank(probability: probability)
        score = probability
        largestShare = suspicion == .ordinary ? probability / thresholds.doubtful / Self.largestShareDivisor : 0
        draw = 0
    }

    /// Strengthens the claim of a suspicious payment that is likely to lose much money. For a customer's first payment a faint
    /// suspicion is enough, because the model knows too little to doubt it, however large it is.
    package mutating func weighLoss(
        euros: @autoclosure () -> Double, _ features: borrowing FeatureVector, isBelowFloor: @autoclosure () -> Bool
    ) {
        let hasEarlierPayments = features[.userPayments] > 0
        guard suspicion == .doubtful || suspicion == .faint && !hasEarlierPayments else { return }
        let loss = score * Float(euros())
        if loss >= Self.largeLossEuros {
            suspicion = .clear
        } else if suspicion == .faint, loss >= Self.floorLossEuros, isBelowFloor() {
            suspicion = .doubtful
        }
    }

    /// Ranks by the score times the amount. A very large payment that is otherwise ordinary becomes a faint suspicion.
    package mutating func rankByExpectedLoss(
        euros: @autoclosure () -> Double, _ features: borrowing FeatureVector, isAttack: @autoclosure () -> Bool
    ) {
        if suspicion == .ordinary {
            let amountRank = features[.amountRank]
            guard 0 < amountRank, amountRank <= largestShare, score * Float(euros()) >= Self.reviewEuros else {
                // A payment that can't be chosen must not raise the bar for the others.
                rank = AlertRank(rawValue: 0)
                return
            }
            suspicion = .faint
        }
        let mayBeTakeover = 0..<Self.rareNewDeviceShare ~= features[.newDeviceRank]
        let mayBeRing = features[.deviceUsers] >= Self.ringCustomers
        let mayBeSeries = suspicion == .doubtful && (mayBeTakeover || mayBeRing || isAttack())
        let leastEuros = mayBeSeries ? Self.seriesEuros : 1
        rank = AlertRank(expectedLoss: score * max(Float(euros()), leastEuros), draw: draw)
    }
}
