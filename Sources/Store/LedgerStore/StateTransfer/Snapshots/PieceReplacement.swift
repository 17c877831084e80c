import Basics
import Postgres
import Raft

/// Makes the tables hold the pieces of a snapshot, with a transaction for each piece. It keeps those that the database has
/// already, so after an interruption it goes on where it was. Confined to the apply thread.
///
/// From the first transaction to the last the database claims no entry (`AppliedPosition.isPartial`).
struct PieceReplacement {
    let pieces: [PieceSummary]
    let header: LedgerSnapshotHeader
    let source: any PieceSource
    let connection: PostgresConnection
    let pace: Pace
    /// Gets the bytes that are in place. What it throws ends the installation.
    let report: (Int) throws -> Void

    /// Leaves the last transaction open, for the ledger's row. After an error of PostgreSQL the connection must be closed;
    /// others come between transactions.
    ///
    /// - Parameter keepingRows: false for a database with a bad page, whose tables all get new files.
    func run(keepingRows: Bool) throws {
        try begin(keepingRows: keepingRows)
        var partitions = try Partitions(connection)
        var done = 0
        func makeRoom(for rows: [UInt8], in table: LedgerTable) throws {
            guard table == .transactions else { return }
            var extent = PaymentExtent()
            rows.withUnsafeBytes { extent.add(copyData: $0) }
            try partitions.add(for: extent, connection)
            try partitions.noteDays(of: extent, connection)
        }
        for table in LedgerTable.all(inSchema: header.schemaVersion) {
            let wanted = pieces.filter { $0.piece.table == table }
            var missing: [PieceSummary] = []
            // The rows count, not the catalog: a snapshot also ends damage.
            for summary in wanted {
                try report(done)
                guard let rows = try byIndexes({ try connection.heldRows(of: summary, pace: pace) }) else {
                    missing.append(summary)
                    continue
                }
                try makeRoom(for: rows, in: table)
                done += summary.byteCount
            }
            // All wrong rows go first, because one may have the unique key of a right row in another piece.
            if missing.withRows.count == wanted.withRows.count {
                try connection.execute("TRUNCATE \(table.rawValue)")
            } else {
                for summary in missing {
                    try report(done)
                    try byIndexes {
                        try connection.execute("DELETE FROM \(table.rawValue) WHERE \(summary.piece.condition)")
                    }
                }
            }
            // Random ids first: they show `Partitions` that months are of no use.
            let far = missing.firstIndex { $0.piece.keys.lowerBound > Partitions.usualIDs.upperBound } ?? 0
            try source.read((Array(missing[far...]) + Array(missing[..<far])).withRows) { summary, rows in
                try report(done)
                try makeRoom(for: rows, in: table)
                try insert(rows, as: summary)
                done += summary.byteCount
            }
        }
        try end()
    }

    private func begin(keepingRows: Bool) throws {
        try connection.begin()
        // Waits for the readers of the old content.
        try connection.execute("SET LOCAL lock_timeout = '30s'; LOCK TABLE transactions")
        let found = try LedgerSchema.emptyDerivedTables(connection)
        let hasEntries = try connection.query("SELECT applied_index > 0 FROM ledger").bool(0, 0)
        if hasEntries || found < LedgerSchema.piecesVersion, try !connection.isPartitioned() {
            try connection.execute("TRUNCATE transactions")
            try connection.partitionPayments(for: PaymentExtent())
        }
        _ = try LedgerSchema.raise(connection, from: found, to: header.schemaVersion)
        if found > header.schemaVersion { try LedgerSchema.lower(connection, from: found, to: header.schemaVersion) }
        for change in try TableChange.pending(connection) { try connection.execute(change.statement) }
        if !keepingRows {
            let tables = LedgerTable.all(inSchema: header.schemaVersion).map(\.rawValue).joined(separator: ", ")
            try connection.execute("TRUNCATE pieces, piece_touches, payment_days, \(tables)")
        }
        try connection.execute(
            """
            DELETE FROM background_steps; DELETE FROM payment_days;
            UPDATE ledger SET applied_index = 0, applied_term = 0, transactions = 0
            """)
        try connection.commit()
    }

    private func byIndexes<Value>(_ work: () throws -> Value) throws -> Value {
        try connection.begin()
        try connection.readByIndexes()
        let value = try work()
        try connection.commit()
        return value
    }

    private func insert(_ rows: [UInt8], as summary: PieceSummary) throws {
        let table = summary.piece.table
        let columns = table.columnList(inSchema: header.schemaVersion)
        let statement = "COPY \(table.rawValue) (\(columns)) FROM STDIN (FORMAT binary)"
        let taken = try rows.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) throws -> Int in
            var offset = 0
            return try connection.copyIn(
                statement,
                pieces: { () -> UnsafeRawBufferPointer? in
                    let next = UnsafeRawBufferPointer(rebasing: bytes[offset...].prefix(64 << 10))
                    offset += next.count
                    if !source.isPaced { pace.spend(next.count) }
                    return next.isEmpty ? nil : next
                })
        }
        guard taken == summary.rows else {
            throw PostgresError(
                .unexpectedResult, "the database took \(taken) of \(summary.rows) rows of \(summary.piece)")
        }
    }

    private func end() throws {
        try connection.begin()
        // The log from before the snapshot is given up next. This commit also flushes all earlier ones.
        try connection.execute(
            """
            SET LOCAL synchronous_commit = local;
            UPDATE piece_edition SET stamp = DEFAULT; DELETE FROM pieces; DELETE FROM piece_touches
            """)
        let horizon = PieceCatalog.Horizon(
            applied: header.appliedIndex, lastEntryMicroseconds: header.lastEntryMicroseconds)
        try connection.remember(pieces.filter { horizon.closes($0.piece) })
    }
}
