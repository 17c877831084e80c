/// An amount of records in memory: their bytes, and their number by kind.
public struct CacheSize: Sendable {
    public package(set) var bytes = 0
    package var counts = InlineArray<16, Int>(repeating: 0)

    package init() {}

    /// A limit. Kinds without a count are limited only by the bytes.
    public init(bytes: Int, counts limits: [RecordKey.Kind: Int] = [:]) {
        self.bytes = bytes
        counts = InlineArray(repeating: .max)
        for (kind, count) in limits { counts[Int(kind.rawValue)] = count }
    }

    package static func + (one: CacheSize, other: CacheSize) -> CacheSize {
        var sum = one
        sum.bytes += other.bytes
        for kind in sum.counts.indices { sum.counts[kind] += other.counts[kind] }
        return sum
    }

    package var count: Int { counts.indices.reduce(0) { $0 + counts[$1] } }

    package func exceeds(_ limit: CacheSize) -> Bool {
        bytes > limit.bytes || counts.indices.contains { counts[$0] > limit.counts[$0] }
    }
}
