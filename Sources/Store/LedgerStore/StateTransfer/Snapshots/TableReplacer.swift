import Basics
import Logging
import Postgres
import Raft

extension LedgerStore {
    /// Puts the content of a snapshot in the place of all that the database holds, and goes on from there.
    ///
    /// Applying pauses. The file is checked wholly before the database is touched; then everything is replaced in one
    /// database transaction, so that after an interruption at any moment the old content is there or the new. A
    /// database that is away is waited for. Digests and exports under way are given up; queries wait. One at a time;
    /// cancelling the task gives it up, unless it is too late: then this returns.
    ///
    /// A snapshot that lists pieces takes many transactions (`PieceReplacement`). Once they have begun, the store ends
    /// rather than give up.
    ///
    /// An installation that the end of the process may have interrupted is done again with
    /// `LedgerStoreOptions.firstSnapshotPath`.
    ///
    /// - Parameters:
    ///   - path: the file; it must stay as it is until this returns.
    ///   - accept: called on the apply thread with what the file holds, before the database is touched; what it throws
    ///     is passed on, and nothing has changed.
    /// - Throws: `LedgerSnapshotError` or `FileError`; `LedgerStoreError` if the store is closed or has failed;
    ///   `CancellationError`. The database is as it was then, except when the store is closed while the server commits.
    @discardableResult
    package func installSnapshot(
        path: String, rows: SnapshotRows = .onDisk,
        accept: @escaping @Sendable (LedgerSnapshot) throws -> Void = { _ in }
    ) async throws -> LedgerSnapshot {
        let number = UInt64.random(in: .min ... .max)
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                let request = InstallationRequest(
                    number: number, path: path, rows: rows, accept: accept,
                    continuation: continuation)
                let refusal = signal.update { signal -> (any Error)? in
                    if signal.isOver || signal.isClosing { return status.current.finalError ?? .closed }
                    if signal.installation != nil { return LedgerSnapshotError.busy }
                    if Task.isCancelled { return CancellationError() }
                    signal.installation = request
                    return nil
                }
                if let refusal { continuation.resume(throwing: refusal) }
            }
        } onCancel: {
            signal.update { signal in
                if signal.installation?.number == number { signal.installation?.isCancelled = true }
            }
        }
    }
}

extension LedgerStore {
    package var isInstalling: Bool { signal.withLock { $0.installation != nil } }

    /// For `LedgerStoreProgress.installation`.
    package func showInstallation(_ text: String?) { status.withLock { $0.installation = text } }
}

/// An installation that somebody asked for.
struct InstallationRequest: Sendable {
    /// Tells it from other requests.
    let number: UInt64
    let path: String
    var rows = SnapshotRows.onDisk
    /// The caller's check of the file's content, before the database is touched.
    let accept: @Sendable (LedgerSnapshot) throws -> Void
    /// Nil if it was asked for at the start, by the options: nothing may be applied without it.
    let continuation: CheckedContinuation<LedgerSnapshot, any Error>?
    var isCancelled = false
}

/// Replaces the tables by those of a snapshot. Confined to the apply thread.
final class TableReplacer {
    private let identity: LedgerStoreIdentity
    private let options: LedgerStoreOptions
    private let signal: Monitor<ApplySignal>
    private let status: Observed<LedgerStoreProgress>
    private let logger: Logger
    /// The snapshot of the request, once its file was checked: it is not checked again when the database comes and
    /// goes.
    private var checked: LedgerSnapshot?
    /// The ids and days that the snapshot's payments span.
    private var extent = PaymentExtent()

    /// Readers hold a table no longer than this, and exports are given up.
    private static let lockTimeoutMilliseconds = 30_000

    init(
        identity: LedgerStoreIdentity, options: LedgerStoreOptions, signal: Monitor<ApplySignal>,
        status: Observed<LedgerStoreProgress>, logger: Logger
    ) {
        self.status = status
        self.identity = identity
        self.options = options
        self.signal = signal
        self.logger = logger
    }

    /// The snapshot that is to be installed, its file checked; nil if there is none. A damaged file is refused here.
    func prepared() throws -> LedgerSnapshot? {
        guard let request = signal.withLock({ $0.installation }) else { return nil }
        if isClosing { return nil }
        guard !request.isCancelled else {
            try conclude(.failure(CancellationError()))
            return nil
        }
        if let checked { return checked }
        do {
            extent = PaymentExtent()
            let snapshot =
                try request.rows.checked
                ?? LedgerSnapshot.load(
                    path: request.path, clusterID: options.snapshotClusterID ?? identity.clusterID, pace: options.pace,
                    isStopped: { isStopped }, onPayments: { extent.add(copyData: $0) })
            try request.accept(snapshot)
            checked = snapshot
            return snapshot
        } catch {
            if !isClosing { try conclude(.failure(error)) }
            return nil
        }
    }

