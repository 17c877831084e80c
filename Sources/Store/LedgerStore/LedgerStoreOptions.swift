package import Basics
package import Ledger
import Postgres
public import Raft
public import RaftLog

/// Whose content a database holds: one node of one cluster.
///
/// Of the node its number alone: a database outlives the lives of its node, and a snapshot makes it fit again.
public struct LedgerStoreIdentity: Equatable, Sendable {
    public let clusterID: String
    /// Of life zero, whatever life was given.
    public let nodeID: NodeID

    public init(clusterID: String, nodeID: NodeID) {
        self.clusterID = clusterID
        self.nodeID = NodeID(number: nodeID.number)
    }
}

/// How the store works with its database.
public struct LedgerStoreOptions: Sendable {
    /// Any libpq connection string or URI.
    public var connectionString: String
    /// Connections for queries and look-ups.
    public var readConnections = 3
    /// Queries and look-ups that may wait for a connection.
    public var readQueueLimit = 1_024
    /// Cases are made of so many alerts, the newest. It must be the same on all nodes.
    public var alertsInCases = 200_000
    /// The server cancels a query or look-up that takes longer.
    public var readTimeoutMilliseconds = 10_000
    /// For an expired partition with more rows, digests and snapshots under way are given up.
    public var rowsDeletedBesideReaders = 100_000
    /// One database transaction takes no further entry once it has so many rows…
    public var transactionRowLimit = 20_000
    /// …or so many payload bytes.
    public var transactionByteLimit = 16 << 20
    /// The least time between two transactions, unless a reader waits. Entries for which nobody waits gather up to 16 times
    /// as long.
    public var gatherMilliseconds = 50
    /// Between attempts to reach the database; doubled up to the maximum, with jitter.
    public var reconnectMinMilliseconds = 50
    public var reconnectMaxMilliseconds = 2_000
    /// A server that takes longer for one answer, and is not at work on it, is given up and connected to again.
    public var applyTimeoutMilliseconds = 60_000
    /// Between looks at what the server has flushed, while that is behind.
    public var flushPollMilliseconds = 250
    /// Installed before anything is applied and before the store is ready: an installation that an end of the process
    /// may have interrupted, done again. A file that can't be installed is fatal.
    public var firstSnapshotPath: String?
    /// The cluster whose snapshots are installed, if it is another one: for a restore.
    public var snapshotClusterID: String?
    /// An export waits so long for locked tables. After that it takes as long as the data needs.
    public var exportLockTimeoutMilliseconds = 600_000
    /// Callers that may wait at the same time for an index to be applied, or for a digest.
    public var waiterLimit = 10_000

    /// Of the snapshots that are written and installed.
    package var pace = Pace.unlimited
    package var backgroundShare = BackgroundShare.unlimited
    /// The timeline of the node's state at the start.
    package var timeline: (value: Timeline?, at: LogIndex) = (nil, .zero)

    /// The store sets it, for all of its parts.
    var onFault: @Sendable (StoreFault) -> Void = { _ in }
    var onDamage: @Sendable (PostgresError) -> Void { { [onFault] in onFault(.badPage($0.message)) } }

    public init(connectionString: String) { self.connectionString = connectionString }
}

/// Gives committed entries from `from` through `through`, in order and without gaps: at least one, and not many more
/// bytes than `maxBytes`. Called on the apply thread; what it throws is fatal to the store.
public typealias LedgerSource =
    @Sendable (_ from: LogIndex, _ through: LogIndex, _ maxBytes: Int) throws -> [LogEntry]

/// What the store reports to its owner, on the apply thread, which must not be blocked.
public struct LedgerStoreEvents: Sendable {
    public var onApplied: @Sendable (LogIndex) -> Void
    /// Final: nothing is applied any more.
    public var onFatal: @Sendable (LedgerStoreError) -> Void
    /// Says why a database with this last entry does not fit the log, or returns nil. The store leaves such a database
    /// alone, and looks again as if it were away.
    package var misfit: @Sendable (LogIndex) -> String? = { _ in nil }

