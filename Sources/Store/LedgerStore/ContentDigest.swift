import Basics
import Dispatch
package import Ledger
import Logging
import Postgres
public import Raft
public import Security

/// What a database holds at one index of the log, in 32 bytes: equal on every node, or something is wrong.
public struct ContentDigest: Equatable, Sendable {
    /// The entry that asked for it, and the last one that the content includes.
    public let index: LogIndex
    /// As given in that entry.
    public let verifyID: UInt64
    public let transactions: Int
    public let idempotencyKeys: Int
    /// SHA-256 over the digests of all pieces, or before schema 5 over all rows of all tables; 64 hexadecimal digits.
    public let sha256: String
    /// Of a verification, if the schema has an audit log.
    package let audit: AuditCheck?

    /// The digest of a whole node, with that of its replicated state at the same entry.
    public func text(with state: SHA256Digest) -> String { "\(sha256)-\(state)" }
}

extension ContentDigest {
    /// A verification with such an id reads every row.
    package static let fullVerifyIDs: ClosedRange<UInt64> = 0xFFFF_FFFF_0000_0000...UInt64.max

    /// Which rows a digest reads.
    enum Reading {
        case everyRow
        /// The catalog of pieces gives the digests of those that have not changed.
        case changedPieces
    }

    /// What becomes of the digests of the pieces that were read.
    enum CatalogUpdate {
        case discard
        case save(failuresTo: Logger)
    }

    /// Reads the tables, in a transaction that sees them at `index`, and ends it.
    init(
        _ connection: PostgresConnection, at index: LogIndex, reading: Reading, then update: CatalogUpdate,
        verifyID: UInt64 = 0, pace: Pace = .unlimited, checksAudit: Bool = false
    ) throws(PostgresError) {
        var rows: [LedgerTable: Int] = [:]
        let sha256: String
        let tables = LedgerTable.all(inSchema: try LedgerSchema.foundVersion(connection))
        if try connection.hasPieces() {
            let survey = try PieceSurvey(connection, readsAll: reading == .everyRow, pace: pace)
            if case .save(let logger) = update { survey.save(seenBy: connection, logger: logger) }
            rows = survey.pieces.rowsByTable
            sha256 = survey.pieces.contentDigest
        } else {
            let hash = SHA256Stream()
            for table in tables {
                rows[table] = try connection.copyRows(of: Piece(table: table), pace: pace) { hash.update($0) }
            }
            sha256 = hash.finish().description
        }
        let audit = checksAudit && tables.contains(.auditLog) ? try connection.checkAuditLog(share: pace.share) : nil
        try connection.rollBack()
        self.init(
            index: index, verifyID: verifyID, transactions: rows[.transactions]!,
            idempotencyKeys: rows[.idempotencyKeys]!, sha256: sha256, audit: audit)
    }
}

extension PostgresConnection {
    /// Begins a transaction that sees one moment. The tables are locked before that moment: a snapshot would see no rows
    /// in a table or a partition that is replaced after it.
    func beginReading(_ tables: String) throws(PostgresError) {
        try begin(.readOnlySnapshot)
        try execute("LOCK TABLE \(tables) IN ACCESS SHARE MODE")
    }

    /// Begins a transaction that sees the database as it is now, which must be at this entry.
    func beginSnapshot(at index: LogIndex) throws(PostgresError) {
        try beginReading("transactions")
        let found = try query("SELECT applied_index FROM ledger").index(0, 0)
        guard found == index else {
            throw PostgresError(.unexpectedResult, "the database is at entry \(found), not at \(index)")
        }
    }
}

/// Makes digests on a queue of its own while entries go on being applied.
///
/// The apply thread opens a snapshot of the database, at the very moment when that is at the index; the reading follows
/// here. At most `pendingLimit` snapshots wait: when one more comes, the oldest is given up.
final class DigestWorker: Sendable {
    /// A database at one index, held still by a transaction. Its connection changes hands exactly once, from the apply
    /// thread to the queue.
    private struct Snapshot: @unchecked Sendable {
        let index: LogIndex
        let verifyID: UInt64
        let connection: PostgresConnection
        let interrupter: PostgresInterrupter
    }

    private struct State: Sendable {
        var pending: [Snapshot] = []
        /// The snapshot that is being read, and what breaks that off.
        var running: (index: LogIndex, interrupter: PostgresInterrupter)?
        var finished: [(index: LogIndex, outcome: Result<ContentDigest, LedgerStoreError>)] = []
        /// The content was put there as a whole: the content at earlier indexes was never seen here.
        var replacedThrough = LogIndex.zero
        var end: LedgerStoreError?
    }

