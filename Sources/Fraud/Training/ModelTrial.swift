import Detection

/// The frauds that a new model and the active one find when each stops the same number of good payments.
///
/// A small business has a handful of alerts, and chance would decide among so few. So the counts are means over all
/// numbers of good payments up to twice the budget, or up to the number of frauds if that is more.
public struct ModelTrial: Sendable, Equatable, CustomStringConvertible {
    private static let leastFrauds = 8

    public private(set) var frauds = 0
    public private(set) var foundByNew = 0.0
    public private(set) var foundByActive = 0.0

    /// One payment from which neither has learned, with the scores of both.
    struct Payment {
        let isFraud: Bool
        /// How many payments it stands for.
        let weight: Float
        let new, active: Float
    }

    /// - Parameter share: the budget's, of all payments.
    init(_ payments: [Payment], share: Double) {
        frauds = payments.count(where: \.isFraud)
        let most = max(2 * share * payments.reduce(0) { $0 + Double($1.weight) }, Double(frauds), 1)
        func found(by score: (Payment) -> Float) -> Double {
            var (good, found) = (0.0, 0.0)
            // At equal scores the good payments come first.
            for payment in payments.sorted(by: { (score($1), $0.isFraud ? 1 : 0) < (score($0), $1.isFraud ? 1 : 0) }) {
                if payment.isFraud { found += max(1 - good / most, 0) } else { good += Double(payment.weight) }
            }
            return found
        }
        (foundByNew, foundByActive) = (found(by: \.new), found(by: \.active))
    }

    /// A new model's threshold rises until no more good payments reach it than reach the active one's. It stops at a
    /// probability from which on such payments are more likely frauds that nobody has reported. Doubtful payments are
    /// limited by the budget, so their threshold never rises above the old one.
    static func thresholds(_ new: DecisionThresholds, after active: DecisionThresholds, _ payments: [Payment])
        -> DecisionThresholds
    {
        let good = payments.filter { !$0.isFraud }
        let scores = good.map(\.new).sorted(by: >)
        func level(_ path: KeyPath<DecisionThresholds, Float>, atMost limit: Float) -> Float {
            let old = active[keyPath: path]
            let equal = scores.dropFirst(good.count { $0.active >= old }).first?.nextUp ?? 0
            return max(new[keyPath: path], min(equal, limit))
        }
        return DecisionThresholds(review: level(\.review, atMost: 0.9), block: level(\.block, atMost: 0.99))
            .with(doubtful: level(\.doubtful, atMost: active.doubtful), clear: level(\.clear, atMost: 0.9))
    }

    func isWon(byMoreThan lead: Double) -> Bool { frauds >= Self.leastFrauds && foundByNew > foundByActive + lead }

    public var description: String {
        guard frauds >= Self.leastFrauds else { return "\(frauds) frauds to compare by; it takes \(Self.leastFrauds)" }
        let (new, active) = ((foundByNew * 10).rounded() / 10, (foundByActive * 10).rounded() / 10)
        return "it finds \(new) of \(frauds) frauds instead of \(active), for as many good payments stopped"
    }
}
