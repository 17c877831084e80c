public import Basics

/// Names a record of the state. It holds keyed hashes or a transaction id, never a text.
public struct RecordKey: BitwiseCopyable, Hashable, Comparable, Sendable {
    public enum Kind: UInt8, BitwiseCopyable, Sendable, CaseIterable, ByteCodable {
        case user, merchant, device, ip, network
        /// Any other key of counters, such as a card.
        case value
        /// One group of the cells of a busy key.
        case cells
        /// Cells of counters that are stored without an owner: see `CellStore`.
        case inheritedCells
        /// A part of the customers with known frauds.
        case defrauded
        /// The ledger's index: transaction ids, references with Idempotency-Keys, and the numbers of labels.
        case id, key, labelNumber
        /// Also in the index: an erased customer or guest.
        case tombstone

        /// These kinds come last in a shard.
        package var isOfIndex: Bool { rawValue >= Self.id.rawValue }
    }

    public static let shardCount = 256

    public let high: UInt64
    public let low: UInt64
    public let kind: Kind

    @inlinable
    public init(_ kind: Kind, _ high: UInt64, _ low: UInt64 = 0) {
        self.kind = kind
        self.high = high
        self.low = low
    }

    @inlinable
    public init(_ kind: Kind, bits: UInt128) {
        self.init(kind, UInt64(truncatingIfNeeded: bits >> 64), UInt64(truncatingIfNeeded: bits))
    }

    @inlinable public var bits: UInt128 { UInt128(high) << 64 | UInt128(low) }

    /// Depends only on `high`, so a customer's records are in one shard.
    @inlinable public var shard: Int { Int((high &* 0x9E37_79B9_7F4A_7C15) >> 56) }

    /// For hash tables in memory. Keys that differ only in their kind have the same.
    @inlinable package var tableHash: Int { Int(truncatingIfNeeded: seededHash(of: bits)) }

    @inlinable
    public static func == (one: RecordKey, other: RecordKey) -> Bool {
        one.high == other.high && one.low == other.low && one.kind == other.kind
    }

    package var storeKey: StoreKey {
        StoreKey(prefix: UInt16(shard) << 8 | UInt16(kind.rawValue), high: high, low: low)
    }

    /// Nil for the store's own keys.
    package init?(_ key: StoreKey) {
        guard let kind = Kind(rawValue: UInt8(truncatingIfNeeded: key.prefix)) else { return nil }
        self.init(kind, key.high, key.low)
    }

    /// By shard, and then by kind.
    public static func < (one: RecordKey, other: RecordKey) -> Bool { one.storeKey < other.storeKey }
}

/// Twice the kind, plus one if `low` is written. Most keys have none.
extension RecordKey: ByteCodable {
    public static var minimumByteCount: Int { 9 }
    package static let maximumByteCount = 17

    public func encode(into writer: inout ByteWriter) {
        ProfileWriter.append(to: &writer, atMost: Self.maximumByteCount) { encode(into: &$0) }
    }

    package func encode(into writer: inout ProfileWriter) {
        writer.write(2 * kind.rawValue + (low == 0 ? 0 : 1))
        writer.write(high)
        if low != 0 { writer.write(low) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let head = try reader.read(UInt8.self)
        guard let kind = Kind(rawValue: head / 2) else {
            throw MalformedBytes(offset: reader.offset - 1, reason: "an unknown kind of record")
        }
        try self.init(kind, reader.read(), head.isMultiple(of: 2) ? 0 : reader.read())
    }
}
