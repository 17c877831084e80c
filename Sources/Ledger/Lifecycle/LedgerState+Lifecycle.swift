import Detection
import OrderedCollections
public import Security

/// Changes of keys, retention and erasures in the replicated state. `LedgerStore` makes them in the tables.
extension LedgerState {
    /// Makes a change unless something speaks against it.
    ///
    /// - Parameter members: the numbers of the cluster's nodes.
    public mutating func takeLifecycle(
        _ change: LifecycleChange, members: [UInt64], author: String, nowMicroseconds: Int64, sealer: Sealer
    ) -> Taken<LifecycleOutcome> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var change = change
        if case .activateKey(let key, let indexKey, let given) = change {
            // A key that the leader does not have was removed when nothing needed it.
            let loaded = sealer.ring.keyIDs
            let earlier = (lifecycle.neededKeys(of: members) ?? given).filter { $0 != key && loaded.contains($0) }
            change = .activateKey(key, indexKey: indexKey, earlierKeys: earlier)
        }
        return take(.lifecycle(timeMicroseconds: time, author: author, change), by: author) { state, undo in
            let outcome = state.lifecycle.outcome(of: change, members: members)
            guard outcome == .changed else { return (outcome, false) }
            if case .erase(_, _, _, .some) = change, state.hasTooManyErasures { return (.tooManyErasures, false) }
            (undo.lifecycle, undo.outbox, undo.lists) = (state.lifecycle, state.outbox, state.registry.lists)
            undo.approvals = state.approvals
            if case .erase = change { undo.allProfiles = state.profiles }
            let isMade = (try? state.make(change, author: author, timeMicroseconds: time, sealer: sealer)) != nil
            return (isMade ? .changed : .keyMissing, isMade)
        }
    }

    private var hasTooManyErasures: Bool {
        let notBackedUp = outbox.backups.log == nil ? 0 : Int(lifecycle.erasureCount) - Int(lifecycle.erasuresBackedUp)
        return max(notBackedUp, lifecycle.unread.count(given: streams)) >= DataLifecycle.erasuresKept
    }

    /// Throws, and changes nothing, if the sealer lacks a key.
    mutating func make(
        _ change: LifecycleChange, author: String, timeMicroseconds time: Int64, sealer: Sealer
    ) throws(SecurityError) {
        switch change {
        case .activateKey(let key, _, let earlierKeys):
            let resealer = try Resealer(sealer, to: key, from: earlierKeys)
            registry.replaceTexts(resealer.text)
            outbox.reseal(resealer)
            approvals.reseal(resealer)
            lifecycle.reseal(resealer)
        case .erase(_, let userKeys, _, let unread):
            profiles.removeUsers(userKeys)
            registry.erase(userKeys, withSharedReasons: unread == nil)
            if let unread { lifecycle.unread.add(userKeys, before: unread, given: streams) }
            approvals.erase(userKeys, at: time)
        default: break
        }
        lifecycle.make(change, author: author, timeMicroseconds: time)
    }

    /// The keys of all sealed values in the state.
    public var sealingKeys: Set<KeyID> {
        let entries = registry.lists.values.flatMap(\.values.values)
        let sealed =
            entries.map(\.value.sealed) + entries.compactMap(\.details.reason?.sealed)
            + outbox.webhooks.values.map(\.secret) + lifecycle.holds.map(\.sealedUser)
        let waiting = approvals.pending.flatMap { $0.change?.listedValues ?? [] }.map(\.sealed)
        let nextSecrets = outbox.webhooks.values.compactMap(\.nextSecret)
        return Set((sealed + waiting + nextSecrets).compactMap(KeyID.init(ofSealed:)))
    }
}

/// Rules compare hashes, so these are no changes of the registry.
extension DetectionRegistry {
    fileprivate mutating func replaceTexts(_ replace: TextReplacement) {
        for list in lists.values.indices {
            lists.values[list].values = lists.values[list].values.mapValues {
                ValueList.Value(
                    value: $0.value.replacingText(replace), mark: $0.mark, details: $0.details.replacingText(replace))
            }
        }
    }

    /// As `RegistryChange.erasing`. Only entries that came together have the same sealed reason.
    fileprivate mutating func erase(_ userKeys: [UInt64], withSharedReasons: Bool) {
        let entries = lists.values.flatMap { list in userKeys.compactMap { list[$0] } }
        guard !entries.isEmpty else { return }
        let reasons = withSharedReasons ? entries.compactMap(\.details.reason?.sealed) : []
        replaceTexts { userKeys.contains($1) || reasons.contains($0) ? [] : $0 }
        for list in lists.values.indices {
            for key in userKeys {
                guard let entry = lists.values[list][key] else { continue }
                lists.values[list].values[key]?.details = entry.details.replacingText { _, _ in [] }
            }
        }
    }
}
