package import Basics
import Dispatch
package import Ledger
import Logging
import Postgres
package import Raft
import Security
import Synchronization

extension LedgerStore {
    /// A database that lags behind the checkpoint is waited for so long.
    private static let catchUpSeconds = 60

    /// Writes a snapshot of the tables as they are now, together with a checkpoint, into a file. Applying and reading
    /// go on meanwhile. One at a time; cancelling the task gives it up.
    ///
    /// - Parameters:
    ///   - path: the file is there only when it is whole and durable.
    ///   - checkpoint: of this cluster; the database must come to hold all that it does.
    ///   - id: names this one file.
    /// - Throws: `LedgerSnapshotError` or `FileError`; `LedgerStoreError` if the store is closed, has failed or lags
    ///   too far behind the checkpoint; `CancellationError`.
    package func exportSnapshot(
        to path: String, checkpoint: LedgerCheckpoint, id: UInt64
    ) async throws -> LedgerSnapshot {
        try await waitUntilApplied(checkpoint.index, deadline: .now + .seconds(Self.catchUpSeconds))
        return try await exporter.export(to: path, checkpoint: checkpoint, id: id, lends: false)
            .snapshot
    }

    /// As `exportSnapshot`, but from schema 5 on the file only lists the pieces, and the loan has their rows.
    package func lendSnapshot(
        to path: String, checkpoint: LedgerCheckpoint, id: UInt64
    ) async throws -> (snapshot: LedgerSnapshot, loan: PieceLoan?) {
        try await waitUntilApplied(checkpoint.index, deadline: .now + .seconds(Self.catchUpSeconds))
        return try await exporter.export(to: path, checkpoint: checkpoint, id: id, lends: true)
    }

    /// Nil once nothing refers to it.
    package func loan(ofSnapshot id: UInt64) -> PieceLoan? { exporter.loans.first { $0.id == id } }

    /// Gives `write` a snapshot block by block, and returns it with its digest. It does not hold up other snapshots. From
    /// schema 5 on the rows go to `sink` instead, as far as it lacks them.
    ///
    /// - Parameter checkpoint: makes one at the entry that the tables are at, which is not before `atLeast`.
    package func exportBackup(
        atLeast: LogIndex, pace: Pace, sink: (any PieceSink)? = nil,
        write: @escaping @Sendable ([UInt8]) throws -> Void,
        checkpoint: @escaping @Sendable (LogIndex) throws -> LedgerCheckpoint
    ) async throws -> (snapshot: LedgerSnapshot, digest: String) {
        try await waitUntilApplied(atLeast, deadline: .now + .seconds(Self.catchUpSeconds))
        return try await backupExporter.exportBackup(pace: pace, sink: sink, output: write, checkpoint: checkpoint)
    }

    /// The digest that `exportBackup` would give.
    package func backupDigest(
        pace: Pace, checkpoint: @escaping @Sendable (LogIndex) throws -> LedgerCheckpoint
    ) async throws -> String {
        try await backupExporter.backupDigest(pace: pace, checkpoint: checkpoint)
    }
}

/// Makes snapshots on a queue and over a connection of its own, so that applying and reading go on meanwhile. One at a
/// time.
final class SnapshotExporter: Sendable {
    private struct State: Sendable {
        /// Of the export under way: its file's id, and what breaks it off.
        var running: (id: UInt64, interrupter: PostgresInterrupter)?
        /// Why the export under way is given up.
        var stopReason: (any Error)?
        var isClosing = false
        var loans: [WeakLoan] = []
    }

    private struct WeakLoan: Sendable {
        weak var loan: PieceLoan?
    }

    private let configuration: PostgresConfiguration
    private let identity: LedgerStoreIdentity
    private let lockTimeoutMilliseconds: Int
    private let pace: Pace
    private let onFault: @Sendable (StoreFault) -> Void
    private let logger: Logger
    private let state = Mutex(State())
    private let queue = DispatchQueue(label: "redoubt.snapshot")

    init(identity: LedgerStoreIdentity, options: LedgerStoreOptions, logger: Logger) {
        self.identity = identity
        self.logger = logger
        lockTimeoutMilliseconds = options.exportLockTimeoutMilliseconds
        pace = options.pace
        onFault = options.onFault
        configuration = PostgresConfiguration(
            connectionString: options.connectionString, applicationName: "redoubt snapshot \(identity.nodeID)",
            onDamage: options.onDamage,
            responseTimeoutMilliseconds: options.applyTimeoutMilliseconds, waitsWhileServerWorks: true,
            sessionSettings: [
                "default_transaction_read_only": "on", "lock_timeout": "\(lockTimeoutMilliseconds)",
                // From the beginning of the table: rows keep the order in which they were applied.
                "synchronize_seqscans": "off", "max_parallel_workers_per_gather": "0",
            ])
    }

    var loans: [PieceLoan] { state.withLock { $0.loans.compactMap { $0.loan } } }

