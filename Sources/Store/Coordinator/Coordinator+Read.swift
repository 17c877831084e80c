public import API
public import Ledger
package import LedgerStore
import Postgres
public import Raft
package import RaftLog
import Security
import Synchronization

/// How fresh a read must be.
public enum ReadConsistency: String, Sendable, CaseIterable {
    /// The state that this node has applied, even if it is far behind.
    case local
    /// Includes everything that any node acknowledged before the read began (ReadIndex).
    case linearizable
}

extension Coordinator {
    /// How long `digest(at:)` waits. It is short, because its callers poll.
    private static let digestTimeout = Duration.milliseconds(500)
    /// How often that request checks whether the state's digest is ready.
    private static let digestPollInterval = Duration.milliseconds(10)
    /// The pause before a read asks again for a read index, which gives an election time to end.
    private static let readIndexRetryDelay = Duration.milliseconds(10)
    /// How often a read checks whether the state has reached its read index. It is short because a client waits.
    private static let statePollInterval = Duration.milliseconds(2)

    private static let isMeasuring = TaskLocal(wrappedValue: false)

    /// Returns a part of the committed control state, as far as this node has applied the log. Never waits.
    package func known<Part: Sendable>(_ look: (ControlState) -> Part) -> Part {
        sequencer.published.withLock { look($0) }
    }

    /// The term of the last entry that this node's state has applied.
    package var stateTerm: Term { Term(sequencer.publishedTerm.load(ordering: .acquiring)) }

    /// Returns the entries after the index, as far as the state has applied them. Blocks, and throws if the log no
    /// longer has them.
    package func appliedEntries(after index: LogIndex, maxBytes: Int) throws -> [LogEntry] {
        try sequencer.consensus.entries(from: index.next, through: stateIndex, maxBytes: maxBytes)
    }

    public func control(_ consistency: ReadConsistency = .linearizable) async throws(BackendError) -> ControlState {
        try await read(consistency) { state, _ in state.control }
    }

    /// Reads PostgreSQL for a client. A linearizable read uses another member's while this node's is away.
    package func query<Value: Sendable>(
        _ consistency: ReadConsistency,
        _ body: (LedgerStore, _ atLeast: LogIndex, _ deadline: ContinuousClock.Instant) async throws -> Value
    ) async throws(BackendError) -> Value {
        let deadline = requestDeadline
        let floor = try await freshness(consistency, deadline: deadline)
        if consistency == .local {
            store.endGathering()
            return try await reading { try await body(store, floor, deadline) }
        }
        return try await relaying { try await body(store, floor, deadline) }
    }

    /// This node's digest at the index of a verification. Waits briefly for it; nil if the node has not reached the
    /// index yet.
    public func digest(at index: LogIndex) async throws(BackendError) -> NodeDigest? {
        let deadline = ContinuousClock.now + Self.digestTimeout
        do {
            let content = try await store.digest(at: index, deadline: deadline)
            // Every entry that PostgreSQL applies also wakes the sequencer's thread, so the state's digest follows.
            while true {
                if let state = sequencer.digests.digest(at: index), let chain = sequencer.digests.audit(at: index) {
                    var digest = NodeDigest(
                        node: node.number, index: index.rawValue, digest: content.text(with: state),
                        transactions: UInt64(content.transactions))
                    // A database that claims an older schema has lost all records.
                    let check = content.audit ?? (chain.count > 0 ? AuditCheck() : nil)
                    digest.audit = check.map { AuditFindings($0, chain) }
                    digest.damage = damage ?? store.progress.fault.map { "this node's PostgreSQL \($0)" }
                    return digest
                }
                guard ContinuousClock.now < deadline else { return nil }
                try await Task.sleep(for: Self.digestPollInterval)
            }
        } catch LedgerStoreError.digestNotReadyInTime {
            return nil
        } catch LedgerStoreError.noDigest(_, let reason) {
            throw .notFound(what: "digest at index \(index.rawValue): \(reason)")
        } catch {
            throw .internal("\(error)")
        }
    }

    /// Whether this node may still be computing that digest, so that it is worth waiting for.
    public func isDigesting(at index: LogIndex) -> Bool { store.isDigesting(at: index) || sequencer.digests.isRunning }

