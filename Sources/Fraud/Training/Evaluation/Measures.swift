import Basics
import Detection

/// How well scores separate frauds from genuine payments; frauds should score higher. Rows with equal scores share one
/// threshold, as in scikit-learn's `roc_auc_score` and `average_precision_score`.
public struct Ranking: Sendable {
    /// One threshold: how many frauds and genuine rows score at least this much.
    public struct Point: Sendable, Equatable {
        public let score: Float
        public let frauds: Int
        public let genuine: Int
    }

    /// Sorted by falling score; the last point counts all rows.
    public let points: [Point]

    /// Scores must not be NaN, and there must be one for each verdict.
    public init(scores: [Float], isFraud: [Bool]) {
        precondition(scores.count == isFraud.count, "a score for each verdict")
        precondition(!scores.contains { $0.isNaN }, "scores are numbers")
        let order = scores.indices.sorted { scores[$0] > scores[$1] }
        var points: [Point] = []
        var frauds = 0
        for (rank, row) in order.enumerated() {
            if isFraud[row] { frauds += 1 }
            let isLast = rank + 1 == order.count || scores[order[rank + 1]] != scores[row]
            if isLast { points.append(Point(score: scores[row], frauds: frauds, genuine: rank + 1 - frauds)) }
        }
        self.points = points
    }

    public var frauds: Int { points.last?.frauds ?? 0 }
    public var genuine: Int { points.last?.genuine ?? 0 }

    /// Area under the ROC curve, 0...1, by trapezoids; nil unless there are frauds and genuine rows.
    public var areaUnderROC: Double? {
        guard frauds > 0, genuine > 0 else { return nil }
        var doubled = 0
        var last = (frauds: 0, genuine: 0)
        for point in points {
            doubled += (point.genuine - last.genuine) * (point.frauds + last.frauds)
            last = (point.frauds, point.genuine)
        }
        return Double(doubled) / 2 / (Double(frauds) * Double(genuine))
    }

    /// Average precision, 0...1: each threshold's precision weighted by the recall it adds, without interpolation. Nil
    /// without frauds.
    public var averagePrecision: Double? {
        guard frauds > 0 else { return nil }
        var sum = 0.0
        var last = 0
        for point in points {
            sum += Double(point.frauds - last) * Double(point.frauds) / Double(point.frauds + point.genuine)
            last = point.frauds
        }
        return sum / Double(frauds)
    }

    /// Share of all frauds among the `count` highest scores. Equal scores at the limit count in proportion. Nil without
    /// frauds.
    public func recall(atTop count: Int) -> Double? {
        guard frauds > 0 else { return nil }
        guard let edge = points.firstIndex(where: { $0.frauds + $0.genuine > count }) else { return 1 }
        let point = points[edge]
        let before = edge > 0 ? points[edge - 1] : Point(score: .infinity, frauds: 0, genuine: 0)
        let room = Double(count - before.frauds - before.genuine)
        let tied = Double(point.frauds + point.genuine - before.frauds - before.genuine)
        return (Double(before.frauds) + room / tied * Double(point.frauds - before.frauds)) / Double(frauds)
    }
}

/// A share of the payments, those with the highest scores; at least one. Equal scores at the limit count in proportion.
public struct TopScores: Sendable {
    /// How much each payment counts, 0...1.
    private let weights: [Double]

    public init(_ scores: [Float], share: Double) {
        precondition(!scores.isEmpty && share >= 0 && share <= 1, "a share of some scores")
        let count = max(1, Int((share * Double(scores.count)).rounded(.toNearestOrEven)))
        let limit = scores.sorted()[scores.count - count]
        let (above, tied) = (scores.count { $0 > limit }, scores.count { $0 == limit })
        let part = Double(count - above) / Double(tied)
        weights = scores.map { $0 > limit ? 1 : ($0 == limit ? part : 0) }
    }

    /// Their share of a sum that has a value for each payment; 0 if the sum is 0.
    public func share(of values: [Double]) -> Double {
        let sum = values.reduce(0, +)
        let found: Double = zip(weights, values).reduce(0) { $0 + $1.0 * $1.1 }
        return sum > 0 ? found / sum : 0
    }
}

