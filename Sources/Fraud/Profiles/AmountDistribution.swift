package import Basics
import Events

/// How large the payments of the whole cluster are: counts by amount in steps of a quarter octave. Older payments count
/// less.
package struct AmountDistribution: Sendable, Equatable {
    private static let binCount = 128
    private static let binsPerOctave = 4.0
    /// log2 of the euros at which the first bin ends; the last one begins at 10 million euros.
    private static let lowest = -8.0

    private var counts = RecentCounts(bins: binCount, capacity: 1 << 17)

    package init() {}

    /// The share of payments that are at least as large: 0.01 for one of the largest hundredth, 1 if there are none.
    func rank(euros: Double) -> Float {
        let (bin, fraction) = Self.place(euros)
        return (Float(counts.sum(above: bin)) + Float(counts[bin]) * (1 - fraction) + 1) / Float(counts.total + 1)
    }

    /// In euros. Nil while there are fewer than ten amounts.
    var median: Double? {
        guard counts.total >= 10 else { return nil }
        let bin = (0..<Self.binCount).first { 2 * counts.sum(above: $0) <= counts.total }!
        return Mathematics.exp2((Double(bin) + 0.5) / Self.binsPerOctave + Self.lowest)
    }

    mutating func add(euros: Double) { counts.add(Self.place(euros).bin) }

    /// The amount's bin, and how far into it the amount is, 0...1.
    private static func place(_ euros: Double) -> (bin: Int, fraction: Float) {
        let place = (Mathematics.log2(max(euros, 0.001)) - lowest) * binsPerOctave
        let bin = min(max(Int(place), 0), binCount - 1)
        return (bin, Float(min(max(place - Double(bin), 0), 1)))
    }
}

extension AmountDistribution: ByteCodable {
    package static var minimumByteCount: Int { 4 * binCount }

    package func encode(into writer: inout ByteWriter) { counts.encode(into: &writer) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) { try counts.decode(from: &reader) }
}
