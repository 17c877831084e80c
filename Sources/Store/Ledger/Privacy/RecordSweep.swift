public import Basics
public import Detection

/// Removes from the records what has ended: expired cells, the traces of erased customers, and what retention has deleted.
///
/// No node can search all records while payments wait. So the leader searches a copy in the background (`SweepSearch`),
/// and the entry names the records that it has found. Each node examines them again, because a payment may have renewed
/// one meanwhile.
public struct RecordSweep: Change {
    public static let kind = ChangeKind("sweeps of the state", tag: 21)

    /// A profile stays at least as long as its longest window, however soon retention deletes payments.
    private static let minimumProfileDays: UInt32 = 90
    /// The most erasures that one pass searches for. Any others wait for the next pass.
    public static let erasuresOfPass = 1_000
    /// Rough sizes in bytes of a sweep without its arrays, and of one of their elements.
    private static let headerBytes = 128
    private static let keyBytes = 17

    /// The time, the count of deletions and the policy are those of the state when the search began.
    let timeMicroseconds: Int64
    let deletions: UInt64
    let policy: RetentionPolicy?
    let erasedUsers: [UInt64]
    /// The records that lose expired cells or erased customers, and the entries of the index that have ended.
    public var trimmed: [RecordKey] = []
    /// The profiles that retention ends, and the index's entries of payments that are deleted.
    public var deleted: [RecordKey] = []
    /// With this entry, the erasures up to this number are swept in all shards.
    public var finishedErasures: UInt64 = 0

    /// Creates a sweep that has found nothing yet.
    ///
    /// - Parameter erasures: the oldest of `PrivacyState.unswept`. Without any, the sweep is for all that has expired.
    public init(of state: LedgerState, erasures: [Erasure]) {
        timeMicroseconds = state.timeMicroseconds
        deletions = state.privacy.deletions
        policy = erasures.isEmpty && !state.isPaused ? state.privacy.retention : nil
        erasedUsers = erasures.flatMap(\.userKeys)
    }

    public var count: Int { trimmed.count + deleted.count }
    public var byteCount: Int { Self.headerBytes + Self.keyBytes * (count + erasedUsers.count) }

    public func resealed(by resealer: Resealer) -> Self { self }

    public mutating func prepare(for state: ControlState, by leader: LeaderView) -> ChangeEffect? {
        guard policy == nil || policy == state.privacy.retention && leader.mayExpire else { return .refused }
        let held = Set(state.privacy.heldUsers)
        deleted.removeAll { $0.kind == .user && held.contains($0.high) }
        return nil
    }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        let finished = state.privacy.unswept.count { $0.number <= finishedErasures }
        state.privacy.unsweptCount = UInt32(state.privacy.unswept.count - finished)
        return count + finished > 0 ? .changed : .unchanged
    }

    func expiry(in profiles: Profiles) -> RecordExpiry {
        let days = policy.map { Int64(max($0.fraudDays, $0.legitimateDays, Self.minimumProfileDays)) }
        return profiles.expiry(
            erasedUsers: erasedUsers, cutoff: days.map { timeMicroseconds - $0 * Limits.dayMicroseconds } ?? .min)
    }

    public func apply(to profiles: inout Profiles, after state: ControlState) {
        let expiry = expiry(in: profiles)
        profiles.records.prefetch(trimmed + deleted)
        for key in trimmed {
            if !key.kind.isOfIndex {
                profiles.trim(key, expiry)
            } else if profiles.records[entry: key]?.hasEnded(at: timeMicroseconds) == true {
                profiles.records[entry: key] = nil
            }
        }
        let erased = erasedKeysOfIndex
        for key in deleted {
            if key.kind.isOfIndex {
                removeEntry(key, from: &profiles.records, erased: erased, state.clusterVersion)
            } else {
                profiles.expire(key, expiry)
            }
        }
    }

    /// The erased customers as entries of the index have them. A few other customers have the same short keys.
    var erasedKeysOfIndex: Set<UInt64> { Set(erasedUsers + erasedUsers.map(IndexEntry.Payment.shortKey)) }

    /// The id and the references of an erased payment stay without their content, so that it is not stored again. Before
    /// version 0.6 only its id does, for a day.
    private func removeEntry(
        _ key: RecordKey, from records: inout Records, erased: Set<UInt64>, _ version: ClusterVersion
    ) {
        guard var entry = records[entry: key], case .payment(let payment) = entry.lifetime,
            payment.deletions < deletions
        else { return }
        let isErased = erased.contains(payment.userKey)
        if isErased, version.keepsTombstones {
            records[entry: key] = IndexEntry(content: 0, lifetime: .erased(at: timeMicroseconds))
            if !payment.hasShortKey { records.recordErasure(of: key) }
            return
        }
        entry.lifetime = .since(timeMicroseconds)
        records[entry: key] = isErased && key.kind == .id ? entry : nil
        guard isErased else { return }
        // A customer's ids and references are in many shards, which a backup would all have to write again.
        if !payment.hasShortKey {
            records.recordErasure(of: key)
        } else if key.kind == .key {
            records.eraseReference(key)
        }
    }

    public func encode(into writer: inout ByteWriter) {
        writer.put(timeMicroseconds, deletions, policy, erasedUsers, trimmed, deleted, finishedErasures)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        timeMicroseconds = try reader.next()
        guard timeMicroseconds >= 0 else { throw MalformedBytes(offset: reader.offset, reason: "a time before 1970") }
        deletions = try reader.next()
        policy = try reader.next()
        erasedUsers = try reader.next()
        trimmed = try reader.next()
        deleted = try reader.next()
        finishedErasures = try reader.next()
    }
}