/// Card precision at k ("CP@100" in the Fraud Detection Handbook, chapter 4.5): the share of compromised cards among
/// the k cards that an investigator checks each day.
///
/// A card's score on a day is the highest score of its payments that day. It counts as compromised if one of them is a
/// fraud. A compromised card among the k highest is found, and left out on the following days. The result is the mean
/// over the days that have payments.
public struct CardPrecision: Sendable {
    public struct Payment: Sendable {
        public let day: Int
        public let card: UInt64
        public let score: Float
        public let isFraud: Bool

        public init(day: Int, card: UInt64, score: Float, isFraud: Bool) {
            self.day = day
            self.card = card
            self.score = score
            self.isFraud = isFraud
        }
    }

    /// 0...1; 0 without payments. Cards with equal scores are sorted by a hash of key and day, which is fair and
    /// repeatable.
    public static func mean(of payments: [Payment], top count: Int) -> Double {
        precondition(count > 0, "an investigator checks at least one card")
        let days = Dictionary(grouping: payments, by: \.day)
        var found: Set<UInt64> = []
        var sum = 0.0
        for (day, payments) in days.sorted(by: { $0.key < $1.key }) {
            let cards = Dictionary(grouping: payments.filter { !found.contains($0.card) }, by: \.card).map {
                card, payments in
                (card, score: payments.map(\.score).max() ?? 0, isCompromised: payments.contains(where: \.isFraud))
            }
            let ranked = cards.sorted { left, right in
                left.score != right.score ? left.score > right.score : draw(left.0, day) < draw(right.0, day)
            }
            let compromised = ranked.prefix(count).filter(\.isCompromised)
            sum += Double(compromised.count) / Double(count)
            found.formUnion(compromised.map(\.0))
        }
        return days.isEmpty ? 0 : sum / Double(days.count)
    }

    private static func draw(_ card: UInt64, _ day: Int) -> UInt64 {
        var random = SeededRandom(seed: card, stream: UInt64(bitPattern: Int64(day)))
        return random.next()
    }
}

/// One engine's results on the payments of a test window.
public struct EngineMetrics: Sendable, Equatable, Codable {
    /// Area under the ROC curve.
    public var auc: Double
    /// Average precision.
    public var ap: Double
    /// Card precision at 100 cards a day.
    public var cp100: Double
    /// Share of all frauds among the highest scores, 100 for each day of the window.
    public var recall100: Double
    /// Share of all frauds, and of their money, among the highest scores; see `Evaluation.Options.alertShare`.
    public var recallAtShare = 0.0
    public var moneyAtShare = 0.0

    package static var measures: [WritableKeyPath<EngineMetrics, Double>] {
        [\.auc, \.ap, \.cp100, \.recall100, \.recallAtShare, \.moneyAtShare]
    }

    public init(auc: Double, ap: Double, cp100: Double, recall100: Double) {
        self.auc = auc
        self.ap = ap
        self.cp100 = cp100
        self.recall100 = recall100
    }

    /// Nil unless there are frauds and genuine payments.
    public init?(payments: [CardPrecision.Payment], days: Int) {
        let ranking = Ranking(scores: payments.map(\.score), isFraud: payments.map(\.isFraud))
        guard let auc = ranking.areaUnderROC, let ap = ranking.averagePrecision,
            let recall = ranking.recall(atTop: 100 * days)
        else { return nil }
        self.init(auc: auc, ap: ap, cp100: CardPrecision.mean(of: payments, top: 100), recall100: recall)
    }

    /// Mean and sample standard deviation of each measure. The deviation of one run is 0.
    public static func summary(of runs: [EngineMetrics]) -> (mean: EngineMetrics, deviation: EngineMetrics) {
        precondition(!runs.isEmpty, "there is at least one run")
        func summary(_ measure: (EngineMetrics) -> Double) -> (mean: Double, deviation: Double) {
            let mean = runs.reduce(0) { $0 + measure($1) } / Double(runs.count)
            let squares = runs.reduce(0) { $0 + (measure($1) - mean) * (measure($1) - mean) }
            return (mean, (squares / Double(max(1, runs.count - 1))).squareRoot())
        }
        var (mean, deviation) = (runs[0], runs[0])
        for measure in measures {
            let both = summary { $0[keyPath: measure] }
            mean[keyPath: measure] = both.mean
            deviation[keyPath: measure] = both.deviation
        }
        return (mean, deviation)
    }
}
