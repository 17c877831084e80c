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
    private static let beamWidth = 8
    /// A further condition must raise the score by this factor.
    private static let gain = 1.1
    /// The frauds of one customer count as at most so many.
    private static let fraudsOfCustomer = 3.0
    private static let minimumFrauds = 5.0

    private let columns: [SuggestionBins]
    private let rowCount: Int
    /// Of each fraud; zero once a rule has it.
    private var weights: [Double]
    private let goodWeight: Double

    init(_ sample: SuggestionSample) {
        columns = sample.columns.indices.map { SuggestionBins(sample, column: $0) }
        rowCount = sample.frauds.rows.count + sample.good.rows.count
        let counts = Dictionary(sample.frauds.rows.map { ($0.customer, 1.0) }, uniquingKeysWith: +)
        weights = sample.frauds.rows.map { $0.customer == 0 ? 1 : min(1, Self.fraudsOfCustomer / counts[$0.customer]!) }
        goodWeight = sample.good.weight / max(1, sample.frauds.weight)
    }

    /// The conditions of the next rule; nil if too few frauds are left.
    mutating func next() -> [String]? {
        var (best, beam) = (Rule(), [Rule()])
        for _ in 0..<Self.maximumConditions {
            // The same conditions in another order have the same score.
            var scores: Set<Float> = []
            let longer = beam.flatMap(extensions).filter { scores.insert(Float($0.score)).inserted }
            beam = Array(longer.sorted { $0.score > $1.score }.prefix(Self.beamWidth))
            if let first = beam.first, first.score > best.score * Self.gain { best = first }
        }
        guard !best.steps.isEmpty else { return nil }
        for row in rows(of: best) where row < weights.count { weights[row] = 0 }
        return best.steps.map(\.condition.text)
    }

    private func rows(of rule: Rule) -> [Int] {
        rule.steps.reduce(Array(0..<rowCount)) { rows, step in
            let bins = columns[step.column].ofRow
            return rows.filter { step.condition.bins.contains(Int(bins[$0])) }
        }
    }

    /// The rule with the best further condition of each column. The score is a precision with a handicap, which a rule
    /// overcomes only with many frauds.
    private func extensions(of rule: Rule) -> [Rule] {
        let rows = rows(of: rule)
        let fraudRows = rows.prefix { $0 < weights.count }
        let handicap = weights.reduce(0, +) / 10 + Self.minimumFrauds + goodWeight
        return columns.enumerated().compactMap { place, column -> Rule? in
            guard !column.conditions.isEmpty else { return nil }
            var (frauds, good) = ([Double](repeating: 0, count: 256), [Int](repeating: 0, count: 256))
            for row in fraudRows { frauds[Int(column.ofRow[row])] += weights[row] }
            for row in rows[fraudRows.count...] { good[Int(column.ofRow[row])] += 1 }
            var best: Rule?
            for condition in column.conditions {
                let found = frauds[condition.bins].reduce(0, +)
                let others: Int = good[condition.bins].reduce(0, +)
                let score: Double = found / (found + Double(others) * goodWeight + handicap)
                guard found >= Self.minimumFrauds, score > best?.score ?? rule.score else { continue }
                // A tighter limit replaces the one before.
                let kept = rule.steps.filter {
                    $0.column != place || condition.bins.clamped(to: $0.condition.bins) != condition.bins
                }
                best = Rule(steps: kept + [Step(column: place, condition: condition)], score: score)
            }
            return best
        }
    }
}
