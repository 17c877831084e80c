public import Basics

/// The progress of the recall, which brings back from the stored payments what versions before 0.4 have forgotten.
///
/// The upgrade of a cluster that has payments begins it. The leader reads one stretch after the other from its PostgreSQL,
/// and proposes a `RecallStep` for each. The position is replicated, so the next leader goes on from there.
public struct Recall: Sendable, Equatable {
    /// Where the next stretch begins. The stages come in this order.
    public enum Position: Sendable, Equatable {
        /// Ids and references. It goes downwards, so new payments don't prolong it.
        case payments(through: TransactionID)
        case keys(from: IdempotencyKey)
        /// By the customers' keys, which have a sign in PostgreSQL.
        case profiles(from: Int64)
    }

    public internal(set) var position = Position.payments(through: TransactionID(rawValue: .max))
    /// The profiles that were made again.
    public internal(set) var customers: UInt64 = 0
    var paymentsRead: UInt64 = 0
    /// These two are as they were at the upgrade. The payments include deleted ones.
    let payments: UInt64
    let lastPurge: UInt64

    public var hasIndex: Bool { if case .profiles = position { true } else { false } }

    /// An estimate, 0 to 99. The index is the first half. Keys are hashes, so a position shows how many are done.
    public var percent: Int {
        switch position {
        case .payments: Int(45 * min(Double(paymentsRead) / Double(max(payments, 1)), 1))
        case .keys(let key): 45 + 5 * Int(key.digest >> 112) / 0x1_0000
        case .profiles(let key): 50 + 50 * Int(key >> 48 + 0x8000) / 0x1_0000
        }
    }
}

extension ControlState {
    /// Whether the records know every stored id, reference and Idempotency-Key, so that nobody asks PostgreSQL for them.
    public var hasWholeIndex: Bool { clusterVersion >= .v0_4 && recall?.hasIndex != false }
}

extension Recall: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(position, customers, paymentsRead, payments, lastPurge)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        position = try reader.next()
        customers = try reader.next()
        paymentsRead = try reader.next()
        payments = try reader.next()
        lastPurge = try reader.next()
    }
}

extension Recall.Position: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case payments, keys, profiles
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .payments(let id): writer.put(Tag.payments, id)
        case .keys(let key): writer.put(Tag.keys, key)
        case .profiles(let key): writer.put(Tag.profiles, key)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .payments: self = try .payments(through: reader.next())
        case .keys: self = try .keys(from: reader.next())
        case .profiles: self = try .profiles(from: reader.next())
        }
    }
}
