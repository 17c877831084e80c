public import API
import Detection
public import Ledger
public import LedgerStore
import Postgres
public import Raft
import Replica
import Security

/// How fresh a read must be.
public enum ReadConsistency: String, Sendable, CaseIterable {
    /// The state that this node has applied, even if it is far behind.
    case local
    /// Includes everything that any node acknowledged before the read began (ReadIndex).
    case linearizable
}

/// Selects a page of records, newest first.
public struct PageQuery<Filter: Equatable & Sendable, Cursor: Equatable & Sendable>: Equatable, Sendable {
    /// In plain text. The coordinator derives the filter's `userKeys` from it.
    public var userID: String?
    public var filter: Filter
    /// 1...1000.
    public var limit = 100
    /// The last record of the previous page.
    public var after: Cursor?
    public var consistency = ReadConsistency.linearizable

    public init(_ filter: Filter) { self.filter = filter }
}

public typealias TransactionQuery = PageQuery<TransactionFilter, TransactionCursor>
public typealias AlertQuery = PageQuery<AlertFilter, AlertCursor>

public struct Page<Record: Sendable, Cursor: Sendable>: Sendable {
    public let records: [Record]
    /// Where the next page starts; nil after the last page.
    public let next: Cursor?

    public init(_ records: [Record], next: Cursor?) {
        self.records = records
        self.next = next
    }
}

/// A stored transaction, decrypted.
public struct TransactionView: Sendable, Equatable {
    public let id: TransactionID
    public let transaction: Transaction
    /// The time of the log entry that holds it.
    public let acceptedAtMicroseconds: Int64
    public let logIndex: UInt64
    public let decision: ScoredDecision
    public let scores: StoredScores
    /// The newest label.
    public let label: StoredLabel?

    public init(
        id: TransactionID, transaction: Transaction, acceptedAtMicroseconds: Int64, logIndex: UInt64,
        decision: ScoredDecision, scores: StoredScores = StoredScores(models: .none, scores: .none),
        label: StoredLabel? = nil
    ) {
        self.id = id
        self.transaction = transaction
        self.acceptedAtMicroseconds = acceptedAtMicroseconds
        self.logIndex = logIndex
        self.decision = decision
        self.scores = scores
        self.label = label
    }
}

extension Coordinator {
    /// Nil if there is none.
    public func transaction(
        _ id: TransactionID, consistency: ReadConsistency
    ) async throws(BackendError) -> TransactionView? {
        let deadline = requestDeadline
        let floor = try await freshness(consistency, deadline: deadline)
        guard let stored = try await stored(id, atLeast: floor, deadline: deadline) else { return nil }
        return try view(stored)
    }

    public func transactions(
        _ query: TransactionQuery
    ) async throws(BackendError) -> Page<TransactionView, TransactionCursor> {
        let deadline = requestDeadline
        let floor = try await freshness(query.consistency, deadline: deadline)
        var filter = query.filter
        filter.userKeys = query.userID.map { blindIndex.keys(of: $0, in: .user) } ?? []
        let page = try await reading {
            try await store.transactions(
                filter, limit: query.limit, after: query.after, atLeast: floor, deadline: deadline)
        }
        var views: [TransactionView] = []
        for stored in page.transactions { views.append(try view(stored)) }
        return Page(views, next: page.next)
    }

    /// This node's digest at the index of a verification. Waits briefly for it; nil if the node has not reached the
    /// index yet.
    public func digest(at index: LogIndex) async throws(BackendError) -> NodeDigest? {
        let deadline = ContinuousClock.now + .milliseconds(500)
        do {
            let content = try await store.digest(at: index, deadline: deadline)
            // Every entry that PostgreSQL applies also wakes the fold's thread.
            while true {
                if let fold = sequencer.digests.digest(at: index), let chain = sequencer.digests.audit(at: index) {
                    var digest = NodeDigest(
                        node: node.number, index: index.rawValue, digest: content.text(with: fold),
                        transactions: UInt64(content.transactions))
                    // A database that claims an older schema has lost all records.
                    let check = content.audit ?? (chain.count > 0 ? AuditCheck() : nil)
                    digest.audit = check.map { AuditFindings($0, chain) }
                    return digest
                }
                guard ContinuousClock.now < deadline else { return nil }
                try await Task.sleep(for: .milliseconds(10))
            }
        } catch LedgerStoreError.digestNotReadyInTime {
            return nil
        } catch LedgerStoreError.noDigest {
            throw .notFound(what: "verification at index \(index.rawValue), or its result is not kept any more")
        } catch {
            throw .internal("\(error)")
        }
    }

    /// The index that must be applied before a read; zero accepts any state. Every read for a client begins here.
    func freshness(
        _ consistency: ReadConsistency, deadline: ContinuousClock.Instant
    ) async throws(BackendError) -> LogIndex {
        try checkReads()
        guard consistency == .linearizable else { return .zero }
        while true {
            if let index = await sequencer.consensus.readIndex() { return index }
            guard ContinuousClock.now + .milliseconds(10) < deadline, !Task.isCancelled else {
                throw .unavailable(
                    reason: "no leader could confirm the read: a majority may be unreachable", retryAfterSeconds: 1)
            }
            // An election may be under way, so ask the next leader.
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Waits until the fold has reached the index that the read requires.
    func folded(_ consistency: ReadConsistency, deadline: ContinuousClock.Instant) async throws(BackendError) {
        let floor = try await freshness(consistency, deadline: deadline)
        while foldedIndex < floor {
            guard ContinuousClock.now < deadline, !Task.isCancelled else {
                throw .unavailable(reason: "this node's fold lags", retryAfterSeconds: 1)
            }
            sequencer.hurry()
            try? await Task.sleep(for: .milliseconds(2))
        }
    }

    /// Reads the folded state for a client.
    func read<Value: Sendable>(
        _ consistency: ReadConsistency, _ look: @escaping @Sendable (LedgerState, Judge) -> Value
    ) async throws(BackendError) -> Value {
        try await folded(consistency, deadline: requestDeadline)
        return try await read(look)
    }

    /// Reads the state that this node has folded, which holds only committed entries.
    func read<Value: Sendable>(
        _ look: @escaping @Sendable (LedgerState, Judge) -> Value
    ) async throws(BackendError) -> Value {
        do {
            return try await sequencer.read(look)
        } catch {
            throw .unavailable(reason: "this node is stopping", retryAfterSeconds: 1)
        }
    }

    func stored(
        _ id: TransactionID, atLeast floor: LogIndex, deadline: ContinuousClock.Instant
    ) async throws(BackendError) -> StoredTransaction? {
        try await reading { try await store.transaction(id, atLeast: floor, deadline: deadline) }
    }

    func reading<Value: Sendable>(_ body: () async throws -> Value) async throws(BackendError) -> Value {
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

    func view(_ stored: StoredTransaction) throws(BackendError) -> TransactionView {
        TransactionView(
            id: stored.id, transaction: try open(stored.body, of: stored.id),
            acceptedAtMicroseconds: stored.acceptedAtMicroseconds, logIndex: stored.logIndex.rawValue,
            decision: stored.scored, scores: stored.judging, label: stored.label)
    }

    /// Decrypts a transaction's body.
    func open(_ body: [UInt8], of id: TransactionID) throws(BackendError) -> Transaction {
        do {
            let plain = try sealer.open(body, associatedData: id.withBigEndianBytes(Array.init))
            return try plain.withUnsafeBytes { try TransactionBody.decode($0) }
        } catch {
            throw .internal("the body of \(id) can't be opened: \(error)")
        }
    }
}
