public import API
import Basics
public import Ledger
public import LedgerStore
package import Raft
import Replica
public import Security
import Synchronization

/// Keys and retention.
extension Coordinator {
    /// As this node has folded it. Never waits.
    package var lifecycle: DataLifecycle { sequencer.publishedLifecycle.withLock { $0 } }

    /// The numbers of the cluster's nodes.
    package var members: [UInt64] { replica.overview.current.membership.members.map(\.number) }

    package var lacksPartitions: Bool? { store.progress.lacksPartitions }

    /// With all that any node has acknowledged.
    package func currentLifecycle() async throws(BackendError) -> DataLifecycle {
        try await read(.linearizable) { state, _ in state.lifecycle }
    }

    /// Returns once the change is committed on a majority. The outcome is `changed`, `unchanged` or `stale`.
    @discardableResult
    package func make(
        _ change: LifecycleChange, author: String = "redoubt"
    ) async throws(BackendError) -> (outcome: LifecycleOutcome, index: UInt64) {
        // A follower may not have folded the end of the upgrade yet.
        if clusterVersion < .v0_2, try await read(.linearizable, { state, _ in state.clusterVersion }) < .v0_2 {
            throw .conflict(
                code: .upgradeNotFinished, detail: "new keys, retention and erasure begin when the upgrade is finished")
        }
        let (index, answer) = try await carry(.lifecycle(author: Self.bounded(author: author), change))
        guard case .lifecycle(let outcome) = answer else { throw .internal("no outcome for a change of stored data") }
        switch outcome {
        case .changed, .unchanged, .stale: return (outcome, index.rawValue)
        case .held: throw .conflict(code: .legalHold, detail: "nothing was erased")
        case .tooManyHolds: throw .conflict(code: .tooManyHolds, detail: "there are \(DataLifecycle.holdsKept)")
        case .tooManyErasures:
            throw .unavailable(
                reason: "\(DataLifecycle.erasuresKept) erasures wait for the backup or for the readers of Kafka",
                retryAfterSeconds: 60)
        case .keyMissing:
            var lacking = members
            if case .activateKey(let key, _, _) = change {
                lacking.removeAll { lifecycle.report(of: $0).keys.contains(key) }
            }
            let nodes = lacking.map { "node \($0)" }.joined(separator: ", ")
            throw .conflict(code: .keyMissing, detail: "it is missing at \(nodes.isEmpty ? "the leader" : nodes)")
        }
    }

    func receipt(of change: LifecycleChange, author: String) async throws(BackendError) -> LifecycleReceipt {
        let (outcome, index) = try await make(change, author: author)
        return LifecycleReceipt(changed: outcome == .changed, logIndex: index)
    }

    // MARK: Keys

    public func keyStatus() async throws(BackendError) -> KeyStatus {
        let (lifecycle, backups) = try await read(.linearizable) { state, _ in (state.lifecycle, state.outbox.backups) }
        let (rotation, members) = (lifecycle.rotation, members)
        let active = rotation?.key ?? sealer.keyID
        let end =
            rotation == nil
            ? (index: UInt64(0), purge: UInt64(0)) : rotation?.end.map { (index: $0.index, purge: $0.purge) }
        return KeyStatus(
            activeKey: "\(active)", indexKey: "\(sealer.ring.indexKeyID)",
            neededKeys: (lifecycle.neededKeys(of: members) ?? [active]).map(\.description),
            resealing: rotation.map { rotation in
                KeyStatus.Resealing(
                    startedAt: RFC3339.text(rotation.startMicroseconds),
                    finishedAt: rotation.end.map { RFC3339.text($0.timeMicroseconds) }, rows: rotation.rows)
            },
            nodes: members.map { number in
                let report = lifecycle.report(of: number)
                // A node that has only the cluster's first key reports nothing.
                let keys = report.keys.isEmpty && rotation == nil ? [active] : report.keys
                return KeyStatus.Node(
                    node: number, keys: keys.map(\.description), purged: report.purge >= end?.purge ?? .max)
            }, backupDue: backups.log != nil && backups.successes[.full]?.index ?? 0 < end?.index ?? .max)
    }

    /// Throws `conflict` unless every member has reported the key.
    public func activateKey(_ key: KeyID, author: String) async throws(BackendError) -> LifecycleReceipt {
        if key == sealer.keyID, try await currentLifecycle().rotation == nil {
            return LifecycleReceipt(changed: false, logIndex: foldedIndex.rawValue)
        }
        return try await receipt(
            of: .activateKey(key, indexKey: sealer.ring.indexKeyID, earlierKeys: [sealer.keyID]), author: author)
    }

    // MARK: Retention

    public func retentionPolicy() async throws(BackendError) -> RetentionAnswer {
        let policy = try await currentLifecycle().retention
        return RetentionAnswer(days: policy?.days, fraudDays: policy?.fraudDays, legitimateDays: policy?.legitimateDays)
    }

    public func setRetention(_ policy: RetentionPolicy?, author: String) async throws(BackendError) -> LifecycleReceipt
    {
        try await receipt(of: .setRetention(policy), author: author)
    }

    /// Counts for about a second, and changes nothing.
    public func countExpired(
        by policy: RetentionPolicy, after cursor: TransactionCursor?
    ) async throws(BackendError) -> RetentionCounts {
        let (held, now, limit) = (try await currentLifecycle().heldUsers, clock.now, 10_000)
        let end = ContinuousClock.now + .seconds(1)
        var counts = RetentionCounts()
        var place = cursor.map { Expiry.Place(occurredAtMicroseconds: $0.occurredAtMicroseconds, id: $0.id) } ?? .start
        if cursor == nil {
            counts.deadLetters = try await reading { try await store.expiredDeadLetters(policy, at: now, limit: .max) }
        }
        repeat {
            let query = ExpiryQuery(policy, heldUsers: held, at: now, after: place)
            let scan = try await reading { try await store.scanExpiry(query, limit: limit, atLeast: foldedIndex) }
            guard let last = scan.last else { return counts }
            counts.payments += scan.expired.count
            counts.keptByVerdict += scan.keptByVerdict
            counts.keptByHold += scan.keptByHold
            place = last
        } while .now < end
        counts.nextCursor = "\(TransactionCursor(occurredAtMicroseconds: place.occurredAtMicroseconds, id: place.id))"
        return counts
    }

    // MARK: Purges

    /// Begins a new segment of the log. Returns the last entry that the purge must remove.
    package func beginPurge() -> LogIndex {
        defer { replica.beginLogSegment() }
        return foldedIndex
    }

    /// Replaces all checkpoints by one that covers the segments from before `beginPurge`.
    package func purgeCheckpoints() async throws {
        let covered = LogIndex(try await make(.beginPurge).index)
        while foldedIndex < covered { try await Task.sleep(for: .milliseconds(20)) }
        try await checkpoints.purge(keeping: try await sequencer.committedFold())
    }

    /// False while PostgreSQL, a member, a snapshot or the backup needs the entries.
    package func hasCompacted(through index: LogIndex) -> Bool { replica.overview.current.first > index }

    /// The keys of all sealed values in this node's tables and state.
    package func storedKeys() async throws -> Set<KeyID> {
        try await store.sealingKeys().union(try await read { state, _ in state.sealingKeys })
    }
}
