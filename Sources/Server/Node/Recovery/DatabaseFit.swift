import Basics
import LedgerStore
import Logging
import Postgres
import Raft
import RaftLog
import StateTransfer

/// Compares a node's PostgreSQL with its data directory. A wrong setting or a disk that is not mounted can make either of
/// them empty or old.
///
/// Such a mistake looks exactly like a loss, so the node gives up nothing by itself:
///
/// | Found | The node |
/// |---|---|
/// | The data directory is empty, and the database is not | Founds no cluster. It joins the others, if there are any |
/// | The database ends before the log begins | Leaves it alone, goes on voting, and asks the leader for a new life |
/// | The database is ahead of the log | Withdraws, because it has forgotten entries, and asks for a new life |
///
/// The leader agrees only while a majority of the other voters is well. A node that has no other voter stops.
struct DatabaseFit: Sendable {
    static let nextStep = "Check the settings postgres and data_directory, and that the disks of both are mounted."
    private static let pollInterval = Duration.milliseconds(20)
    private static let retryInterval = Duration.milliseconds(100)
    private static let reportInterval = Duration.seconds(10)

    let configuration: NodeConfiguration
    let end: ProcessEnd
    let serviceManager: ServiceManager?

    /// Whether this node may found a cluster with an empty data directory. Waits for PostgreSQL as long as it takes.
    func mayFound() async throws -> Bool {
        guard !configuration.joins else { return false }
        guard let stored = try await readDatabase(), stored.hasEntries else { return true }
        let fault = NodeFault.emptyDataDirectory(path: end.directory.path, applied: stored.applied)
        guard configuration.founding.members.count > 1 else { throw fault }
        end.logger.warning("this node founds no cluster, and waits for one that runs", metadata: ["reason": "\(fault)"])
        return false
    }

    private func readDatabase() async throws -> StoredLedger? {
        var report = WaitReport(self)
        while true {
            do {
                return try await onOwnThread("database fit") {
                    try StoredLedger.read(at: configuration.postgres, for: configuration.ownDatabase.owner)
                }
            } catch let error as PostgresError {
                report.send("\(error)")
                try await Task.sleep(for: Self.retryInterval)
            }
        }
    }

    /// To be called before the replica starts. The only voter would lead at once, and change its log. So it waits until its
    /// database fits, and throws if that does not.
    func awaitIfOnlyVoter(_ store: LedgerStore) async throws {
        guard end.directory.isOnlyVoter(configuration) else { return }
        var report = WaitReport(self)
        while true {
            let progress = store.progress
            if progress.hasFitted { return }
            if let misfit = progress.misfit { throw NodeFault.noOtherCopy(reason: misfit) }
            if case .connecting(_, let reason?) = progress.state { report.send(reason) }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// - Parameter keepsVoting: whether a node whose database ends too early can ask the leader while its replica runs.
    func storeEvents(_ log: RaftLog, _ installation: SnapshotInstallation, keepsVoting: Bool) -> LedgerStoreEvents {
        @Sendable func withdrawIfAhead(_ applied: LogIndex) {
            guard applied > log.lastIndex, !installation.isDatabaseAhead else { return }
            end.withdraw(
                because: "the data directory \(end.directory.path) is older than the database: its log ends at entry "
                    + "\(log.lastIndex), and PostgreSQL has entry \(applied)")
        }
        var events = LedgerStoreEvents()
        events.onApplied = { applied in
            withdrawIfAhead(applied)
            installation.finishResumed()
        }
        events.onFatal = { error in
            if case .logUnreadable(let from, _) = error, let gap = Self.gap(after: from.previous, in: log) {
                end.withdraw(because: gap)
            }
            end.fail(error)
        }
        events.misfit = { applied in
            withdrawIfAhead(applied)
            let gap = Self.gap(after: applied, in: log)
            if let gap, !keepsVoting { end.withdraw(because: gap) }
            return gap
        }
        return events
    }

    /// Nil if the log has the entry that a database with this last entry needs next.
    private static func gap(after applied: LogIndex, in log: RaftLog) -> String? {
        guard applied.next < log.firstIndex else { return nil }
        let content = applied == .zero ? "is empty" : "is an older copy: it ends at entry \(applied)"
        return "the database \(content), and the log begins only at entry \(log.firstIndex)"
    }

    /// Says now and then why the start waits.
    private struct WaitReport {
        private let fit: DatabaseFit
        /// A PostgreSQL that starts together with its node needs no warning.
        private var next = ContinuousClock.now + .seconds(2)

        init(_ fit: DatabaseFit) { self.fit = fit }

        mutating func send(_ reason: String) {
            guard next <= .now else { return }
            next = .now + DatabaseFit.reportInterval
            let words = "this node waits for its PostgreSQL, to see that it belongs to the data directory"
            fit.end.logger.warning("\(words)", metadata: ["error": "\(reason)"])
            fit.serviceManager?.report("\(words): \(reason)", hasStarted: false)
        }
    }
}
