package import Backup
import Basics
import Foundation
import Identity
import Ledger
import LedgerStore
import Raft
import RaftLog
import Replica
import Security

/// Makes the first node of a new cluster from a backup: its database, and a data directory in which it is the only voter.
///
/// From the first change to the last a file marks the directory as unfinished. A node refuses to start from it, and another
/// restore goes on with the pieces that are there.
package enum NodeRestore {
    /// Blocks.
    package static func run(
        _ configuration: NodeConfiguration, from archive: Archive, to goal: RestoreGoal, progress: (String) -> Void
    ) throws -> RestoreReport {
        // Nodes of the old cluster may still run, or come back. They must not take this one for a member.
        guard try !Archive.exists(of: configuration.clusterID, in: archive.target) else {
            throw BackupError(
                "a restore makes a new cluster, and \(archive.target) has backups of \(configuration.clusterID): "
                    + "choose another cluster_id, with certificates that name it")
        }
        let keys = try KeyRing.load(path: configuration.sealingKeyPath)
        let directory = try DataDirectory(configuration.dataDirectory)
        let lock = try directory.lock()
        defer { close(lock) }
        let database = configuration.ownDatabase
        try checkAreFree(directory, database)

        progress("Reading the backup of cluster \(archive.clusterID)")
        let snapshotPath = directory.snapshots + "/ledger-restored.snapshot"
        defer { try? FileSystem.remove(snapshotPath) }
        defer { RestoredState.removeLeftovers(ofSnapshot: snapshotPath) }
        let plan = try RestorePlan(
            archive, to: goal, snapshotPath: snapshotPath, cacheBytes: configuration.stateStorage.cacheBytes,
            progress: progress
        ) { full in
            try full.check(keys)
        }

        // The download may have taken hours, and a node may have started here meanwhile.
        try checkAreFree(directory, database)
        try directory.beginRestore()
        var (report, state, term) = try Restore.run(plan, into: database, keys: keys, progress: progress)
        let last = state.applied
        state.beginNewCluster(after: last.baseOfNewTimeline)
        try database.skip(from: last, to: state.applied)
        try write(&state, term: term, configuration, to: directory)
        PieceFolder(ofSnapshot: snapshotPath).remove()
        try directory.endRestore()
        return report
    }

    private static func checkAreFree(_ directory: DataDirectory, _ database: RestoredDatabase) throws {
        guard directory.isBeingRestored || !directory.hasLog && !FileSystem.exists(directory.identity) else {
            throw BackupError("\(directory.path) is not empty: it holds a node. Nothing was changed")
        }
        try database.checkIsFree(orOwn: directory.isBeingRestored)
    }

    private static func write(
        _ state: inout LedgerState, term: Term, _ configuration: NodeConfiguration, to directory: DataDirectory
    ) throws {
        let (node, clusterID, index) = (configuration.nodeID, configuration.clusterID, state.applied)
        let membership = Membership(voters: [node], contacts: [node: configuration.ownContact.encode()])
        try LedgerCheckpoint(
            savingRecordsOf: &state, in: directory.checkpoints, clusterID: clusterID, term: term, membership: membership
        )
        .write(in: directory.checkpoints)

        var options = RaftLogOptions(
            directory: directory.log, identity: LogIdentity(clusterID: clusterID, nodeID: node))
        options.firstVersion = state.clusterVersion
        let failure = Monitor<RaftLogError?>(nil)
        let (log, _) = try RaftLog.open(
            options, onDurable: { _ in }, onFailure: { error in failure.withLock { $0 = error } })
        log.reset(ticket: PersistTicket(1), hardState: HardState(term: term), baseIndex: index, baseTerm: term)
        log.close()
        if let failure = failure.withLock({ $0 }) { throw failure }

        try directory.setMembers(membership, index: index)
        let record = BootRecord(node: node, boot: 0, nonce: 0, witnesses: [])
        try NodeIdentity(clusterID: clusterID, record: record, founding: membership).write(path: directory.identity)
    }
}
