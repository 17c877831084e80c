public import Basics

/// The progress of the recall, by which version 0.4 brought back what earlier versions had forgotten.
///
/// This program proposes no `RecallStep`, but a node's newest checkpoint may be from before the last ones. If the log does not
/// end the recall, the cluster needs the conversion.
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
