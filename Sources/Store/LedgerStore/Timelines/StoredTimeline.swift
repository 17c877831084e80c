import Basics
package import Ledger
import Postgres
package import Raft

/// The `Timeline` whose entries a database holds, in its table `timeline`.
///
/// A node that has lost its data directory keeps its database. If the cluster was founded again meanwhile, that database
/// may be the last copy of the old payments: it must neither pass for the new cluster's nor be overwritten. So the applier
/// leaves a database with a timeline alone until the node's state shows that the two are related.
struct StoredTimeline: Equatable {
    /// What the node's state says.
    struct Followed: Sendable {
        var timeline: Timeline?
        var index = LogIndex.zero
    }

    /// The table is no part of digests or snapshots.
    static let schema = """
        CREATE TABLE IF NOT EXISTS timeline (
            only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
            id text NOT NULL, root text NOT NULL, known_at bigint NOT NULL)
        """

    let id: String
    let root: String
    /// A related state has a timeline at this entry.
    let knownAt: LogIndex

    /// Nil if the database has none yet.
    static func read(_ connection: PostgresConnection) throws(PostgresError) -> StoredTimeline? {
        let row = try connection.query("SELECT id, root, known_at FROM timeline")
        guard row.rowCount == 1 else { return nil }
        return StoredTimeline(id: try row.text(0, 0), root: try row.text(0, 1), knownAt: try row.index(0, 2))
    }

    /// False while the state has too few entries to show it. Throws if the state has another timeline.
    @discardableResult
    func isRelated(to state: Followed) throws(LedgerStoreError) -> Bool {
        if root == state.timeline?.root.description { return true }
        if state.timeline == nil, state.index < knownAt { return false }
        throw .unsuitableDatabase(
            reason:
                "it holds timeline \(id), and the data directory has another: one of the two is of an earlier cluster with "
                + "the same id. Nothing was changed. Check the settings postgres and data_directory. If the database is "
                + "the earlier one, keep it, and create another for this node")
    }
}

extension ApplySession {
    /// Stores the state's timeline, and returns whether entries may be applied. Throws if the database has an unrelated one.
    mutating func follow(_ state: StoredTimeline.Followed) throws -> Bool {
        guard try timeline?.isRelated(to: state) ?? true else { return false }
        guard let own = state.timeline, timeline?.id != own.id.description else { return true }
        try connection.query(
            "INSERT INTO timeline VALUES (true, $1, $2, $3) ON CONFLICT (only_row) DO UPDATE SET id = $1",
            [.text("\(own.id)"), .text("\(own.root)"), .bits(state.index.rawValue)])
        timeline = try StoredTimeline.read(connection)
        return true
    }
}

extension LedgerStore {
    /// The node's state has this timeline at this entry. Cheap, from any thread.
    package func follow(_ timeline: Timeline?, at index: LogIndex) {
        signal.withLock { signal in
            if index >= signal.followed.index { signal.followed = .init(timeline: timeline, index: index) }
        }
    }
}