    /// Replaces the content of a database that is at `index`, and returns where it is now; nil if it stays as it is. The
    /// request is answered unless the snapshot was installed. A database that is lost is a reason to come again.
    func install(
        _ snapshot: LedgerSnapshot, over index: LogIndex, _ connection: PostgresConnection
    ) throws -> AppliedPosition? {
        guard let request = signal.withLock({ $0.installation }) else { return nil }
        let folder = PieceFolder(ofSnapshot: request.path)
        if request.rows.source == nil, let lost = snapshot.pieces?.withRows.first(where: { !folder.has($0) }) {
            // Before a crash the pieces went straight into the database.
            let isDone = request.continuation == nil && index >= snapshot.appliedIndex
            let damage = FileError.damaged(path: request.path, reason: "there is no file for \(lost.piece)")
            try conclude(isDone ? .success(snapshot) : .failure(damage))
            return nil
        }
        let hadBadPage = status.current.hasBadPage
        do {
            try LedgerSchema.addValues(of: snapshot.header.schemaVersion, connection)
            let schema: Int =
                if let pieces = snapshot.pieces {
                    try replacePieces(pieces, of: snapshot, from: request.rows.source ?? folder, connection)
                } else {
                    try replaceContent(by: snapshot, path: request.path, connection)
                }
            logger.notice(
                "snapshot installed",
                metadata: [
                    "path": "\(request.path)", "index": "\(snapshot.header.index)",
                    "applied": "\(snapshot.appliedIndex)", "transactions": "\(snapshot.transactions)",
                ])
            return AppliedPosition(
                index: snapshot.appliedIndex, lastEntryMicroseconds: snapshot.header.lastEntryMicroseconds,
                transactions: snapshot.transactions, schema: schema)
        } catch let error as PostgresError where error.isTemporary {
            throw error
        } catch let error as PostgresError where error.mayBeDamage && !hadBadPage {
            // The next attempt reads none of the old rows.
            options.onDamage(error)
            throw error
        } catch  where snapshot.pieces != nil {
            // The old content is gone. Only a node that takes the pieces from the leader can do without it.
            if isClosing { throw error }
            guard request.rows.source != nil, !(error is PostgresError) else {
                throw LedgerStoreError.snapshotNotInstalled(reason: "\(error)")
            }
            let schema = try LedgerSchema.foundVersion(connection)
            try conclude(.failure(error))
            return AppliedPosition(index: .zero, lastEntryMicroseconds: 0, transactions: 0, schema: schema)
        } catch  where isClosing {
            // Answered at the end.
            return nil
        } catch let error as PostgresError {
            try conclude(.failure(LedgerSnapshotError.database(error)))
        } catch {
            try conclude(.failure(error))
        }
        return nil
    }

    /// Answers the request. A snapshot to begin with that can't be had is fatal.
    func conclude(_ outcome: Result<LedgerSnapshot, any Error>) throws {
        checked = nil
        guard let request = takeRequest(isOver: false) else { return }
        if case .failure(let error) = outcome {
            logger.error("snapshot not installed", metadata: ["path": "\(request.path)", "error": "\(error)"])
        }
        if let continuation = request.continuation {
            // Broken off, the installation fails in its own way: that the caller cancelled it comes first.
            continuation.resume(with: request.isCancelled ? outcome.mapError { _ in CancellationError() } : outcome)
        } else if case .failure(let error) = outcome {
            throw LedgerStoreError.snapshotNotInstalled(reason: "\(error)")
        }
    }

    /// Answers the request that still waits; later ones are refused.
    func end(_ error: LedgerStoreError) { takeRequest(isOver: true)?.continuation?.resume(throwing: error) }

    private func takeRequest(isOver: Bool) -> InstallationRequest? {
        signal.update { signal in
            signal.isOver = signal.isOver || isOver
            return signal.installation.take()
        }
    }

    private var isClosing: Bool { signal.withLock { $0.isClosing } }

    private var isStopped: Bool {
        signal.withLock { $0.isClosing || $0.installation?.isCancelled ?? true }
    }

    // MARK: The database

    /// In one transaction: whatever happens, the database has the old content or the new. Returns the version of its
    /// schema.
    ///
    /// Throws `PostgresError`, or `FileError` if the file has changed; the content is the old one then,
    /// unless the connection was lost: then it may be the new one.
    private func replaceContent(
        by snapshot: LedgerSnapshot, path: String, _ connection: PostgresConnection
    ) throws -> Int {
        try connection.begin()
        let schema: Int
        do {
            schema = try fill(snapshot, path, connection)
        } catch {
            if (error as? PostgresError)?.isConnectionLost != true { try connection.rollBack() }
            throw error
        }
        try connection.commit()
        return schema
    }

