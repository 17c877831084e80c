import Basics
import Logging
import Postgres

/// The pieces of all tables at one entry. It reads only the rows that `PieceCatalog` does not vouch for.
struct PieceSurvey {
    /// By table and key. They cover all keys.
    private(set) var pieces: [PieceSummary] = []
    private let edition: UInt128
    /// The stamps of the touches that it has seen.
    private let touches: [UInt128]
    private var outdated: [PieceSummary] = []
    private var added: [PieceSummary] = []

    /// In a transaction that sees one moment.
    init(_ connection: PostgresConnection, readsAll: Bool = false, pace: Pace) throws(PostgresError) {
        try connection.readByIndexes()
        let row = try connection.query("SELECT stamp, applied_index, last_entry_at FROM piece_edition, ledger")
        guard row.rowCount == 1 else { throw PostgresError(.unexpectedResult, "the table piece_edition is empty") }
        let horizon = PieceCatalog.Horizon(applied: try row.index(0, 1), lastEntryMicroseconds: try row.timestamp(0, 2))
        edition = try row.uuid(0, 0)
        let stamps = try connection.query("SELECT stamp FROM piece_touches")
        touches = try stamps.mapRows { row throws(PostgresError) in try stamps.uuid(row, 0) }
        // Without all triggers, a piece could change unnoticed.
        let isWatched = try TableChange.pending(connection).isEmpty
        for table in LedgerTable.all(inSchema: try LedgerSchema.foundVersion(connection)) {
            let (remembered, untouched) = try connection.rememberedPieces(of: table)
            let found = try Self.cut(table, knowing: readsAll || !isWatched ? [] : untouched, connection, pace)
            let closed = Set(found.filter { isWatched && horizon.closes($0.piece) })
            pieces += found
            outdated += remembered.filter { !closed.contains($0) }
            added += closed.subtracting(remembered)
        }
    }

    private static func cut(
        _ table: LedgerTable, knowing known: [PieceSummary], _ connection: PostgresConnection, _ pace: Pace
    ) throws(PostgresError) -> [PieceSummary] {
        var cutter = PieceCutter(table)
        var unread: UInt128 = 0
        for summary in known where summary.piece.keys.lowerBound >= unread {
            let first = summary.piece.keys.lowerBound
            if unread < first {
                try connection.copyRows(of: Piece(table: table, keys: unread...first - 1), pace: pace) {
                    cutter.take($0)
                }
                unread = first
            }
            // Otherwise a border before it has moved, and its rows are cut again.
            guard cutter.first == first else { continue }
            cutter.adopt(summary)
            unread = cutter.first
        }
        try connection.copyRows(of: Piece(table: table, keys: unread...UInt128.max), pace: pace) { cutter.take($0) }
        return cutter.finish()
    }

    /// Brings the catalog up to date over a second connection, unless another survey was faster. Touches since the
    /// survey's moment stay. A failure costs only the next survey's time.
    func save(seenBy reader: PostgresConnection, logger: Logger) {
        guard !added.isEmpty || !outdated.isEmpty || !touches.isEmpty else { return }
        do throws(PostgresError) {
            let writer = try reader.sibling()
            // A server that has crashed in between may have lost entries that the survey has seen.
            try reader.execute("SELECT")
            try writer.execute("BEGIN READ WRITE; SET LOCAL synchronous_commit = off; SET LOCAL lock_timeout = '2s'")
            let claim = try writer.query("UPDATE piece_edition SET stamp = DEFAULT WHERE stamp = $1", [.uuid(edition)])
            guard claim.affectedRows == 1 else { return }
            try writer.forget(outdated)
            try writer.remember(added)
            // Last and without waiting, because the applier writes these rows too.
            try writer.query(
                """
                DELETE FROM piece_touches WHERE ctid = ANY(ARRAY(
                    SELECT ctid FROM piece_touches WHERE stamp = ANY($1) FOR UPDATE SKIP LOCKED))
                """, [.uuidArray(touches)])
            try writer.commit()
        } catch {
            logger.warning("the digests of pieces are not kept", metadata: ["error": "\(error)"])
        }
    }
}

extension LedgerStore {
    /// The pieces as they are now. It takes turns with snapshots.
    package func pieces() async throws -> [PieceSummary] { try await exporter.pieces() }

    /// The untouched ones among the next remembered pieces, and where those go on. Reads no row of the table.
    package func rememberedPieces(
        of table: LedgerTable, from first: UInt128
    ) async throws -> (pieces: [PieceSummary], next: UInt128?) {
        try await scrubPool.run { connection in
            try connection.begin(.readOnlySnapshot)
            let (all, untouched) = try connection.rememberedPieces(of: table, from: first, limit: 1_000)
            try connection.rollBack()
            return (pieces: untouched, next: all.last?.piece.next)
        }
    }

    /// Nil if the database has other rows there.
    package func heldRows(of summary: PieceSummary) async throws -> [UInt8]? {
        try await scrubPool.run { [pace] connection in try connection.heldRows(of: summary, pace: pace) }
    }
}
