/// Finds short rules in a sample by sequential covering: a beam search finds the best rule, and the search for the next
/// one no longer counts its frauds.
struct RuleMiner {
    private struct Step {
        let column: Int
        let condition: SuggestionBins.Condition
    }

    private struct Rule {
        var steps: [Step] = []
        var score = 0.0
    }

    private static let maximumConditions = 3
    /// The number of rules of each length that the search extends.
    private static let beamWidth = 8
    /// A further condition must raise the score by this factor.
    private static let minimumGain = 1.1
    /// The frauds of one customer count as at most so many.
    private static let maximumFraudsPerCustomer = 3.0
    /// A rule must find at least this weight of frauds.
    private static let minimumFrauds = 5.0
    /// The handicap of a score includes the weight of the remaining frauds, divided by this.
    private static let handicapDivisor = 10.0

    private let columns: [SuggestionBins]
    /// Rows are numbered with the frauds first, so a row is a fraud if its number is below `weights.count`.
    private let rowCount: Int
    /// The weight of each fraud. It becomes zero once a rule covers the fraud.
    private var weights: [Double]
    /// The weight of each good row, which makes up for the different rates at which the two kinds were sampled.
    private let goodWeight: Double

    init(_ sample: SuggestionSample) {
        columns = sample.columns.indices.map { SuggestionBins(sample, column: $0) }
        rowCount = sample.frauds.rows.count + sample.good.rows.count
        let counts = Dictionary(sample.frauds.rows.map { ($0.customer, 1.0) }, uniquingKeysWith: +)
        weights = sample.frauds.rows.map {
            $0.customer == 0 ? 1 : min(1, Self.maximumFraudsPerCustomer / counts[$0.customer]!)
        }
        goodWeight = sample.good.weight / max(1, sample.frauds.weight)
    }

    /// The conditions of the next rule; nil if too few frauds are left.
    mutating func next() -> [String]? {
        var best = Rule()
        var beam = [Rule()]
        for _ in 0..<Self.maximumConditions {
            // The same conditions in another order have the same score.
            var scores: Set<Float> = []
            let longer = beam.flatMap(extensions).filter { scores.insert(Float($0.score)).inserted }
            beam = Array(longer.sorted { $0.score > $1.score }.prefix(Self.beamWidth))
            if let first = beam.first, first.score > best.score * Self.minimumGain { best = first }
        }
        guard !best.steps.isEmpty else { return nil }
        for row in rows(of: best) where row < weights.count { weights[row] = 0 }
        return best.steps.map(\.condition.text)
    }

    private func rows(of rule: Rule) -> [Int] {
        rule.steps.reduce(Array(0..<rowCount)) { rows, step in
            let bins = columns[step.column].binOfRow
            return rows.filter { step.condition.bins.contains(Int(bins[$0])) }
        }
    }

    /// For each column, the rule extended by that column's best condition. The score is a precision with a handicap,
    /// which a rule overcomes only with many frauds.
    private func extensions(of rule: Rule) -> [Rule] {
        let rows = rows(of: rule)
        let fraudRows = rows.prefix { $0 < weights.count }
        let handicap = weights.reduce(0, +) / Self.handicapDivisor + Self.minimumFrauds + goodWeight
        return columns.enumerated().compactMap { columnIndex, column -> Rule? in
            guard !column.conditions.isEmpty else { return nil }
            var frauds = [Double](repeating: 0, count: SuggestionBins.count)
            var good = [Int](repeating: 0, count: SuggestionBins.count)
            for row in fraudRows { frauds[Int(column.binOfRow[row])] += weights[row] }
            for row in rows[fraudRows.count...] { good[Int(column.binOfRow[row])] += 1 }
            var best: Rule?
            for condition in column.conditions {
                let found = frauds[condition.bins].reduce(0, +)
                let others: Int = good[condition.bins].reduce(0, +)
                let score: Double = found / (found + Double(others) * goodWeight + handicap)
                guard found >= Self.minimumFrauds, score > best?.score ?? rule.score else { continue }
                // A tighter limit replaces the one before.
                let kept = rule.steps.filter {
                    $0.column != columnIndex || condition.bins.clamped(to: $0.condition.bins) != condition.bins
                }
                best = Rule(steps: kept + [Step(column: columnIndex, condition: condition)], score: score)
            }
            return best
        }
    }
}