    /// Writes the file at `path`; it is not there if this throws.
    func export(
        to path: String, checkpoint: LedgerCheckpoint, id: UInt64, lends: Bool
    ) async throws -> (snapshot: LedgerSnapshot, loan: PieceLoan?) {
        try await run(path, id: id) { [self] connection, interrupter in
            let pieces = lends ? try survey(connection, pace) : nil
            let file = try FileWriter(path: path, pace: pace, bytesPerFlush: 4 << 20)
            let snapshot = try write(path, checkpoint, id, pieces, connection, interrupter) { bytes in
                try bytes.withUnsafeBytes { try file.write($0) }
            }
            let loan: PieceLoan? = pieces == nil ? nil : try PieceLoan(snapshot, connection, interrupter)
            try file.finish()
            state.withLock { state in
                state.loans.removeAll { $0.loan == nil }
                state.loans.append(WeakLoan(loan: loan))
            }
            return (snapshot: snapshot, loan: loan)
        }
    }

    func pieces() async throws -> [PieceSummary] {
        try await run("pieces", id: .random(in: 1...(.max))) { [self] connection, _ in
            try survey(connection, pace) ?? []
        }
    }

    /// Nil before schema 5.
    private func survey(_ connection: PostgresConnection, _ pace: Pace) throws -> [PieceSummary]? {
        guard try connection.hasPieces() else { return nil }
        let found = try PieceSurvey(connection, pace: pace)
        found.save(seenBy: connection, logger: logger)
        return found.pieces
    }

    /// The digest comes from a reading of its own, so that a restore which has it proves the snapshot.
    func exportBackup(
        pace: Pace, sink: (any PieceSink)?, output: @escaping @Sendable ([UInt8]) throws -> Void,
        checkpoint makeCheckpoint: @escaping @Sendable (LogIndex) throws -> LedgerCheckpoint
    ) async throws -> (snapshot: LedgerSnapshot, digest: String) {
        let id = UInt64.random(in: 1...(.max))
        return try await run("backup", id: id) { [self] connection, interrupter in
            let checkpoint = try makeCheckpoint(try Self.beginBackup(connection))
            let pieces = sink == nil ? nil : try survey(connection, pace)
            let snapshot = try write("backup", checkpoint, id, pieces, connection, interrupter) { bytes in
                try output(bytes)
                pace.spend(bytes.count)
            }
            if let sink, let pieces {
                for summary in try sink.lacking(among: pieces.withRows) {
                    try sink.add(try connection.checkedRows(of: summary, pace: pace), as: summary)
                }
            }
            return (snapshot, try digest(connection, checkpoint, pieces, pace))
        }
    }

    func backupDigest(
        pace: Pace, checkpoint makeCheckpoint: @escaping @Sendable (LogIndex) throws -> LedgerCheckpoint
    ) async throws -> String {
        try await run("backup", id: .random(in: 1...(.max))) { [self] connection, _ in
            try digest(connection, try makeCheckpoint(try Self.beginBackup(connection)), nil, pace)
        }
    }

    /// Returns the entry that the transaction sees.
    private static func beginBackup(_ connection: PostgresConnection) throws -> LogIndex {
        // A sort would run at full speed, whatever the pace.
        try connection.execute("SET enable_sort = off")
        return try connection.query("SELECT applied_index FROM ledger").index(0, 0)
    }

    private func digest(
        _ connection: PostgresConnection, _ checkpoint: LedgerCheckpoint, _ pieces: [PieceSummary]?, _ pace: Pace
    ) throws -> String {
        let content =
            try pieces?.contentDigest
            ?? ContentDigest(
                connection, at: checkpoint.index, reading: .changedPieces, then: .save(failuresTo: logger), pace: pace
            ).sha256
        return "\(content)-\(pace.digest(of: checkpoint.state))"
    }

