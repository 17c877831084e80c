public import Basics

/// How long payments stay, whose must stay, and whose were erased.
public struct PrivacyState: Sendable, Equatable {
    public static let holdsKept = 10_000
    public static let erasuresKept = 10_000
    /// Nil: payments stay for ever.
    public internal(set) var retention: RetentionPolicy?
    /// Oldest first.
    public internal(set) var holds: [LegalHold] = []
    /// The newest, oldest first.
    public internal(set) var erasures: [Erasure] = []
    /// The backup has the erasures up to this number.
    public internal(set) var erasuresBackedUp: UInt64 = 0
    /// The number of entries that have deleted payments.
    public internal(set) var deletions: UInt64 = 0
    var unread = UnreadErasures()
    /// The number of the newest erasures whose customers a `RecordSweep` has yet to remove. From version 0.4 on.
    var unsweptCount: UInt32 = 0
    /// Retention may have deleted payments that occurred before this time, whatever the policy is now. From version 0.4 on.
    package internal(set) var expiredBeforeMicroseconds: Int64?

    public init() {}

    public var erasureCount: UInt64 { erasures.last?.number ?? 0 }
    /// Oldest first.
    public var unswept: ArraySlice<Erasure> { erasures.suffix(Int(unsweptCount)) }
    public var heldUsers: [UInt64] { holds.flatMap(\.userKeys) }

    public func hold(of userKeys: [UInt64]) -> LegalHold? {
        holds.first { $0.userKeys.contains(where: userKeys.contains) }
    }

    mutating func removeHolds(of keys: [UInt64]) {
        holds.removeAll { $0.userKeys.contains(where: keys.contains) }
    }

    mutating func reseal(_ resealer: Resealer) {
        for place in holds.indices {
            holds[place].sealedUser = resealer.text(holds[place].sealedUser, key: holds[place].userKeys[0])
        }
    }
}

/// Keeps a customer's payments from retention and erasure.
public struct LegalHold: Sendable, Equatable {
    public static let maximumReasonLength = 256

    /// The keyed hashes of the customer's id, in all spellings. At least one.
    public let userKeys: [UInt64]
    /// The id, sealed like a `SealedText` with the first hash.
    public fileprivate(set) var sealedUser: [UInt8]
    public let reason: String
    public let author: String
    public let timeMicroseconds: Int64
}

/// The record of an erasure. It names the customer by keyed hashes alone.
public struct Erasure: Sendable, Equatable {
    /// From 1.
    public let number: UInt64
    /// Random. A request that is carried to the leader again is recognised by it.
    public let request: UInt64
    public let userKeys: [UInt64]
    /// Counted right before.
    public let payments: UInt64
    public let purge: UInt64
    public let author: String
    public let timeMicroseconds: Int64
}

// MARK: - Bytes

extension PrivacyState: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(retention, holds, erasures, erasuresBackedUp, deletions)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        retention = try reader.next()
        // A restore repeats later holds but no releases, and so may exceed the limit for new ones.
        holds = try reader.readArray()
        erasures = try reader.readArray()
        (erasuresBackedUp, deletions) = try (reader.next(), reader.next())
    }
}

extension LegalHold: ByteCodable {
    public static let minimumByteCount = 28

    public func encode(into writer: inout ByteWriter) {
        writer.put(userKeys, sealedUser, reason, author, timeMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            userKeys: try reader.readUserKeys(), sealedUser: try [UInt8](from: &reader),
            reason: try reader.readString(),
            author: try reader.readString(), timeMicroseconds: try reader.read())
    }
}

extension Erasure: ByteCodable {
    public static let minimumByteCount = 54

    public func encode(into writer: inout ByteWriter) {
        writer.put(number, request, userKeys, payments, purge, author, timeMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            number: try reader.read(), request: try reader.read(), userKeys: try reader.readUserKeys(),
            payments: try reader.read(), purge: try reader.read(), author: try reader.readString(),
            timeMicroseconds: try reader.read())
    }
}
