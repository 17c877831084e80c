import API
import Coordinator
import Detection
import Foundation
import Ledger

/// A trial shows only what recent payments meet. These values are wrong for payments that may come next week.
extension RegistryService {
    /// No business has so much fraud, so a model that expects it has learnt something else.
    private static let implausibleFraudShare = 0.15

    /// What the receipt of a change warns of.
    func warnings(about change: DetectionChange, in registry: DetectionRegistry) -> [RuleWarning] {
        switch change {
        case .putRates(let rates): Self.doubts(aboutRates: rates, except: .builtIn)
        case .pushModel(let artifact): Self.doubts(aboutModel: artifact)
        case .activateModel(let id): Self.doubts(about: .activateModel(id), in: registry)
        default: entryWarnings(about: change, in: registry)
        }
    }

    /// Published lists have such entries, so they need no confirmation.
    func entryWarnings(about change: DetectionChange, in registry: DetectionRegistry) -> [RuleWarning] {
        switch change {
        case .putList(_, let kind, _, let entries, _, _): coordinator.lists.warnings(about: entries, kind)
        case .addToList(let name, let entries, _, _):
            registry.kind(ofList: name).map { coordinator.lists.warnings(about: entries, $0) } ?? []
        default: []
        }
    }

    /// The implausible values that the change brings into this registry.
    static func doubts(about change: RegistryChange, in registry: DetectionRegistry) -> [RuleWarning] {
        switch change {
        case .putRates(let rates): doubts(aboutRates: rates, except: registry.rates)
        case .activateModel(let id?): registry.model(id).map { doubts(aboutModel: $0.artifact) } ?? []
        default: []
        }
    }

    private static func doubts(aboutRates rates: OwnRates, except accepted: ExchangeRates) -> [RuleWarning] {
        rates.unitsPerEuro.filter { accepted.unitsPerEuro($0.key) != $0.value }
            .sorted { $0.key.rawValue < $1.key.rawValue }.compactMap { doubt(aboutRate: $0.value, of: $0.key) }
            .map { RuleWarning(aboutWholeChange: $0) }
    }

    private static func doubts(aboutModel artifact: [UInt8]) -> [RuleWarning] {
        doubt(aboutModel: artifact).map { [RuleWarning(aboutWholeChange: $0)] } ?? []
    }

    private static func doubt(aboutRate units: Double, of currency: CurrencyTag) -> String? {
        let builtIn = ExchangeRates.builtIn.unitsPerEuro(currency)
        func distance(_ rate: Double) -> Double { max(rate / builtIn, builtIn / rate) }
        let isUpsideDown = distance(units) >= 1.3 && distance(1 / units) < 1 + (min(distance(units), 4) - 1) / 3
        guard isUpsideDown || distance(units) >= 3 else { return nil }
        let cause = isUpsideDown ? "looks upside down" : "is far from the built-in rate"
        return "the rate of \(currency) \(cause): it says that 1 EUR is \(String(format: "%g", units)) \(currency), "
            + "and the built-in one says \(String(format: "%g", builtIn))"
    }

    private static func doubt(aboutModel artifact: [UInt8]) -> String? {
        guard let score = (try? DetectionModel(decoding: artifact))?.typicalImportedScore,
            score >= implausibleFraudShare
        else { return nil }
        let finding = "the model gives a typical payment of its own training the score \(String(format: "%.2f", score))"
        guard score > 0.6 else {
            return finding + ". Class weights or a sample with few honest payments do that, and its scores are then no "
                + "probabilities of fraud; train it without them, or choose its thresholds on payments that it has not seen"
        }
        return finding + ", so it would stop most customers. It may predict honesty instead of fraud, or have learnt "
            + "from frauds alone; train it with 1 for fraud and 0 for honest payments"
    }
}
