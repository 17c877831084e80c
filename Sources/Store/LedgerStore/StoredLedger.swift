import Postgres
package import Raft

/// Whose entries a database holds, and how many. Reading it takes no lock and changes nothing.
package struct StoredLedger: Sendable {
    package let owner: LedgerStoreIdentity
    package let applied: LogIndex
    /// The tables hold a part of a snapshot.
    let isPartial: Bool
    let timeline: StoredTimeline?

    package var hasEntries: Bool { applied > .zero || isPartial }

    /// Nil if no node has used the database. Blocks. A `PostgresError` is a reason to try again later.
    package static func read(at connectionString: String, for node: LedgerStoreIdentity) throws -> StoredLedger? {
        let configuration = PostgresConfiguration(
            connectionString: connectionString, applicationName: "redoubt start \(node.nodeID)",
            responseTimeoutMilliseconds: 10_000)
        let stored = try read(.toNodesDatabase(configuration, interrupter: PostgresInterrupter()))
        try stored?.checkOwner(is: node)
        return stored
    }

    static func read(_ connection: PostgresConnection) throws(PostgresError) -> StoredLedger? {
        // A standby may lack entries that its primary has.
        if try connection.query("SELECT pg_is_in_recovery()").bool(0, 0) {
            throw PostgresError(.connectFailed, "the server is a standby or still recovering")
        }
        guard try connection.hasLedger() else { return nil }
        let row = try connection.query(
            "SELECT cluster_id, node_id, applied_index, to_regclass('timeline') IS NOT NULL FROM ledger")
        guard row.rowCount > 0 else { return nil }
        let applied = try row.index(0, 2)
        var isPartial = false
        if applied == .zero { isPartial = try LedgerSchema.foundVersion(connection) >= LedgerSchema.piecesVersion }
        return StoredLedger(
            owner: LedgerStoreIdentity(clusterID: try row.text(0, 0), nodeID: NodeID(try row.bits(0, 1))),
            applied: applied,
            isPartial: isPartial,
            timeline: try row.bool(0, 3) ? StoredTimeline.read(connection) : nil)
    }

    func checkOwner(is node: LedgerStoreIdentity) throws(LedgerStoreError) {
        guard owner == node else { throw .foreignDatabase(expected: node, found: owner) }
    }
}

extension PostgresConnection {
    /// Throws `LedgerStoreError` if connecting again is no cure.
    static func toNodesDatabase(
        _ configuration: PostgresConfiguration, interrupter: PostgresInterrupter
    ) throws -> PostgresConnection {
        do throws(PostgresError) {
            return try PostgresConnection(configuration, interrupter: interrupter)
        } catch {
            guard error.kind == .invalidConfiguration else { throw error }
            throw LedgerStoreError.unsuitableDatabase(reason: error.message)
        }
    }
}
