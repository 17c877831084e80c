import Postgres
package import Raft

/// What a restore or a recovery does to a database beside applying entries. All calls block.
package struct RestoredDatabase: Sendable {
    /// The database holds something that a restore would destroy.
    package struct InUse: Error, CustomStringConvertible {
        let content: String
        package var description: String { "the database is not empty: it holds \(content). Nothing was changed" }
    }

    package let connectionString: String
    package let owner: LedgerStoreIdentity

    package init(connectionString: String, owner: LedgerStoreIdentity) {
        self.connectionString = connectionString
        self.owner = owner
    }

    /// - Parameter orOwn: the owner's content may be replaced.
    package func checkIsFree(orOwn: Bool) throws {
        let connection = try connect()
        guard try connection.hasLedger() else { return }
        let row = try connection.query("SELECT cluster_id, node_id FROM ledger")
        guard row.rowCount == 1 else { throw InUse(content: "a table named ledger") }
        let found = LedgerStoreIdentity(clusterID: try row.text(0, 0), nodeID: NodeID(try row.bits(0, 1)))
        guard orOwn, found == owner else {
            throw InUse(content: "node \(found.nodeID.number) of cluster \(found.clusterID)")
        }
    }

    /// The last entry that the database has applied.
    package func lastEntry() throws -> (index: LogIndex, term: Term) {
        let connection = try connect()
        guard try connection.hasLedger() else { return (.zero, .zero) }
        let row = try connection.query("SELECT applied_index, applied_term FROM ledger")
        guard row.rowCount == 1 else { return (.zero, .zero) }
        return (try row.index(0, 0), Term(try row.bits(0, 1)))
    }

    /// The database must be at this entry.
    package func digest(at index: LogIndex) throws -> ContentDigest {
        let connection = try connect()
        try connection.beginSnapshot(at: index)
        return try ContentDigest(connection, at: index, reading: .everyRow, then: .discard)
    }

    /// Moves the applied index over entries that never existed. All content is durable when this returns.
    package func skip(from: LogIndex, to index: LogIndex) throws {
        let moved = try connect().query(
            "UPDATE ledger SET applied_index = $2 WHERE applied_index = $1",
            [.bits(from.rawValue), .bits(index.rawValue)])
        guard moved.affectedRows == 1 else { throw PostgresError(.unexpectedResult, "the database lost entry \(from)") }
    }

    /// Frees the space of the owner's content, unless somebody applies entries to it.
    package func empty() throws {
        try checkIsFree(orOwn: true)
        let connection = try connect()
        guard try connection.hasLedger() else { return }
        try connection.execute("SET lock_timeout = '2s'; SELECT pg_advisory_lock(\(ApplyLock.key))")
        let tables = LedgerTable.all(inSchema: try LedgerSchema.emptyDerivedTables(connection))
        try connection.execute("TRUNCATE \(tables.map(\.rawValue).joined(separator: ", "))")
    }

    /// Empties a database that an earlier restore has brought to the schema of pieces, and takes that schema back. Digests
    /// and some rows depend on the schema, so an older backup would look damaged in it.
    package func prepareForBackupWithoutPieces() throws {
        let connection = try connect()
        guard try connection.query("SELECT to_regclass('piece_edition') IS NOT NULL").bool(0, 0),
            try LedgerSchema.piecesVersion...LedgerSchema.latestVersion ~= LedgerSchema.foundVersion(connection)
        else { return }
        try empty()
        try connection.execute(PieceCatalog.removal)
    }

    private func connect() throws -> PostgresConnection {
        let configuration = PostgresConfiguration(
            connectionString: connectionString, applicationName: "redoubt restore",
            responseTimeoutMilliseconds: 60_000, waitsWhileServerWorks: true,
            sessionSettings: ["synchronous_commit": "local"])
        return try PostgresConnection(configuration)
    }
}
