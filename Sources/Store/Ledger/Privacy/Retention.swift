public import Basics
public import Detection

/// How many days after it occurred a payment is deleted, by its newest label.
public struct RetentionPolicy: Sendable, Equatable {
    public static let dayRange: ClosedRange<UInt32> = 1...36_500

    /// The days for a payment without a label. Dead letters stay as long.
    public let days: UInt32
    /// The days for labelled payments. Both are at least `days`.
    public let fraudDays: UInt32
    public let legitimateDays: UInt32

    /// Nil if a number is outside its range.
    public init?(days: UInt32, fraudDays: UInt32, legitimateDays: UInt32) {
        guard days >= Self.dayRange.lowerBound, min(fraudDays, legitimateDays) >= days,
            max(fraudDays, legitimateDays) <= Self.dayRange.upperBound
        else { return nil }
        self.days = days
        self.fraudDays = fraudDays
        self.legitimateDays = legitimateDays
    }

    /// Payments with this verdict that occurred before the result have expired. Microseconds since 1970 UTC.
    public func cutoff(for verdict: Verdict?, at time: Int64) -> Int64 {
        let keptDays =
            switch verdict {
            case nil: days
            case .fraud: fraudDays
            default: legitimateDays
            }
        return time - Int64(keptDays) * Limits.dayMicroseconds
    }
}

/// Deletes the payments of a range that have expired at the entry's time.
public struct Expiry: Sendable, Equatable {
    /// A position among the payments, which are ordered by their time of occurrence and then by their id.
    public struct Position: Sendable, Equatable {
        public let occurredAtMicroseconds: Int64
        public let id: TransactionID

        public static let start = Position(occurredAtMicroseconds: -1, id: TransactionID(rawValue: 0))

        public init(occurredAtMicroseconds: Int64, id: TransactionID) {
            self.occurredAtMicroseconds = occurredAtMicroseconds
            self.id = id
        }
    }

    public enum Scope: Sendable, Equatable {
        /// A few payments, and some dead letters.
        ///
        /// - Parameter count: the number of rows that the leader has counted.
        case rows(after: Position, through: Position, count: UInt32)
        /// The ids of one of the leader's partitions.
        case partition(ClosedRange<TransactionID>)
    }

    public let policy: RetentionPolicy
    public let heldUsers: [UInt64]
    public let scope: Scope

    public init(policy: RetentionPolicy, heldUsers: [UInt64], scope: Scope) {
        self.policy = policy
        self.heldUsers = heldUsers
        self.scope = scope
    }
}

extension Expiry.Scope: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case rows, partition
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .rows(let after, let through, let count):
            writer.put(Tag.rows, after.occurredAtMicroseconds, after.id)
            writer.put(through.occurredAtMicroseconds, through.id, count)
        case .partition(let ids):
            writer.put(Tag.partition, ids.lowerBound, ids.upperBound)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .rows:
            func readPosition() throws(MalformedBytes) -> Expiry.Position {
                Expiry.Position(occurredAtMicroseconds: try reader.read(), id: try TransactionID(from: &reader))
            }
            self = .rows(after: try readPosition(), through: try readPosition(), count: try reader.read())
        case .partition:
            let first = try TransactionID(from: &reader)
            let last = try TransactionID(from: &reader)
            guard first <= last else { throw MalformedBytes(offset: reader.offset, reason: "an empty range of ids") }
            self = .partition(first...last)
        }
    }
}

extension RetentionPolicy: ByteCodable {
    public static let minimumByteCount = 12

    public func encode(into writer: inout ByteWriter) {
        for number in [days, fraudDays, legitimateDays] { writer.write(number) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        guard
            let policy = Self(days: try reader.read(), fraudDays: try reader.read(), legitimateDays: try reader.read())
        else { throw MalformedBytes(offset: reader.offset, reason: "days outside their range") }
        self = policy
    }
}