    private static let pendingLimit = 2
    private static let keptLimit = 16

    private let configuration: PostgresConfiguration
    private let pace: Pace
    private let logger: Logger
    private let state: Observed<State>
    private let queue = DispatchQueue(label: "redoubt.digest")

    init(identity: LedgerStoreIdentity, options: LedgerStoreOptions, logger: Logger) {
        configuration = PostgresConfiguration(
            connectionString: options.connectionString, applicationName: "redoubt digest \(identity.nodeID)",
            onDamage: options.onDamage,
            responseTimeoutMilliseconds: options.applyTimeoutMilliseconds, waitsWhileServerWorks: true)
        pace = Pace(share: options.backgroundShare)
        self.logger = logger
        state = Observed(State(), waiterLimit: options.waiterLimit)
    }

    /// Opens the snapshot at `index`, where the database must stand now. On the apply thread. A digest that can't be
    /// begun is reported to the callers that ask for it; applying goes on.
    func begin(at index: LogIndex, verifyID: UInt64) {
        do throws(PostgresError) {
            let interrupter = PostgresInterrupter()
            let connection = try PostgresConnection(configuration, interrupter: interrupter)
            try connection.beginSnapshot(at: index)
            let snapshot = Snapshot(
                index: index, verifyID: verifyID, connection: connection, interrupter: interrupter)
            let displaced = state.withLock { state -> Snapshot? in
                state.finished.removeAll { $0.index == index }
                state.pending.append(snapshot)
                return state.pending.count > Self.pendingLimit ? state.pending.removeFirst() : nil
            }
            if let displaced { fail(displaced.index, "newer ones came before it could be made") }
            queue.async { [self] in makeNext() }
        } catch {
            fail(index, error.description)
        }
    }

    private func makeNext() {
        let next = state.withLock { state -> Snapshot? in
            guard !state.pending.isEmpty else { return nil }
            state.running = (state.pending[0].index, state.pending[0].interrupter)
            return state.pending.removeFirst()
        }
        guard let next else { return }
        defer { state.withLock { $0.running = nil } }
        do throws(PostgresError) {
            let digest = try ContentDigest(
                next.connection, at: next.index,
                reading: ContentDigest.fullVerifyIDs.contains(next.verifyID) ? .everyRow : .changedPieces,
                then: .save(failuresTo: logger), verifyID: next.verifyID, pace: pace, checksAudit: true)
            finish(next.index, .success(digest))
        } catch {
            fail(next.index, error.description)
        }
    }

    private func fail(_ index: LogIndex, _ reason: String) {
        logger.warning("no digest", metadata: ["index": "\(index)", "reason": "\(reason)"])
        finish(index, .failure(.noDigest(index: index, reason: reason)))
    }

    private func finish(_ index: LogIndex, _ outcome: Result<ContentDigest, LedgerStoreError>) {
        state.update { state in
            state.finished.removeAll { $0.index == index }
            state.finished.append((index, outcome))
            if state.finished.count > Self.keptLimit { state.finished.removeFirst() }
        }
    }

    func isUnderWay(at index: LogIndex) -> Bool {
        state.withLock { state in state.running?.index == index || state.pending.contains { $0.index == index } }
    }

    /// Waits for the digest at `index` until `deadline`. The entry at the index must ask for one.
    func digest(at index: LogIndex, deadline: ContinuousClock.Instant) async throws -> ContentDigest {
        try await state.wait(deadline: deadline, lateness: { _ in .digestNotReadyInTime(index: index) }) { state in
            if let found = state.finished.last(where: { $0.index == index }) { return found.outcome }
            if index <= state.replacedThrough {
                return .failure(.noDigest(index: index, reason: "the database was filled from a snapshot"))
            }
            return state.end.map { .failure($0) }
        }
    }

    /// Gives up all digests that are not made yet, because their locks would hold the applier up.
    func giveUp(reason: String) {
        let abandoned = state.withLock { state -> [Snapshot] in
            state.running?.interrupter.interrupt()
            return exchange(&state.pending, with: [])
        }
        for snapshot in abandoned { fail(snapshot.index, reason) }
    }

    /// The content is that of a snapshot now, which went through this entry.
    func contentWasReplaced(through index: LogIndex) { state.update { $0.replacedThrough = index } }

    /// Begins no more digests, and fails the callers that wait. Blocks until the one under way has ended.
    func stop(_ error: LedgerStoreError) {
        state.update { state in
            state.end = error
            state.pending = []
            state.running?.interrupter.interrupt()
        }
        queue.sync {}
    }
}
