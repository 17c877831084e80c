/// The conditions that are tried on one column, and the rows of a sample that meet them.
///
/// Each row is put into one bin, and each condition is a range of bins. So one pass over the rows gives a histogram
/// from which all conditions can be scored. Unknown values have a bin that no condition includes.
struct SuggestionBins {
    struct Condition {
        let text: String
        /// The condition holds for the rows in these bins.
        let bins: Range<Int>
    }

    /// The number of bins, one for each value of a byte.
    static let count = 256

    /// A value that fewer customers with good payments have may be personal.
    private static let minimumCustomersPerWord = 20
    private static let maximumWords = 128
    private static let unknown = UInt8.max
    /// The quantiles at which numbers get a limit, in thousandths: every 5 %, and more of them at both ends.
    private static let quantiles =
        [1, 3, 10, 25, 975, 990, 997, 999, 1_000] + Array(stride(from: 50, to: 1_000, by: 50))

    /// The bin of each row, the frauds first.
    let binOfRow: [UInt8]
    let conditions: [Condition]

    init(_ sample: SuggestionSample, column index: Int) {
        let column = sample.columns[index]
        let frauds = sample.frauds.rows.map { $0.values[index] }
        let good = sample.good.rows.map { $0.values[index] }
        switch column.kind {
        case .flag:
            binOfRow = (frauds + good).map { $0.isNaN ? Self.unknown : $0 == 0 ? 0 : 1 }
            conditions = [
                Condition(text: "not \(column.name)", bins: 0..<1), Condition(text: column.name, bins: 1..<2),
            ]
        case .number:
            let limits = Set(Self.limits(frauds) + Self.limits(good)).filter { abs($0) <= column.ceiling }.sorted()
            let floatLimits = limits.map { Float($0) }
            binOfRow = (frauds + good).map { value in
                value.isNaN ? Self.unknown : UInt8(floatLimits.count { $0 <= value })
            }
            conditions = limits.enumerated().flatMap { bin, limit -> [Condition] in
                let number = limit == limit.rounded() ? "\(Int64(limit))" : "\(limit)"
                return [
                    Condition(text: "\(column.name) >= \(number)", bins: (bin + 1)..<(limits.count + 1)),
                    Condition(text: "\(column.name) < \(number)", bins: 0..<(bin + 1)),
                ]
            }
        case .category:
            let words = sample.words[index]
            var customers: [Float: Set<UInt64>] = [:]
            for (hash, row) in zip(good, sample.good.rows) where words[hash] != nil {
                customers[hash, default: []].insert(row.customer)
            }
            var counts: [Float: Int] = [:]
            for hash in frauds where customers[hash, default: []].count >= Self.minimumCustomersPerWord {
                counts[hash, default: 0] += 1
            }
            // The most frequent words among the frauds get the bins.
            let hashes = counts.sorted { ($0.value, $0.key) > ($1.value, $1.key) }.prefix(Self.maximumWords).map(\.key)
            let bins = Dictionary(uniqueKeysWithValues: zip(hashes, UInt8(0)...))
            binOfRow = (frauds + good).map { bins[$0] ?? Self.unknown }
            conditions = hashes.enumerated().map { bin, hash in
                Condition(text: "\(column.name) == \(words[hash]!)", bins: bin..<(bin + 1))
            }
        }
    }

    /// Round numbers near the `quantiles` of the values.
    private static func limits(_ values: [Float]) -> [Double] {
        let sorted = values.filter(\.isFinite).sorted()
        guard !sorted.isEmpty else { return [] }
        return quantiles.map { rounded(Double(sorted[(sorted.count - 1) * $0 / 1_000])) }
    }

    /// Rounds to two significant digits and at most three decimals.
    private static func rounded(_ value: Double) -> Double {
        // The step is in thousandths. It grows until the value is less than 100 steps.
        var step = 1.0
        while abs(value) * 1_000 >= 100 * step { step *= 10 }
        return (value * 1_000 / step).rounded() * step / 1_000
    }
}