    /// Runs `body` on the queue, in a transaction that sees one moment.
    private func run<Value: Sendable>(
        _ path: String, id: UInt64,
        _ body: @escaping @Sendable (PostgresConnection, PostgresInterrupter) throws -> Value
    ) async throws -> Value {
        let interrupter = PostgresInterrupter()
        let refusal = state.withLock { state -> (any Error)? in
            if state.isClosing { return LedgerStoreError.closed }
            if state.running != nil { return LedgerSnapshotError.busy }
            state.running = (id, interrupter)
            return nil
        }
        if let refusal { throw refusal }
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                queue.async { [self] in
                    let outcome = Result { try body(try connect(interrupter), interrupter) }
                    let reason = state.withLock { state in
                        defer { (state.running, state.stopReason) = (nil, nil) }
                        return state.stopReason
                    }
                    continuation.resume(with: outcome.mapError { failure(path, reason ?? $0) })
                }
            }
        } onCancel: {
            stop(CancellationError(), id: id)
        }
    }

    private func failure(_ path: String, _ error: any Error) -> any Error {
        var error = error
        if let cause = error as? PostgresError {
            error =
                cause.sqlState == .lockNotAvailable
                ? LedgerSnapshotError.timedOut(milliseconds: lockTimeoutMilliseconds) : .database(cause)
        }
        logger.warning("no snapshot", metadata: ["path": "\(path)", "error": "\(error)"])
        return error
    }

    /// Gives up the export under way.
    ///
    /// - Parameter id: nil: whichever it is, and all loans.
    func stop(_ reason: any Error, id: UInt64? = nil) {
        defer { for loan in loans where id == nil { loan.interrupter.interrupt() } }
        state.withLock { state in
            guard let running = state.running, id == nil || id == running.id else { return }
            state.stopReason = state.stopReason ?? reason
            running.interrupter.interrupt()
        }
    }

    /// Gives up the export under way and begins no more.
    func close() {
        state.withLock { $0.isClosing = true }
        stop(LedgerStoreError.closed)
        queue.sync {}
    }

    // MARK: On the queue

    private func connect(_ interrupter: PostgresInterrupter) throws -> PostgresConnection {
        let connection = try PostgresConnection(configuration, interrupter: interrupter)
        // An installation begins with the tables that every schema has.
        let tables = LedgerTable.all(inSchema: LedgerSchema.firstVersion).map(\.rawValue).joined(separator: ", ")
        try connection.beginReading("ledger, \(tables)")
        return connection
    }

    private func write(
        _ path: String, _ checkpoint: LedgerCheckpoint, _ id: UInt64,
        _ pieces: [PieceSummary]?,
        _ connection: PostgresConnection, _ interrupter: PostgresInterrupter, output: @escaping ([UInt8]) throws -> Void
    ) throws -> LedgerSnapshot {
        let (header, recorded) = try header(path, checkpoint, id, connection)
        let version = ClusterVersion.allCases.first { $0.version(of: .schema) == header.schemaVersion } ?? .latest
        let tables = LedgerTable.all(inSchema: header.schemaVersion)
        let writer = try SnapshotWriter(version: version, output: output)
        try writer.append(header.encode(), to: .header)
        try checkpoint.forEachPiece { piece in
            if let reason = state.withLock({ $0.stopReason }) { throw reason }
            try writer.append(piece, to: .checkpoint)
        }
        var counts: [LedgerTable: Int] = [:]
        if let pieces {
            try writer.append(pieces.encoded, to: .pieces)
            counts = pieces.rowsByTable
        } else {
            for table in tables { counts[table] = try copy(table, connection, to: writer, interrupter) }
        }
        // What is wrong here must not spread.
        guard counts[.transactions] == recorded else {
            onFault(.miscount)
            throw LedgerSnapshotError.rowsMiscounted(counted: counts[.transactions]!, recorded: recorded)
        }
        var rowCounts = ByteWriter(reservingCapacity: 8 * tables.count)
        for table in tables { rowCounts.write(UInt64(counts[table]!)) }
        try writer.append(rowCounts.bytes, to: .rowCounts)
        try writer.finish()
        logger.info(
            "snapshot made",
            metadata: [
                "path": "\(path)", "index": "\(header.index)", "applied": "\(header.appliedIndex)",
                "bytes": "\(writer.byteCount)",
            ])
        return LedgerSnapshot(
            header: header, checkpoint: checkpoint, rows: counts, byteCount: writer.byteCount, pieces: pieces)
    }

    /// Looks how far the database is; the second is the number of transactions that were applied.
    private func header(
        _ path: String, _ checkpoint: LedgerCheckpoint, _ id: UInt64, _ connection: PostgresConnection
    ) throws -> (LedgerSnapshotHeader, Int) {
        let row = try connection.query(
            """
            SELECT applied_index, applied_term, last_entry_at, transactions, cluster_id,
                (SELECT max(version) FROM schema_migrations)
            FROM ledger
            """)
        let header = LedgerSnapshotHeader(
            clusterID: try row.text(0, 4), id: id, index: checkpoint.index, term: checkpoint.term,
            membership: checkpoint.membership, appliedIndex: try row.index(0, 0),
            appliedTerm: Term(try row.bits(0, 1)),
            lastEntryMicroseconds: try row.timestamp(0, 2), schemaVersion: Int(try row.int4(0, 5)))
        for found in [header.clusterID, checkpoint.clusterID] where found != identity.clusterID {
            throw FileError.otherCluster(path: path, found: found, expected: identity.clusterID)
        }
        guard header.appliedIndex >= header.index else {
            throw LedgerSnapshotError.databaseBehind(applied: header.appliedIndex, checkpoint: header.index)
        }
        return (header, Int(try row.int8(0, 3)))
    }

    private func copy(
        _ table: LedgerTable, _ connection: PostgresConnection, to writer: SnapshotWriter,
        _ interrupter: PostgresInterrupter
    ) throws -> Int {
        var failure: (any Error)?
        let columns = table.columnList(inSchema: try LedgerSchema.foundVersion(connection))
        do {
            return try connection.copyOut(
                "COPY (SELECT \(columns) FROM \(table.rawValue)) TO STDOUT (FORMAT binary)"
            ) { bytes in
                guard failure == nil else { return }
                do {
                    try writer.append(bytes, to: table.section)
                } catch {
                    failure = error
                    // The server need not send the rest.
                    interrupter.interrupt()
                }
            }
        } catch {
            throw failure ?? error
        }
    }
}
