import Postgres

/// Moves the rows that can be read into new files.
///
/// No statement changes or deletes a row on a bad page, and only a superuser may zero the page. So each table or
/// partition is copied page by page without the bad ones, truncated, and filled again. That also makes new indexes, and
/// keeps grants and views. It covers all tables, because a disk that has spoiled one page may have spoiled others that
/// nothing has read yet. One partition at a time takes room twice.
struct Salvage {
    private static let pagesPerStatement = 4_096

    let connection: PostgresConnection
    /// Otherwise a bad page with rows is an error, and its table stays as it is.
    let mayLoseRows: Bool

    /// After an error the connection must be closed.
    func run() throws(PostgresError) {
        try connection.execute(
            """
            BEGIN; SET LOCAL lock_timeout = '30s';
            TRUNCATE pieces, piece_touches, piece_edition; INSERT INTO piece_edition DEFAULT VALUES; COMMIT
            """)
        for table in try Self.tables(connection) { try rewrite(table) }
    }

    /// Ends the bad pages of indexes, which no comparison reads, and throws at one of a table.
    static func rebuildIndexes(_ connection: PostgresConnection) throws(PostgresError) {
        for table in try tables(connection) + ["pieces", "piece_touches", "piece_edition"] {
            try connection.execute("BEGIN; SET LOCAL lock_timeout = '30s'; REINDEX TABLE \(table); COMMIT")
        }
    }

    private static func tables(_ connection: PostgresConnection) throws(PostgresError) -> [String] {
        let payments = try Partitions(connection).all?.map(\.name) ?? [LedgerTable.transactions.rawValue]
        let others = LedgerTable.allCases.filter { $0 != .transactions }.map(\.rawValue)
        return payments + others + ["payment_days", "background_steps"]
    }

    private func rewrite(_ table: String) throws(PostgresError) {
        try connection.begin()
        try connection.execute(
            """
            SET LOCAL lock_timeout = '30s'; SET LOCAL enable_seqscan = off; SET LOCAL enable_tidscan = on;
            LOCK TABLE \(table); CREATE TEMPORARY TABLE salvaged (LIKE \(table) INCLUDING STORAGE) ON COMMIT DROP
            """)
        let size = try connection.query(
            "SELECT pg_relation_size($1::text::regclass) / current_setting('block_size')::int8", [.text(table)])
        let pages = Int(try size.int8(0, 0))
        for first in stride(from: 0, to: pages, by: Self.pagesPerStatement) {
            try copy(pages: first..<min(pages, first + Self.pagesPerStatement), of: table)
        }
        try connection.execute("TRUNCATE \(table); INSERT INTO \(table) SELECT * FROM salvaged")
        try connection.commit()
    }

    /// Halves the range until the bad pages stand alone.
    private func copy(pages: Range<Int>, of table: String) throws(PostgresError) {
        do {
            try connection.execute(
                """
                SAVEPOINT pages; INSERT INTO salvaged SELECT * FROM \(table)
                WHERE ctid >= '(\(pages.lowerBound),0)' AND ctid < '(\(pages.upperBound),0)'; RELEASE pages
                """)
        } catch {
            guard mayLoseRows, error.mayBeDamage else { throw error }
            try connection.execute("ROLLBACK TO pages; RELEASE pages")
            guard pages.count > 1 else { return }
            let middle = pages.lowerBound + pages.count / 2
            try copy(pages: pages.lowerBound..<middle, of: table)
            try copy(pages: middle..<pages.upperBound, of: table)
        }
    }
}