    public init(
        onApplied: @escaping @Sendable (LogIndex) -> Void = { _ in },
        onFatal: @escaping @Sendable (LedgerStoreError) -> Void = { _ in }
    ) {
        self.onApplied = onApplied
        self.onFatal = onFatal
    }
}

/// Why the store refuses, or can't go on.
public enum LedgerStoreError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The database holds the content of another node or another cluster. Fatal.
    case foreignDatabase(expected: LedgerStoreIdentity, found: LedgerStoreIdentity)
    /// The schema was made by a newer version of this program. Fatal.
    case newerSchema(found: Int, known: Int)
    /// The server is older than what is supported. Fatal.
    case unsupportedServer(version: Int, minimum: Int)
    /// The database, or the way to it, can't serve a node. Fatal.
    case unsuitableDatabase(reason: String)
    /// An entry can't be applied. Fatal: it is never skipped.
    case applyFailed(index: LogIndex, reason: String)
    /// The log does not give an entry that is committed. Fatal.
    case logUnreadable(from: LogIndex, reason: String)
    /// The snapshot that must be installed before anything is applied can't be. Fatal.
    case snapshotNotInstalled(reason: String)
    /// `waitUntilApplied` came to its deadline.
    case notAppliedInTime(index: LogIndex, applied: LogIndex)
    case digestNotReadyInTime(index: LogIndex)
    /// No digest was made for the index, or it has been made too long ago.
    case noDigest(index: LogIndex, reason: String)
    case tooManyWaiters(limit: Int)
    /// The cluster has yet to finish the upgrade that brings what payments share.
    case linksMissing
    /// The answer may need payments that a migration has yet to go through.
    case linksIncomplete(BackgroundProgress)
    /// As the two before, for what alerts are searched by.
    case alertSearchMissing
    case alertSearchIncomplete(BackgroundProgress)
    case invalidCursor(reason: String)
    case invalidLimit(Int, allowed: ClosedRange<Int>)
    case closed

    public var description: String {
        switch self {
        case .foreignDatabase(let expected, let found):
            "the database belongs to node \(found.nodeID) of cluster \(found.clusterID), "
                + "not to node \(expected.nodeID) of cluster \(expected.clusterID). Nothing was changed. "
                + "Check the setting postgres"
        case .newerSchema(let found, let known):
            "the database has schema version \(found), this program knows versions up to \(known)"
        case .unsupportedServer(let version, let minimum):
            "PostgreSQL \(version / 10_000).\(version % 10_000) is not supported, \(minimum / 10_000) or later is"
        case .unsuitableDatabase(let reason): "this PostgreSQL can't be used: \(reason)"
        case .applyFailed(let index, let reason): "entry \(index) can't be applied: \(reason)"
        case .logUnreadable(let from, let reason): "the log can't be read from entry \(from): \(reason)"
        case .snapshotNotInstalled(let reason): "the snapshot to begin with was not installed: \(reason)"
        case .notAppliedInTime(let index, let applied):
            "entry \(index) was not applied in time: the database is at \(applied)"
        case .digestNotReadyInTime(let index): "the digest at entry \(index) was not ready in time"
        case .noDigest(let index, let reason): "there is no digest at entry \(index): \(reason)"
        case .tooManyWaiters(let limit): "\(limit) callers are waiting for the database, which is the limit"
        case .linksMissing:
            "payments can be found by merchant, device or address once the cluster's upgrade is finished"
        case .linksIncomplete(let progress):
            "the answer needs older payments than can be found by merchant, device or address yet: \(progress)"
        case .alertSearchMissing:
            "alerts can be found by rule, merchant, amount and currency once the cluster's upgrade is finished"
        case .alertSearchIncomplete(let progress):
            "alerts can't be found by rule, merchant, amount and currency yet: \(progress)"
        case .invalidCursor(let reason): "the cursor is not valid: \(reason)"
        case .invalidLimit(let limit, let allowed):
            "limit is \(limit), it must be \(allowed.lowerBound) to \(allowed.upperBound)"
        case .closed: "the ledger store has been closed"
        }
    }
}
