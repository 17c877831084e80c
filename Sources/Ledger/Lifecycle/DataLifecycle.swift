public import Basics
public import Security

/// Which key seals stored data, how long it stays, and what was erased. Part of the replicated state from version 0.2 on.
///
/// An erasure or a new key changes the tables and the state, but old entries and checkpoints still have the old content.
/// Each node removes those files in a *purge*, and reports it here.
public struct DataLifecycle: Sendable, Equatable {
    public static let holdsKept = 10_000
    public static let erasuresKept = 10_000
    private static let reportsKept = 32

    /// Nil while the cluster has its first key.
    public private(set) var rotation: KeyRotation?
    /// Nil: payments stay for ever.
    public private(set) var retention: RetentionPolicy?
    /// Oldest first.
    public private(set) var holds: [LegalHold] = []
    /// The newest, oldest first.
    public private(set) var erasures: [Erasure] = []
    /// The backup has the erasures up to this number.
    public private(set) var erasuresBackedUp: UInt64 = 0
    /// The number of entries that have deleted payments.
    public private(set) var deletions: UInt64 = 0
    /// The number of the purge that is due on all nodes; zero: none.
    public private(set) var purge: UInt64 = 0
    private var reports: [NodeReport] = []
    var unread = UnreadErasures()

    public init() {}

    public var erasureCount: UInt64 { erasures.last?.number ?? 0 }
    public var heldUsers: [UInt64] { holds.flatMap(\.userKeys) }

    public func hold(of userKeys: [UInt64]) -> LegalHold? {
        holds.first { $0.userKeys.contains(where: userKeys.contains) }
    }

    /// An empty one if the node has not reported.
    public func report(of node: UInt64) -> NodeReport { reports.first { $0.node == node } ?? NodeReport(node: node) }

    /// The members whose files may hold what this purge removes.
    public func unpurged(_ purge: UInt64, among members: [UInt64]) -> [UInt64] {
        members.filter { report(of: $0).purge < purge }
    }

    /// The keys that the members need for what they store, the active one first. Nil while the cluster has its first key.
    public func neededKeys(of members: [UInt64]) -> [KeyID]? {
        guard let rotation else { return nil }
        guard let purge = rotation.end?.purge, unpurged(purge, among: members).isEmpty else {
            return [rotation.key] + rotation.earlierKeys
        }
        let found = Set(members.flatMap { report(of: $0).foundKeys }).subtracting([rotation.key])
        return [rotation.key] + found.sorted { $0.rawValue < $1.rawValue }
    }

    /// Throws if the sealer can't open all that the tables hold at this entry.
    public func checkKeys(of sealer: Sealer) throws(SecurityError) {
        guard let rotation else { return }
        try rotation.activate(in: sealer)
        if rotation.next != nil { _ = try Resealer(sealer, to: rotation.key, from: rotation.earlierKeys) }
    }

    /// What the leader answers, without changing anything.
    func outcome(of change: LifecycleChange, members: [UInt64]) -> LifecycleOutcome {
        switch change {
        case .activateKey(let key, _, _):
            if let rotation, rotation.key == key {
                // Only records that the resealing has missed are a reason to begin again.
                let isMissed = members.contains { report(of: $0).foundKeys.contains { $0 != key } }
                guard let end = rotation.end, unpurged(end.purge, among: members).isEmpty, isMissed else {
                    return .unchanged
                }
            }
            return members.allSatisfy { report(of: $0).keys.contains(key) } ? .changed : .keyMissing
        case .reseal(let step):
            guard let rotation, rotation.end == nil else { return .stale }
            return (rotation.key, rotation.earlierKeys, rotation.next) == (step.key, step.earlierKeys, step.first)
                ? .changed : .stale
        case .finishResealing(let key, _):
            return rotation?.key == key && rotation?.next == nil && rotation?.end == nil ? .changed : .stale
        case .setRetention(let policy): return policy == retention ? .unchanged : .changed
        case .expire(let expiry): return expiry.policy == retention && expiry.heldUsers == heldUsers ? .changed : .stale
        case .hold(let keys, _, let reason):
            guard let hold = hold(of: keys) else { return holds.count < Self.holdsKept ? .changed : .tooManyHolds }
            return hold.reason == reason ? .unchanged : .changed
        case .release(let keys): return hold(of: keys) == nil ? .unchanged : .changed
        case .erase(let request, let keys, _, _):
            if erasures.contains(where: { $0.request == request }) { return .unchanged }
            return hold(of: keys) == nil ? .changed : .held
        case .erasuresBackedUp(let number): return number > erasuresBackedUp ? .changed : .unchanged
        case .beginPurge: return .changed
        case .report(let report): return report == self.report(of: report.node) ? .unchanged : .changed
        }
    }

    /// Makes a change that the leader has accepted. A restore also makes erasures that a hold would refuse.
    mutating func make(_ change: LifecycleChange, author: String, timeMicroseconds time: Int64) {
        switch change {
        case .activateKey(let key, let indexKey, let earlierKeys):
            rotation = KeyRotation(indexKey: indexKey, key: key, earlierKeys: earlierKeys, startMicroseconds: time)
        case .reseal(let step):
            rotation?.next = step.next
            rotation?.rows += UInt64(step.rows)
        case .finishResealing(_, let index):
            purge += 1
            rotation?.end = KeyRotation.End(index: index, purge: purge, timeMicroseconds: time)
        case .setRetention(let policy): retention = policy
        case .expire: deletions += 1
        case .hold(let keys, let sealedUser, let reason):
            removeHolds(of: keys)
            holds.append(
                LegalHold(
                    userKeys: keys, sealedUser: sealedUser, reason: reason, author: author, timeMicroseconds: time))
        case .release(let keys): removeHolds(of: keys)
        case .erase(let request, let keys, let payments, _):
            removeHolds(of: keys)
            (deletions, purge) = (deletions + 1, purge + 1)
            let erasure = Erasure(
                number: erasureCount + 1, request: request, userKeys: keys, payments: payments, purge: purge,
                author: author, timeMicroseconds: time)
            erasures = (erasures + [erasure]).suffix(Self.erasuresKept)
        case .erasuresBackedUp(let number): erasuresBackedUp = number
        case .beginPurge: break
        case .report(let report):
            reports = (reports.filter { $0.node != report.node } + [report]).suffix(Self.reportsKept)
        }
    }

