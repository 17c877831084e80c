import Postgres

/// The advisory lock that lets only one session apply entries to a database.
///
/// After a power cut the dead node's session still holds it. PostgreSQL ends such a session through TCP keepalives, but a
/// session pooler in between keeps it for hours. So a living applier sends a statement every few seconds, and the next one
/// ends a holder that has been silent for much longer.
enum ApplyLock {
    /// "Redoubt" in ASCII.
    static let key: Int64 = 0x52_6564_6F75_6274
    /// An idle holder sends a statement this often.
    static let heartbeat = Duration.seconds(3)
    /// The same time after which keepalives end a direct connection.
    private static let deadSeconds = 11

    /// Throws if another session holds the lock. If that is dead, it is ended, and the next attempt succeeds.
    static func acquire(_ connection: PostgresConnection) throws(PostgresError) {
        if try connection.query("SELECT pg_try_advisory_lock($1)", [.int8(key)]).bool(0, 0) { return }
        let holder = try connection.query(
            """
            SELECT pid, coalesce(application_name LIKE 'redoubt apply %' AND \(isDead), false)
            FROM pg_locks JOIN pg_stat_activity USING (pid)
            WHERE locktype = 'advisory' AND granted AND datname = current_database()
                AND (classid::int8 << 32 | objid::int8) = $1
            """, [.int8(key)])
        guard holder.rowCount > 0 else {
            throw PostgresError(.connectFailed, "another session applied to this database")
        }
        let process = try holder.int4(0, 0)
        guard try holder.bool(0, 1) else {
            throw PostgresError(
                .connectFailed,
                "another session applies to this database: process \(process) of PostgreSQL. If no other node uses this "
                    + "database, end it with SELECT pg_terminate_backend(\(process))")
        }
        // The dead node's open transactions would hold up vacuum and changes of tables.
        try connection.query(
            """
            SELECT pg_terminate_backend(pid) FROM pg_stat_activity
            WHERE application_name LIKE 'redoubt %' AND \(isDead) AND (pid = $1 OR xact_start IS NOT NULL)
            """, [.int4(process)])
        throw PostgresError(.connectFailed, "process \(process) of PostgreSQL had lost its node, and is being ended")
    }

    /// A condition on `pg_stat_activity`.
    private static let isDead = """
        datname = current_database() AND usename = current_user AND wait_event = 'ClientRead'
        AND state_change < now() - interval '\(deadSeconds) s'
        """
}
