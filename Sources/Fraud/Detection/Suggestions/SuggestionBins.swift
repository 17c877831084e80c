/// The conditions that are tried on one column, and the rows of a sample that meet them.
struct SuggestionBins {
    struct Condition {
        let text: String
        /// It holds for the rows in these bins.
        let bins: Range<Int>
    }

    /// A value that fewer customers with good payments have may be personal.
    private static let customersOfWord = 20
    private static let maximumWords = 128
    private static let unknown = UInt8.max

    /// The bin of each row, the frauds first.
    let ofRow: [UInt8]
    let conditions: [Condition]

    init(_ sample: SuggestionSample, column place: Int) {
        let column = sample.columns[place]
        let (frauds, good) = (sample.frauds.rows.map { $0.values[place] }, sample.good.rows.map { $0.values[place] })
        switch column.kind {
        case .flag:
            ofRow = (frauds + good).map { $0.isNaN ? Self.unknown : $0 == 0 ? 0 : 1 }
            conditions = [
                Condition(text: "not \(column.name)", bins: 0..<1), Condition(text: column.name, bins: 1..<2),
            ]
        case .number:
            let limits = Set(Self.limits(frauds) + Self.limits(good)).filter { abs($0) <= column.ceiling }.sorted()
            let singles = limits.map { Float($0) }
            ofRow = (frauds + good).map { value in value.isNaN ? Self.unknown : UInt8(singles.count { $0 <= value }) }
            conditions = limits.enumerated().flatMap { bin, limit -> [Condition] in
                let number = limit == limit.rounded() ? "\(Int64(limit))" : "\(limit)"
                return [
                    Condition(text: "\(column.name) >= \(number)", bins: (bin + 1)..<(limits.count + 1)),
                    Condition(text: "\(column.name) < \(number)", bins: 0..<(bin + 1)),
                ]
            }
        case .category:
            let words = sample.words[place]
            var customers: [Float: Set<UInt64>] = [:]
            for (mark, row) in zip(good, sample.good.rows) where words[mark] != nil {
                customers[mark, default: []].insert(row.customer)
            }
            var counts: [Float: Int] = [:]
            for mark in frauds where customers[mark, default: []].count >= Self.customersOfWord {
                counts[mark, default: 0] += 1
            }
            let marks = counts.sorted { ($0.value, $0.key) > ($1.value, $1.key) }.prefix(Self.maximumWords).map(\.key)
            let bins = Dictionary(uniqueKeysWithValues: zip(marks, UInt8(0)...))
            ofRow = (frauds + good).map { bins[$0] ?? Self.unknown }
            conditions = marks.enumerated().map { bin, mark in
                Condition(text: "\(column.name) == \(words[mark]!)", bins: bin..<(bin + 1))
            }
        }
    }

    /// Round numbers near the quantiles, with more of them at both ends.
    private static func limits(_ values: [Float]) -> [Double] {
        let sorted = values.filter(\.isFinite).sorted()
        guard !sorted.isEmpty else { return [] }
        let thousandths = [1, 3, 10, 25, 975, 990, 997, 999, 1_000] + Array(stride(from: 50, to: 1_000, by: 50))
        return thousandths.map { rounded(Double(sorted[(sorted.count - 1) * $0 / 1_000])) }
    }

    /// To two significant digits and at most three decimals.
    private static func rounded(_ value: Double) -> Double {
        var step = 1.0
        while abs(value) * 1_000 >= 100 * step { step *= 10 }
        return (value * 1_000 / step).rounded() * step / 1_000
    }
}
