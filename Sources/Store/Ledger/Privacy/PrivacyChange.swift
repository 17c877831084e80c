public import Basics
public import Detection

/// A change of the `PrivacyState`, and of the stored payments with it. Users are the keyed hashes of an id's spellings.
///
/// A customer's data is in too many places for one step (see `DataInventory`), so an erasure has several:
///
/// 1. After `CellErasure`s for a busy customer, the entry `erase` removes the customer's profile, holds, pending requests and texts in lists, and leaves
///    tombstones. `LedgerStore` deletes the rows when it applies that entry.
/// 2. `UnreadErasures` drops the customer's records that still wait in a stream.
/// 3. `RecordSweep`s remove the customer's traces from other records, such as those of devices, and from the index.
///    `PayeeErasure`s remove the customer from others' transfers.
/// 4. Each node then removes the log entries and checkpoints that still have the data: see `Purges`.
///
/// The erasure is also written to the backup, so that a restore repeats it. `erasuresBackedUp` reports that.
public enum PrivacyChange: Sendable, Equatable {
    case setRetention(RetentionPolicy?)
    case expire(Expiry)
    case hold(userKeys: [UInt64], sealedUser: [UInt8], reason: String)
    case release(userKeys: [UInt64])
    /// - Parameter unread: where the streams ended when the erasure was requested. The user's records before that are
    ///   dropped when they are read. Only stored logs have nil. Such an erasure also removes reasons that other entries
    ///   of a list share, and searches dead letters only in UTF-8.
    case erase(request: UInt64, userKeys: [UInt64], payments: UInt64, unread: [StreamEnd]? = nil)
    case erasuresBackedUp(through: UInt64)
}

public enum PrivacyOutcome: UInt8, ChangeOutcome {
    case changed, unchanged
    /// The expiry was prepared for another policy or set of holds, or the time is in doubt.
    case stale
    /// The customer is under a legal hold.
    case held
    case tooManyHolds
    /// So many erasures wait for the backup or for a stream that another one would push one out.
    case tooManyErasures = 6

    public var effect: ChangeEffect {
        switch self {
        case .changed: .changed
        case .unchanged: .unchanged
        case .stale, .held, .tooManyHolds, .tooManyErasures: .refused
        }
    }
}

extension PrivacyChange: Change {
    public static let kind = ChangeKind("retention, holds and erasures", tag: 14, plain: 22, reply: 23)

    public var rowCount: Int {
        switch self {
        case .expire(let expiry): if case .rows(_, _, let count) = expiry.scope { Int(count) } else { 1 }
        // Holding up batches would not make its one database transaction end sooner.
        case .erase: 1
        default: 0
        }
    }

    /// Rough sizes in bytes for `byteCount`.
    private enum Estimate {
        /// An expiry or an erasure without its array.
        static let header = 128
        /// A `StreamEnd` with the longest topic and cluster id.
        static let streamEnd = 400
        static let otherChange = 2_048
    }

    public var byteCount: Int {
        switch self {
        case .expire(let expiry): Estimate.header + MemoryLayout<UInt64>.size * expiry.heldUsers.count
        case .erase(_, let keys, _, let unread?):
            Estimate.header + MemoryLayout<UInt64>.size * keys.count + Estimate.streamEnd * unread.count
        default: Estimate.otherChange
        }
    }

    public func resealed(by resealer: Resealer) -> Self {
        guard case .hold(let keys, let sealedUser, let reason) = self else { return self }
        return .hold(userKeys: keys, sealedUser: resealer.text(sealedUser, key: keys[0]), reason: reason)
    }

    /// All refusals are here and none is in `apply`, because a restore must repeat holds and erasures unconditionally.
    public func prepare(for state: ControlState, by leader: LeaderView) -> PrivacyOutcome? {
        let privacy = state.privacy
        switch self {
        case .setRetention(let policy): return policy == privacy.retention ? .unchanged : nil
        case .expire(let expiry):
            let isCurrent = expiry.policy == privacy.retention && expiry.heldUsers == privacy.heldUsers
            return isCurrent && leader.mayExpire ? nil : .stale
        case .hold(let keys, _, let reason):
            guard let hold = privacy.hold(of: keys) else {
                return privacy.holds.count < PrivacyState.holdsKept ? nil : .tooManyHolds
            }
            return hold.reason == reason ? .unchanged : nil
        case .release(let keys): return privacy.hold(of: keys) == nil ? .unchanged : nil
        case .erase(let request, let keys, _, let unread):
            if privacy.erasures.contains(where: { $0.request == request }) { return .unchanged }
            if privacy.hold(of: keys) != nil { return .held }
            let notBackedUp = state.backups.log == nil ? 0 : Int(privacy.erasureCount) - Int(privacy.erasuresBackedUp)
            let waiting = max(notBackedUp, privacy.unswept.count, privacy.unread.count(given: state.streams))
            return unread != nil && waiting >= PrivacyState.erasuresKept ? .tooManyErasures : nil
        case .erasuresBackedUp(let number): return number > privacy.erasuresBackedUp ? nil : .unchanged
        }
    }

