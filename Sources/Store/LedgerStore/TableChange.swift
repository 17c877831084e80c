import Postgres

/// A change of a table that holds rows, which an upgrade needs.
///
/// It needs a lock that a reader or a `VACUUM` may hold for hours, and all other sessions queue behind a statement that
/// waits for it. So the applier only tries it, again and again, and applies entries meanwhile. The catalog of pieces
/// remembers nothing until all changes are made.
struct TableChange {
    let table: LedgerTable
    let statement: String

    /// The changes that the database lacks.
    static func pending(_ connection: PostgresConnection) throws(PostgresError) -> [TableChange] {
        var changes: [TableChange] = []
        let verdict = try connection.query(
            "SELECT attnotnull FROM pg_attribute WHERE attrelid = 'labels'::regclass AND attname = 'verdict'")
        // A row without a verdict takes a label back.
        if try verdict.bool(0, 0) {
            changes.append(TableChange(table: .labels, statement: "ALTER TABLE labels ALTER verdict DROP NOT NULL"))
        }
        if let change = try ofReferences(connection) { changes.append(change) }
        guard try connection.hasPieces() else { return changes }
        let rows = try connection.query(
            "SELECT tgrelid::regclass::text FROM pg_trigger WHERE tgname = 'pieces_updated'")
        let watched = try rows.mapRows { row throws(PostgresError) in try rows.text(row, 0) }
        for table in LedgerTable.all(inSchema: LedgerSchema.piecesVersion) where !watched.contains(table.rawValue) {
            let triggers = PieceCatalog.triggers(on: table)
            if !triggers.isEmpty { changes.append(TableChange(table: table, statement: triggers)) }
        }
        return changes
    }

    /// Drops the index by the references' keys. It comes back if a restore has taken the schema back.
    private static func ofReferences(_ connection: PostgresConnection) throws(PostgresError) -> TableChange? {
        let needsIndex = try LedgerSchema.foundVersion(connection) < LedgerSchema.unindexedReferencesVersion
        let hasIndex = try connection.query("SELECT to_regclass('payment_references_pkey') IS NOT NULL").bool(0, 0)
        guard needsIndex != hasIndex else { return nil }
        // Without an identity, PostgreSQL refuses to delete from a table that a publication has.
        let action =
            needsIndex ? "ADD PRIMARY KEY (key)" : "DROP CONSTRAINT payment_references_pkey, REPLICA IDENTITY FULL"
        return TableChange(table: .references, statement: "ALTER TABLE payment_references \(action)")
    }

    /// Makes the changes whose tables are free. To be called between transactions. Returns what the first of the others
    /// waits for, in words.
    static func attemptPending(_ connection: PostgresConnection) throws(PostgresError) -> String? {
        var wait: String?
        for change in try pending(connection) {
            do throws(PostgresError) {
                try connection.transaction { () throws(PostgresError) in
                    try connection.execute("SET LOCAL lock_timeout = '50ms'; \(change.statement)")
                }
            } catch {
                guard error.sqlState == .lockNotAvailable else { throw error }
                if wait == nil { wait = try change.describeWait(connection) }
            }
        }
        return wait
    }

    private func describeWait(_ connection: PostgresConnection) throws(PostgresError) -> String {
        let holders = try connection.query(
            """
            SELECT coalesce(string_agg(DISTINCT concat_ws(' ', 'process', pid, nullif(application_name, '')), ', '),
                'another session')
            FROM pg_locks JOIN pg_stat_activity USING (pid)
            WHERE granted AND datname = current_database() AND relation = $1::text::regclass
            """, [.text(table.rawValue)])
        return
            "the upgrade waits for PostgreSQL's lock on the table \(table.rawValue), held by \(try holders.text(0, 0))"
    }
}
