package import Basics
import Events

/// How large the payments of the whole cluster are: counts by amount in steps of a quarter octave. Older payments count
/// less.
package struct AmountDistribution: Sendable, Equatable {
    private static let binCount = 128
    private static let binsPerOctave = 4.0
    /// The base-2 logarithm of the euros at which the scale begins. The last bin begins at about 14 million euros.
    private static let lowestLog = -8.0
    /// Smaller amounts count as this many euros, because zero has no logarithm.
    private static let minimumEuros = 0.001
    /// At this many payments all counts are halved, so that older payments lose their weight.
    private static let rememberedPayments: UInt32 = 1 << 17
    /// A median of fewer amounts would say too little.
    private static let minimumCountForMedian: UInt32 = 10

    private var counts = RecentCounts(bins: binCount, capacity: rememberedPayments)

    package init() {}

    /// The share of payments that are at least as large: 0.01 for one of the largest hundredth, 1 if there are none.
    func rank(euros: Double) -> Float {
        let (bin, fraction) = Self.locate(euros)
        return (Float(counts.sum(above: bin)) + Float(counts[bin]) * (1 - fraction) + 1) / Float(counts.total + 1)
    }

    /// The median amount in euros, or nil while there are too few amounts.
    var median: Double? {
        guard counts.total >= Self.minimumCountForMedian else { return nil }
        let bin = (0..<Self.binCount).first { 2 * counts.sum(above: $0) <= counts.total }!
        return Mathematics.exp2((Double(bin) + 0.5) / Self.binsPerOctave + Self.lowestLog)
    }

    mutating func add(euros: Double) { counts.add(Self.locate(euros).bin) }

    /// The amount's bin, and how far into it the amount is, 0...1.
    private static func locate(_ euros: Double) -> (bin: Int, fraction: Float) {
        let position = (Mathematics.log2(max(euros, minimumEuros)) - lowestLog) * binsPerOctave
        let bin = min(max(Int(position), 0), binCount - 1)
        return (bin, Float(min(max(position - Double(bin), 0), 1)))
    }
}

extension AmountDistribution: ByteCodable {
    package static var minimumByteCount: Int { 4 * binCount }

    package func encode(into writer: inout ByteWriter) { counts.encode(into: &writer) }

    package init(from reader: inout ByteReader) throws(MalformedBytes) { try counts.decode(from: &reader) }
}
