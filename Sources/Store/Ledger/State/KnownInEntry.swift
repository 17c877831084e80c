import Detection

/// The ids and keys that count as known while one entry is made.
///
/// The leader decides before the entry whether memory has all that it needs. But the entry's own payments may make memory
/// forget. If that can happen, what memory knows of the entry's ids and keys is copied before the first of them is taken.
struct KnownInEntry {
    private var known: KnownDuplicates
    /// Whether memory may forget during the entry. It then can't be trusted with the entry's own ids and keys either.
    private let mayForget: Bool

    init(_ groups: [ProposedGroup], lookedUp: KnownDuplicates, _ state: borrowing LedgerState) {
        known = lookedUp
        mayForget =
            !state.hasRecords
            && (!state.ids.map.hasRoom(for: groups.reduce(0) { $0 + $1.records.count })
                || !state.keys.map.hasRoom(for: groups.reduce(0) { $0 + $1.allKeys.count }))
        guard mayForget else { return }
        for group in groups {
            for key in group.allKeys { if let before = state.keys[key] { known.keys[key] = before } }
            for record in group.records {
                if let fingerprint = state.ids[record.id] { known.ids[record.id] = fingerprint }
            }
        }
    }

    func fingerprint(of id: TransactionID, _ state: borrowing LedgerState) -> UInt64? {
        state.fingerprint(of: id) ?? known.ids[id]
    }
    func key(_ key: IdempotencyKey, _ state: borrowing LedgerState) -> KnownKey? {
        state.knownKey(key) ?? known.keys[key]
    }

    /// For a reference that was new, and whose group is refused.
    mutating func takeBack(_ key: IdempotencyKey) { if mayForget { known.keys[key] = nil } }

    /// - Parameter fingerprint: nil takes the id back.
    mutating func note(_ id: TransactionID, _ fingerprint: UInt64?) { if mayForget { known.ids[id] = fingerprint } }
    mutating func note(_ key: IdempotencyKey, _ state: borrowing LedgerState) {
        if mayForget { known.keys[key] = state.keys[key] }
    }
}
