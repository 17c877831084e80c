public import Basics
public import Detection
public import Security

/// A change of the `DataLifecycle`, and of the stored data with it. Users are the keyed hashes of an id's spellings.
public enum LifecycleChange: Sendable, Equatable {
    /// From the next entry on this key seals, and the replicated state has no other. The leader completes `earlierKeys`.
    case activateKey(KeyID, indexKey: KeyID, earlierKeys: [KeyID])
    case reseal(ResealStep)
    /// - Parameter index: an entry after the last step.
    case finishResealing(KeyID, index: UInt64)
    case setRetention(RetentionPolicy?)
    case expire(Expiry)
    case hold(userKeys: [UInt64], sealedUser: [UInt8], reason: String)
    case release(userKeys: [UInt64])
    /// - Parameter unread: where the streams ended when it was requested; the user's records before that are dropped when
    ///   they are read. Nil marks an erasure of version 0.2, which all nodes must make as that version does.
    case erase(request: UInt64, userKeys: [UInt64], payments: UInt64, unread: [StreamEnd]? = nil)
    case erasuresBackedUp(through: UInt64)
    /// Changes nothing. A node that purges needs an entry in the new segment of its log.
    case beginPurge
    case report(NodeReport)

    /// The number of rows that it changes in PostgreSQL, as far as it knows.
    public var rowCount: Int {
        switch self {
        case .reseal(let step): Int(step.rows)
        case .expire(let expiry): if case .rows(_, _, let count) = expiry.scope { Int(count) } else { 1 }
        case .erase(_, _, let payments, _): Int(clamping: payments)
        default: 0
        }
    }

    /// At most as many as it encodes to.
    public var byteCount: Int {
        switch self {
        case .expire(let expiry): 128 + 8 * expiry.heldUsers.count
        case .erase(_, _, _, let unread?): 128 + 400 * unread.count
        default: 2_048
        }
    }
}

/// What became of a change. Final once the entry that carries it is committed.
public enum LifecycleOutcome: UInt8, Sendable, ByteCodable {
    case changed, unchanged
    /// The step was prepared for another key, place, policy or set of holds.
    case stale
    /// The customer is under a legal hold.
    case held
    case tooManyHolds
    /// A member has not reported the key.
    case keyMissing
    /// So many erasures wait for the backup or for a stream that another one would push one out. From version 0.3 on.
    case tooManyErasures
}

/// Reseals a range of rows. Every node computes the same bytes, so the entry does not carry them.
public struct ResealStep: Sendable, Equatable {
    /// The tables with sealed values, in the order of resealing.
    public enum Table: UInt8, Sendable, CaseIterable, ByteCodable {
        case payments, reviews, deadLetters, changes
    }

    public struct Place: Sendable, Equatable {
        public let table: Table
        /// The row's primary key as one number.
        public let row: UInt128
    }

    public let key: KeyID
    public let earlierKeys: [KeyID]
    public let first: Place
    /// The last row, in the same table.
    public let last: UInt128
    /// Those in the range that have an earlier key.
    public let rows: UInt32

    public init(key: KeyID, earlierKeys: [KeyID], first: Place, last: UInt128, rows: UInt32) {
        self.key = key
        self.earlierKeys = earlierKeys
        self.first = first
        self.last = last
        self.rows = rows
    }

    var next: Place? {
        guard last == .max else { return Place(table: first.table, row: last + 1) }
        return Table(rawValue: first.table.rawValue + 1).map { Place(table: $0, row: 0) }
    }
}

/// How many days after it occurred a payment is deleted, by its newest label.
public struct RetentionPolicy: Sendable, Equatable {
    public static let dayRange: ClosedRange<UInt32> = 1...36_500

    /// Without a label. Dead letters stay as long.
    public let days: UInt32
    /// At least `days`, like the next.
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
        time - Int64(verdict == nil ? days : verdict == .fraud ? fraudDays : legitimateDays) * 86_400_000_000
    }
}

/// Deletes the payments of a range that have expired at the entry's time.
public struct Expiry: Sendable, Equatable {
    /// A place in the order of occurrence, then id.
    public struct Place: Sendable, Equatable {
        public let occurredAtMicroseconds: Int64
        public let id: TransactionID

        public static let start = Place(occurredAtMicroseconds: -1, id: TransactionID(rawValue: 0))

        public init(occurredAtMicroseconds: Int64, id: TransactionID) {
            self.occurredAtMicroseconds = occurredAtMicroseconds
            self.id = id
        }
    }