    /// Changes only the control state. `LedgerStore` deletes the rows.
    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> PrivacyOutcome {
        let author = entry.author
        let time = entry.timeMicroseconds
        switch self {
        case .setRetention(let policy): state.privacy.retention = policy
        case .expire(let expiry):
            state.privacy.deletions += 1
            guard state.clusterVersion.recordsExpiries else { break }
            let cutoff = expiry.policy.cutoff(for: nil, at: time)
            state.privacy.expiredBeforeMicroseconds = max(state.privacy.expiredBeforeMicroseconds ?? .min, cutoff)
        case .hold(let keys, let sealedUser, let reason):
            state.privacy.removeHolds(of: keys)
            state.privacy.holds.append(
                LegalHold(
                    userKeys: keys, sealedUser: sealedUser, reason: reason, author: author, timeMicroseconds: time))
        case .release(let keys): state.privacy.removeHolds(of: keys)
        case .erase(let request, let keys, let payments, let unread):
            state.registry.erase(keys, withSharedReasons: unread == nil)
            if let unread { state.privacy.unread.add(keys, before: unread, given: state.streams) }
            state.approvals.erase(keys, at: time)
            state.privacy.removeHolds(of: keys)
            state.privacy.deletions += 1
            state.purges.due += 1
            if state.clusterVersion.sweepsErasures { state.privacy.unsweptCount += 1 }
            let erasure = Erasure(
                number: state.privacy.erasureCount + 1, request: request, userKeys: keys, payments: payments,
                purge: state.purges.due, author: author, timeMicroseconds: time)
            // A restore may repeat more erasures than a leader would accept, and each must stay until it is swept.
            let kept = max(PrivacyState.erasuresKept, Int(state.privacy.unsweptCount))
            state.privacy.erasures = (state.privacy.erasures + [erasure]).suffix(kept)
        case .erasuresBackedUp(let number): state.privacy.erasuresBackedUp = number
        }
        return .changed
    }

    public func apply(to profiles: inout Profiles, after state: ControlState) {
        guard case .erase = self, let erasure = state.privacy.erasures.last else { return }
        profiles.removeUsers(erasure.profileKeys)
        guard state.clusterVersion.keepsTombstones else { return }
        profiles.records.insertTombstones(of: [erasure], deletions: state.privacy.deletions)
    }

    /// The other numbers belong to `KeyChange` and `PurgeChange`.
    private enum Tag: UInt8, ByteCodable {
        case setRetention = 4
        case expire, hold, release, erase, erasuresBackedUp
        case eraseWithUnread = 12
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .setRetention(let policy): writer.put(Tag.setRetention, policy)
        case .expire(let expiry): writer.put(Tag.expire, expiry.policy, expiry.heldUsers, expiry.scope)
        case .hold(let keys, let sealedUser, let reason): writer.put(Tag.hold, keys, sealedUser, reason)
        case .release(let keys): writer.put(Tag.release, keys)
        case .erase(let request, let keys, let payments, let unread):
            writer.put(unread == nil ? Tag.erase : .eraseWithUnread, request, keys, payments)
            unread?.encode(into: &writer)
        case .erasuresBackedUp(let number): writer.put(Tag.erasuresBackedUp, number)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let tag = try Tag(from: &reader)
        switch tag {
        case .setRetention: self = try .setRetention(reader.next())
        case .expire: self = try .expire(Expiry(policy: reader.next(), heldUsers: reader.next(), scope: reader.next()))
        case .hold: self = try .hold(userKeys: reader.readUserKeys(), sealedUser: reader.next(), reason: reader.next())
        case .release: self = try .release(userKeys: reader.readUserKeys())
        case .erase, .eraseWithUnread:
            self = try .erase(
                request: reader.next(), userKeys: reader.readUserKeys(), payments: reader.next(),
                unread: tag == .erase ? nil : reader.readArray(of: StreamEnd.self, atMost: StreamOffsets.partitionsKept)
            )
        case .erasuresBackedUp: self = try .erasuresBackedUp(through: reader.next())
        }
    }
}

extension ByteReader {
    /// Reads at least one key, because a search without any would select every user.
    mutating func readUserKeys() throws(MalformedBytes) -> [UInt64] {
        let keys = try readArray(of: UInt64.self, atMost: Erasure.maximumKeys)
        guard !keys.isEmpty else { throw MalformedBytes(offset: offset, reason: "a user without a key") }
        return keys
    }
}