    /// The index that must be applied before a read; zero accepts any state. Every read for a client begins here.
    package func freshness(
        _ consistency: ReadConsistency, deadline: ContinuousClock.Instant
    ) async throws(BackendError) -> LogIndex {
        try checkReads()
        guard consistency == .linearizable else { return .zero }
        while true {
            if let index = await sequencer.consensus.readIndex() { return index }
            guard ContinuousClock.now + Self.readIndexRetryDelay < deadline, !Task.isCancelled else {
                throw .unavailable(
                    reason: "no leader could confirm the read: a majority may be unreachable", retryAfterSeconds: 1)
            }
            // An election may be under way, so ask the next leader.
            try? await Task.sleep(for: Self.readIndexRetryDelay)
        }
    }

    /// Waits until the state has reached the index that the read requires.
    package func waitForState(_ consistency: ReadConsistency, deadline: ContinuousClock.Instant)
        async throws(BackendError)
    {
        let floor = try await freshness(consistency, deadline: deadline)
        while stateIndex < floor {
            guard ContinuousClock.now < deadline, !Task.isCancelled else {
                throw .unavailable(reason: "this node's state lags", retryAfterSeconds: 1)
            }
            sequencer.wake()
            try? await Task.sleep(for: Self.statePollInterval)
        }
    }

    /// Reads the state for a client, once it is as fresh as the consistency demands.
    package func read<Value: Sendable>(
        _ consistency: ReadConsistency, _ look: @escaping @Sendable (LedgerState, Judge) -> Value
    ) async throws(BackendError) -> Value {
        let deadline = requestDeadline
        try await waitForState(consistency, deadline: deadline)
        return try await read(deadline: deadline, look)
    }

    /// Reads the state as it is now. The result is returned only when everything that the read saw is committed.
    package func read<Value: Sendable>(
        deadline: ContinuousClock.Instant? = nil, _ look: @escaping @Sendable (LedgerState, Judge) -> Value
    ) async throws(BackendError) -> Value {
        do {
            return try await sequencer.read(
                deadline: deadline ?? requestDeadline, waitsForCommit: !Self.isMeasuring.get(), look)
        } catch SequencerError.late {
            throw .unavailable(reason: "this node's newest entries are not committed yet", retryAfterSeconds: 1)
        } catch {
            throw .unavailable(reason: "this node is stopping", retryAfterSeconds: 1)
        }
    }

    /// The reads of the state in `body` wait for no commit. It is for metrics, which matter most while nothing commits.
    package func measuring(_ body: () async -> Void) async {
        await Self.isMeasuring.withValue(true) { await body() }
    }

    /// Works like `reading`, but asks another member while this node's PostgreSQL is away.
    package func relaying<Value: Sendable>(_ body: () async throws -> Value) async throws(BackendError) -> Value {
        try await reading { try await store.relaying(body) }
    }

    /// Runs a read of this node's PostgreSQL, and turns its errors into those for a client.
    package func reading<Value: Sendable>(_ body: () async throws -> Value) async throws(BackendError) -> Value {
        try checkTables()
        do {
            return try await body()
        } catch let error as PostgresError where error.kind == .queueFull || error.kind == .queuedTooLong {
            throw .overloaded(reason: "too many reads wait for this node's PostgreSQL", retryAfterSeconds: 1)
        } catch let error as PostgresError where error.isTemporary || error.kind == .closed {
            throw .unavailable(reason: "this node's PostgreSQL can't be reached", retryAfterSeconds: 1)
        } catch let error as LedgerStoreError {
            switch error {
            case .notAppliedInTime, .tooManyWaiters:
                throw .unavailable(reason: "this node's PostgreSQL lags: \(error)", retryAfterSeconds: 1)
            case .linksMissing, .alertSearchMissing: throw .conflict(code: .upgradeNotFinished, detail: "\(error)")
            case .linksIncomplete, .alertSearchIncomplete: throw .unavailable(reason: "\(error)", retryAfterSeconds: 10)
            default: throw .internal("\(error)")
            }
        } catch {
            throw .internal("\(error)")
        }
    }
}

extension AuditFindings {
    init(_ check: AuditCheck, _ chain: AuditChain) {
        self.init(records: chain.count, head: hexadecimal(chain.head), faults: check.faults(against: chain))
    }
}
