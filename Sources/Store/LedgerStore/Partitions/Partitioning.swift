import Postgres

/// Turns the plain table `transactions` of schema 3 into a partitioned one.
extension PostgresConnection {
    /// An upgrade copies no more rows than this. A larger table stays plain until a snapshot replaces it.
    static let partitioningRowLimit = 50_000

    /// In the transaction that finishes the upgrade.
    func partitionPaymentsAtUpgrade() throws(PostgresError) {
        let rows = try query("SELECT id, occurred_at FROM transactions")
        var extent = PaymentExtent()
        for row in 0..<rows.rowCount {
            extent.add(try rows.uuid(row, 0), occurredAtMicroseconds: try rows.timestamp(row, 1))
        }
        // Readers queue behind the lock.
        try execute("SET LOCAL lock_timeout = '2s'")
        try partitionPayments(for: extent)
        try replaceDays(by: extent)
    }

    /// In a transaction. The table keeps its rows, indexes and grants. It stays plain if somebody holds a lock on it for
    /// too long, or has built something on it that would be lost, such as a view or a trigger.
    ///
    /// - Parameter extent: includes all rows of the table.
    func partitionPayments(for extent: PaymentExtent) throws(PostgresError) {
        guard try !isPartitioned() else { return }
        let old = try query(
            """
            SELECT EXISTS (
                SELECT FROM pg_depend WHERE refobjid = c.oid AND refclassid = 'pg_class'::regclass AND classid <> ALL (
                    '{pg_class, pg_type, pg_attrdef, pg_constraint}'::regclass[])
                    AND objid NOT IN (SELECT oid FROM pg_trigger WHERE tgfoid = to_regproc('note_touches'))
            ) OR EXISTS (
                SELECT FROM pg_publication_tables WHERE (schemaname, tablename) = (current_schema(), relname)
            ), concat(
                (SELECT string_agg(pg_get_indexdef(indexrelid) || ';', '') FROM pg_index
                    WHERE indrelid = c.oid AND indisvalid AND NOT indisprimary),
                (SELECT string_agg(format('GRANT %s ON transactions TO %s;', privilege_type,
                    CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END), '') FROM aclexplode(relacl)))
            FROM pg_class c WHERE oid = 'transactions'::regclass
            """)
        guard try !old.bool(0, 0) else { return }
        _ = try attempt { () throws(PostgresError) in
            try execute(
                """
                ALTER TABLE transactions RENAME TO plain_transactions;
                CREATE TABLE transactions (LIKE plain_transactions INCLUDING DEFAULTS INCLUDING STORAGE)
                    PARTITION BY RANGE (id)
                """)
            var partitions = try Partitions(self)
            try partitions.add(for: extent, self)
            try execute(
                """
                INSERT INTO transactions SELECT * FROM plain_transactions;
                DROP TABLE plain_transactions;
                ALTER TABLE transactions ADD CONSTRAINT transactions_pkey PRIMARY KEY (id);
                \(try old.text(0, 1))
                """)
            if try hasPieces() { try execute(PieceCatalog.triggers(on: .transactions)) }
            // PostgreSQL can't build an index of a partitioned table concurrently, so these can't wait for their steps.
            for case .index(let name, let definition, let replaced?) in [UserIndex.step, LedgerHistory.indexStep] {
                try execute("CREATE INDEX IF NOT EXISTS \(name) ON \(definition); DROP INDEX IF EXISTS \(replaced)")
            }
        }
    }

    /// In a transaction, which goes on without what `body` did if that fails. Returns whether it succeeded.
    func attempt(_ body: () throws(PostgresError) -> Void) throws(PostgresError) -> Bool {
        try execute("SAVEPOINT attempt")
        do {
            try body()
        } catch {
            if error.isConnectionLost { throw error }
            try execute("ROLLBACK TO attempt; RELEASE attempt")
            return false
        }
        try execute("RELEASE attempt")
        return true
    }

    /// - Parameter extent: that of all payments.
    func replaceDays(by extent: PaymentExtent) throws(PostgresError) {
        try execute("DELETE FROM payment_days")
        var partitions = try Partitions(self)
        try partitions.noteDays(of: extent, self)
    }
}
