import Basics
public import RecordStore

/// Says what has ended in the records of profiles and counters. It is small, so a search can take it to another thread.
public struct RecordExpiry: Sendable {
    /// The `CellStore.horizon` of each counter that exists, by its number.
    fileprivate let horizons: [UInt32: Int32]
    fileprivate let erasedMarks: Set<UInt32>
    /// Profiles that were last used before this time have expired.
    fileprivate let cutoffMicroseconds: Int64

    /// What a sweep would do to a record.
    public struct Finding {
        public let hasExpiredCells: Bool
        public let hasErasedUser: Bool
        public let hasExpiredProfile: Bool
        /// See `Records.subscript(bytes:)`.
        public let bytes: [UInt8]
    }

    public func examine(_ encoded: UnsafeRawBufferPointer) throws -> Finding {
        try StateRecord.read(encoded) { record in
            Finding(
                hasExpiredCells: record.cells.contains(where: hasExpired), hasErasedUser: hasErasedUser(record),
                hasExpiredProfile: hasExpiredProfile(record), bytes: Array(record.bytes))
        }
    }

    fileprivate func hasExpired(_ stored: StoredCell) -> Bool { stored.cell.tick < horizons[stored.counter] ?? .max }

    fileprivate func hasErasedUser(_ record: StateRecord) -> Bool {
        var isThere = false
        record.origin?.value.forEachUser { if erasedMarks.contains($0) { isThere = true } }
        return isThere
    }

    fileprivate func hasExpiredProfile(_ record: StateRecord) -> Bool {
        let lastUse =
            record.user?.value.lastAt ?? record.merchant?.value.lastUseMicroseconds
            ?? record.origin?.value.lastUseMicroseconds
        guard let account = record.account else { return (lastUse ?? .max) < cutoffMicroseconds }
        return max(lastUse ?? 0, account.lastMicroseconds) < cutoffMicroseconds
    }
}

extension RecordShard {
    /// Names the records in which a busy customer has cells beside the own record. It must be that record's shard.
    public func groupsOfCells(ofUser user: UInt64) throws -> [UInt64] {
        var groups: [UInt64] = []
        try scan(from: RecordKey(.cells, user)) { key, _ in
            guard key.kind == .cells, key.high == user else { return false }
            groups.append(key.low)
            return true
        }
        return groups
    }
}

/// How profiles and cells end: by an erasure, by retention, or with their windows.
extension Profiles {
    /// The customers' marks stay in the profiles of origins until a sweep has found them.
    public mutating func removeUsers(_ keys: [UInt64]) {
        for key in keys {
            erase(user: key)
            erase(payee: key)
        }
    }

    /// A part of what `removeUsers` does: see `RecordShard.groupsOfCells`.
    public mutating func removeCells(ofUser user: UInt64, inGroups groups: [UInt64]) {
        let keys = groups.map { RecordKey(.cells, user, $0) }
        records.prefetch(keys)
        for key in keys { removeCells(of: key) { _ in true } }
    }

    /// Removes the merchant profile of a customer who has received transfers, because that profile shows the transfers.
    private mutating func erase(payee: UInt64) {
        let key = RecordKey(.merchant, payee)
        guard records.read(key, { $0.merchant != nil }) else { return }
        records.update(key) { record, _ in record.merchant = nil }
        records.recordErasure(of: key)
    }

    private mutating func erase(user: UInt64) {
        let own = RecordKey(.user, user)
        for key in [own] + keys(like: RecordKey(.cells, user)) { removeCells(of: key) { _ in true } }
        records.update(own) { record, _ in record = StateRecord() }
        records.recordErasure(of: own)
        forEachCellStore { $0.eraseInherited(ofUser: user, &$1) }
        // A counter that has ended leaves its inherited cells until the daily sweep.
        let running = expiry(erasedUsers: [], cutoff: .min).horizons
        for key in keys(like: CellStore.key(ofInherited: user, counter: 0))
        where running[UInt32(clamping: key.low)] == nil {
            removeCells(of: key) { _ in true }
            records.recordErasure(of: key)
        }

        let mark = OriginProfile.mark(ofUser: user)
        guard records[fraudsOf: mark] > 0 else { return }
        records[fraudsOf: mark] = 0
        records.recordErasure(of: Records.key(ofDefrauded: mark))
    }

    /// The keys from this one on that differ from it only in `low`.
    private func keys(like first: RecordKey) -> [RecordKey] {
        var keys: [RecordKey] = []
        do {
            try records[shard: first.shard].scan(from: first) { key, _ in
                guard key.kind == first.kind, key.high == first.high else { return false }
                keys.append(key)
                return true
            }
        } catch {
            records.stored.storage?.fail(error)
        }
        return keys
    }

    /// - Parameter cutoff: profiles that were last used before this time have expired.
    public func expiry(erasedUsers: [UInt64], cutoff: Int64) -> RecordExpiry {
        let stores = ([overflow] + counters.entries.map(\.counter)).map(\.store)
        return RecordExpiry(
            horizons: Dictionary(stores.map { ($0.number, $0.horizon) }, uniquingKeysWith: min),
            erasedMarks: Set(erasedUsers.map(OriginProfile.mark)), cutoffMicroseconds: cutoff)
    }

    /// Removes a record's expired cells and erased customers. An origin without another customer loses its profile.
    public mutating func trim(_ key: RecordKey, _ expiry: RecordExpiry) {
        removeCells(of: key, where: expiry.hasExpired)
        guard records.read(key, { expiry.hasErasedUser($0) }) else { return }
        records.update(key) { record, _ in
            if record.origin?.value.remove(users: expiry.erasedMarks) == false { record.origin = nil }
        }
        records.recordErasure(of: key)
    }

    /// Removes a record's profile, unless it was used again meanwhile.
    public mutating func expire(_ key: RecordKey, _ expiry: RecordExpiry) {
        guard records.read(key, { expiry.hasExpiredProfile($0) }) else { return }
        records.update(key) { record, _ in
            let cells = record.cells
            record = StateRecord()
            record.cells = cells
        }
        let mark = OriginProfile.mark(ofUser: key.high)
        if key.kind == .user, records[fraudsOf: mark] > 0 { records[fraudsOf: mark] = 0 }
    }

    private mutating func removeCells(of key: RecordKey, where matches: (StoredCell) -> Bool) {
        let removed = records.read(key) { $0.cells.filter(matches) }
        guard !removed.isEmpty else { return }
        records.update(key) { record, _ in record.cells.removeAll(where: matches) }
        forEachCellStore { store, _ in store.count -= Int64(removed.count { $0.counter == store.number }) }
    }

    mutating func forEachCellStore(_ change: (inout CellStore, inout Records) -> Void) {
        change(&overflow.store, &records)
        for index in counters.entries.indices { change(&counters.entries[index].counter.store, &records) }
    }
}