    public enum Scope: Sendable, Equatable {
        /// A few payments, and some dead letters.
        ///
        /// - Parameter count: as many as the leader has counted.
        case rows(after: Place, through: Place, count: UInt32)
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

// MARK: - Bytes

extension LifecycleChange {
    private enum Tag: UInt8, ByteCodable {
        case activateKey = 1
        case reseal, finishResealing, setRetention, expire, hold, release, erase, erasuresBackedUp, beginPurge, report
        /// From version 0.3 on.
        case eraseWithUnread
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .activateKey(let key, let indexKey, let earlierKeys):
            writer.write(Tag.activateKey.rawValue)
            key.encode(into: &writer)
            indexKey.encode(into: &writer)
            writer.writeArray(earlierKeys)
        case .reseal(let step):
            writer.write(Tag.reseal.rawValue)
            step.key.encode(into: &writer)
            writer.writeArray(step.earlierKeys)
            step.first.encode(into: &writer)
            writer.write(step.last)
            writer.write(step.rows)
        case .finishResealing(let key, let index):
            writer.write(Tag.finishResealing.rawValue)
            key.encode(into: &writer)
            writer.write(index)
        case .setRetention(let policy):
            writer.write(Tag.setRetention.rawValue)
            writer.writeOptional(policy)
        case .expire(let expiry):
            writer.write(Tag.expire.rawValue)
            expiry.policy.encode(into: &writer)
            writer.writeArray(expiry.heldUsers)
            expiry.scope.encode(into: &writer)
        case .hold(let keys, let sealedUser, let reason):
            writer.write(Tag.hold.rawValue)
            writer.writeArray(keys)
            writer.writeBlock(sealedUser)
            writer.writeString(reason)
        case .release(let keys):
            writer.write(Tag.release.rawValue)
            writer.writeArray(keys)
        case .erase(let request, let keys, let payments, let unread):
            writer.write((unread == nil ? Tag.erase : .eraseWithUnread).rawValue)
            writer.write(request)
            writer.writeArray(keys)
            writer.write(payments)
            if let unread { writer.writeArray(unread) }
        case .erasuresBackedUp(let number):
            writer.write(Tag.erasuresBackedUp.rawValue)
            writer.write(number)
        case .beginPurge: writer.write(Tag.beginPurge.rawValue)
        case .report(let report):
            writer.write(Tag.report.rawValue)
            report.encode(into: &writer)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .activateKey:
            self = .activateKey(
                try KeyID(from: &reader), indexKey: try KeyID(from: &reader), earlierKeys: try reader.readArray())
        case .reseal:
            self = .reseal(
                ResealStep(
                    key: try KeyID(from: &reader), earlierKeys: try reader.readArray(),
                    first: try ResealStep.Place(from: &reader), last: try reader.read(), rows: try reader.read()))
        case .finishResealing: self = .finishResealing(try KeyID(from: &reader), index: try reader.read())
        case .setRetention: self = .setRetention(try reader.readOptional())
        case .expire:
            self = .expire(
                Expiry(
                    policy: try RetentionPolicy(from: &reader), heldUsers: try reader.readArray(),
                    scope: try Expiry.Scope(from: &reader)))
        case .hold:
            self = .hold(
                userKeys: try reader.readUserKeys(), sealedUser: try [UInt8](from: &reader),
                reason: try reader.readString())
        case .release: self = .release(userKeys: try reader.readUserKeys())
        case .erase:
            self = .erase(request: try reader.read(), userKeys: try reader.readUserKeys(), payments: try reader.read())
        case .eraseWithUnread:
            self = .erase(
                request: try reader.read(), userKeys: try reader.readUserKeys(), payments: try reader.read(),
                unread: try reader.readArray(of: StreamEnd.self, atMost: StreamOffsets.partitionsKept))
        case .erasuresBackedUp: self = .erasuresBackedUp(through: try reader.read())
        case .beginPurge: self = .beginPurge
        case .report: self = .report(try NodeReport(from: &reader))
        }
    }
}

extension ResealStep.Place: ByteCodable {
    public static let minimumByteCount = 17

    public func encode(into writer: inout ByteWriter) {
        table.encode(into: &writer)
        writer.write(row)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(table: try ResealStep.Table(from: &reader), row: try reader.read())
    }
}

extension Expiry.Scope {
    private enum Tag: UInt8, ByteCodable {
        case rows, partition
    }

    fileprivate func encode(into writer: inout ByteWriter) {
        switch self {
        case .rows(let after, let through, let count):
            writer.write(Tag.rows.rawValue)
            for place in [after, through] {
                writer.write(place.occurredAtMicroseconds)
                place.id.encode(into: &writer)
            }
            writer.write(count)
        case .partition(let ids):
            writer.write(Tag.partition.rawValue)
            for id in [ids.lowerBound, ids.upperBound] { id.encode(into: &writer) }
        }
    }

    fileprivate init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch try Tag(from: &reader) {
        case .rows:
            func place() throws(MalformedBytes) -> Expiry.Place {
                Expiry.Place(occurredAtMicroseconds: try reader.read(), id: try TransactionID(from: &reader))
            }
            self = .rows(after: try place(), through: try place(), count: try reader.read())
        case .partition:
            let (first, last) = (try TransactionID(from: &reader), try TransactionID(from: &reader))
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

extension ByteReader {
    /// At least one, because a search without any would select every user.
    mutating func readUserKeys() throws(MalformedBytes) -> [UInt64] {
        let keys = try readArray(of: UInt64.self, atMost: 3)
        guard !keys.isEmpty else { throw MalformedBytes(offset: offset, reason: "a user without a key") }
        return keys
    }
}