    private func replacePieces(
        _ pieces: [PieceSummary], of snapshot: LedgerSnapshot, from source: any PieceSource,
        _ connection: PostgresConnection
    ) throws -> Int {
        status.withLock { $0.isPartial = true }
        var estimate = Estimate(totalBytes: pieces.totalBytes)
        let installation = PieceReplacement(
            pieces: pieces, header: snapshot.header, source: source, connection: connection, pace: options.pace
        ) { [self] bytes in
            if isClosing { throw LedgerSnapshotError.unwanted }
            try source.keepOpen()
            let text = "PostgreSQL has \(estimate.text(at: bytes))"
            status.withLock { $0.installation = text }
        }
        try installation.run(keepingRows: !status.current.hasBadPage)
        try writeLedgerRow(snapshot, connection)
        let schema = try LedgerSchema.foundVersion(connection)
        _ = try LedgerSchema.raise(connection, from: schema, to: schema)
        try connection.commit()
        return schema
    }

    private func fill(_ snapshot: LedgerSnapshot, _ path: String, _ connection: PostgresConnection) throws -> Int {
        // The log from before the snapshot is given up next: what is committed here must be on the server's disk.
        try connection.execute(
            "SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = \(Self.lockTimeoutMilliseconds)")
        func changed(_ reason: String) -> FileError { .damaged(path: path, reason: reason) }
        func stopIfAsked() throws { if isStopped { throw LedgerSnapshotError.unwanted } }
        let reader = try SnapshotReader(path: path)
        guard try reader.header() == snapshot.header else { throw changed("it is another than was checked") }
        while try reader.next(of: .checkpoint) != nil { try stopIfAsked() }
        while try reader.next(of: .records) != nil { try stopIfAsked() }
        let schema = try LedgerSchema.emptyDerivedTables(connection)
        func replace(_ table: LedgerTable) throws {
            try connection.execute("TRUNCATE \(table.rawValue)")
            guard reader.tables.contains(table) else { return }
            // Nobody can have a snapshot from before that may still look: the table is locked.
            var freeze = ", FREEZE"
            if table == .transactions {
                if snapshot.header.schemaVersion >= LedgerSchema.linksVersion {
                    try connection.partitionPayments(for: extent)
                }
                var partitions = try Partitions(connection)
                try partitions.add(for: extent, connection)
                // PostgreSQL refuses it for a partitioned table.
                if partitions.all != nil { freeze = "" }
            }
            let columns = table.columnList(inSchema: snapshot.header.schemaVersion)
            let taken = try connection.copyIn(
                "COPY \(table.rawValue) (\(columns)) FROM STDIN (FORMAT binary\(freeze))"
            ) {
                try stopIfAsked()
                let block = try reader.next(of: table.section)
                options.pace.spend(block?.count ?? 0)
                return block
            }
            let expected = snapshot.rows[table]
            guard taken == expected else {
                throw changed("the database took \(taken) of \(expected ?? 0) rows of \(table.rawValue)")
            }
        }
        let first = LedgerTable.all(inSchema: LedgerSchema.firstVersion)
        for table in first { try replace(table) }
        try writeLedgerRow(snapshot, connection)
        let reached = try LedgerSchema.raise(connection, from: schema, to: snapshot.header.schemaVersion)
        // These may not have existed before.
        for table in LedgerTable.all(inSchema: reached).dropFirst(first.count) { try replace(table) }
        if reached >= LedgerSchema.linksVersion { try connection.replaceDays(by: extent) }
        _ = try reader.finish()
        return reached
    }

    private func writeLedgerRow(
        _ snapshot: LedgerSnapshot, _ connection: PostgresConnection
    ) throws(PostgresError) {
        let header = snapshot.header
        let updated = try connection.query(
            """
            UPDATE ledger SET applied_index = $1, applied_term = $2, last_entry_at = $3, transactions = $4
            WHERE cluster_id = $5 AND node_id = $6
            """,
            [
                .bits(header.appliedIndex.rawValue), .bits(header.appliedTerm.rawValue),
                .timestamp(header.lastEntryMicroseconds), .int8(Int64(snapshot.transactions)),
                .text(identity.clusterID), .bits(identity.nodeID.rawValue),
            ]
        ).affectedRows
        guard updated == 1 else {
            throw PostgresError(.unexpectedResult, "the database does not belong to node \(identity.nodeID)")
        }
    }
}