    private mutating func removeHolds(of keys: [UInt64]) {
        holds.removeAll { $0.userKeys.contains(where: keys.contains) }
    }

    mutating func reseal(_ resealer: Resealer) {
        for place in holds.indices {
            holds[place].sealedUser = resealer.text(holds[place].sealedUser, key: holds[place].userKeys[0])
        }
    }
}

/// The newest change of the sealing key.
public struct KeyRotation: Sendable, Equatable {
    public struct End: Sendable, Equatable {
        /// From this entry on, the tables have no earlier key.
        public let index: UInt64
        public let purge: UInt64
        public let timeMicroseconds: Int64
    }

    public let indexKey: KeyID
    /// Seals all that the cluster takes.
    public let key: KeyID
    /// The keys that it replaces.
    public let earlierKeys: [KeyID]
    public let startMicroseconds: Int64
    /// Where resealing goes on; nil after the last table.
    public fileprivate(set) var next: ResealStep.Place? = ResealStep.Place(table: .payments, row: 0)
    /// Resealed so far.
    public fileprivate(set) var rows: UInt64 = 0
    public fileprivate(set) var end: End?

    /// Makes the sealer seal with the key. Throws if it has the keys of another cluster, or lacks this one.
    public func activate(in sealer: Sealer) throws(SecurityError) {
        let found = sealer.ring.indexKeyID
        guard found == indexKey else { throw .wrongIndexKey(found: found, expected: indexKey) }
        try sealer.activate(key)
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

/// What a node says of its keys, files and tables.
public struct NodeReport: Sendable, Equatable {
    public let node: UInt64
    /// In its key file.
    public var keys: [KeyID] = []
    /// The last one that it has finished.
    public var purge: UInt64 = 0
    /// The keys of all sealed records in its tables and its state, when it looked after the last resealing.
    public var foundKeys: [KeyID] = []
    /// Its table of payments is that of version 0.1, where deleting a whole month at once would take minutes.
    public var lacksPartitions = false
}

// MARK: - Bytes

extension DataLifecycle {
    func encode(into writer: inout ByteWriter) {
        writer.writeOptional(rotation)
        writer.writeOptional(retention)
        writer.writeArray(holds)
        writer.writeArray(erasures)
        for number in [erasuresBackedUp, deletions, purge] { writer.write(number) }
        writer.writeArray(reports)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        rotation = try reader.readOptional()
        retention = try reader.readOptional()
        holds = try reader.readArray(atMost: Self.holdsKept)
        erasures = try reader.readArray(atMost: Self.erasuresKept)
        (erasuresBackedUp, deletions, purge) = (try reader.read(), try reader.read(), try reader.read())
        reports = try reader.readArray(atMost: Self.reportsKept)
    }
}

extension KeyRotation: ByteCodable {
    public static let minimumByteCount = 30

    public func encode(into writer: inout ByteWriter) {
        indexKey.encode(into: &writer)
        key.encode(into: &writer)
        writer.writeArray(earlierKeys)
        writer.write(startMicroseconds)
        writer.writeOptional(next)
        writer.write(rows)
        writer.writeOptional(end)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            indexKey: try KeyID(from: &reader), key: try KeyID(from: &reader), earlierKeys: try reader.readArray(),
            startMicroseconds: try reader.read(), next: try reader.readOptional(), rows: try reader.read(),
            end: try reader.readOptional())
    }
}

extension KeyRotation.End: ByteCodable {
    public static let minimumByteCount = 24

    public func encode(into writer: inout ByteWriter) {
        writer.write(index)
        writer.write(purge)
        writer.write(timeMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(index: try reader.read(), purge: try reader.read(), timeMicroseconds: try reader.read())
    }
}

extension LegalHold: ByteCodable {
    public static let minimumByteCount = 28

    public func encode(into writer: inout ByteWriter) {
        writer.writeArray(userKeys)
        writer.writeBlock(sealedUser)
        writer.writeString(reason)
        writer.writeString(author)
        writer.write(timeMicroseconds)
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
        writer.write(number)
        writer.write(request)
        writer.writeArray(userKeys)
        writer.write(payments)
        writer.write(purge)
        writer.writeString(author)
        writer.write(timeMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            number: try reader.read(), request: try reader.read(), userKeys: try reader.readUserKeys(),
            payments: try reader.read(), purge: try reader.read(), author: try reader.readString(),
            timeMicroseconds: try reader.read())
    }
}

extension NodeReport: ByteCodable {
    public static let minimumByteCount = 25

    public func encode(into writer: inout ByteWriter) {
        writer.write(node)
        writer.writeArray(keys)
        writer.write(purge)
        writer.writeArray(foundKeys)
        lacksPartitions.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(
            node: try reader.read(), keys: try reader.readArray(), purge: try reader.read(),
            foundKeys: try reader.readArray(), lacksPartitions: try Bool(from: &reader))
    }
}
