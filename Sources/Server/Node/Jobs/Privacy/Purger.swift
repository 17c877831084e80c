import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Raft
import Replica
import Security
import Services
import StateTransfer
import Synchronization

/// Removes this node's files that hold erased payments or an old encryption key, and reports that to the cluster.
///
/// Log segments, checkpoints and snapshots never change. So a purge begins a new segment, writes a checkpoint that covers
/// the older ones, and waits until compaction has dropped them. An erasure is complete when every member has reported.
final class Purger: NodePart {
    let core: NodeCore
    private let record: PurgeRecord
    /// The last purge, nil if the cluster knows it best, and the keys that this process found if it looked for them.
    private let purged: Mutex<(number: UInt64?, keys: [KeyID]?)>

    init(_ core: NodeCore) {
        self.core = core
        record = PurgeRecord(in: core.directory, of: core.coordinator.node)
        purged = Mutex((record.read(), nil))
    }

    func keepPurging() async {
        var purge: Purge?
        await repeating("old files can't be purged yet") { try await advance(&purge) }
    }

    func keepReporting() async {
        await repeating("this node's keys and purges can't be reported") { try await report() }
    }

    private func report() async throws {
        /// Nil if the cluster knows it all.
        func news(_ state: ControlState) -> NodeReport? {
            let known = state.purges.report(of: node.number)
            let purged = purged.withLock { $0 }
            var report = known
            report.keys = sealer.ring.keyIDs
            report.purge = purged.number ?? known.purge
            report.foundKeys = purged.keys ?? known.foundKeys
            report.lacksPartitions = coordinator.store.progress.lacksPartitions ?? known.lacksPartitions
            let isOfUse =
                report.keys.count > 1 || report.purge > 0 || report.lacksPartitions || !known.keys.isEmpty
                || state.rotation != nil
            return report != known && isOfUse ? report : nil
        }
        // A node that catches up passes through old states.
        guard news(coordinator.known(\.self)) != nil,
            let report = news(try await coordinator.control())
        else { return }
        try await coordinator.change(PurgeChange.report(report))
    }

    /// A purge that is under way. It begins one segment, however long it has to wait.
    private struct Purge {
        let number: UInt64
        let isAfterResealing: Bool
        let last: LogIndex
        let start = ContinuousClock.now
        var hasCheckpoint = false
    }

    private func advance(_ pending: inout Purge?) async throws {
        func done(_ state: ControlState) -> UInt64 {
            purged.withLock { $0.number } ?? state.purges.report(of: node.number).purge
        }
        if pending == nil, coordinator.known({ done($0) < $0.possiblePurge }) {
            let state = try await coordinator.control()
            guard done(state) < state.possiblePurge else { return }
            pending = Purge(
                number: state.possiblePurge, isAfterResealing: done(state) < state.rotation?.end?.purge ?? 0,
                last: coordinator.beginPurge())
        }
        guard let purge = pending else { return }
        if !purge.hasCheckpoint {
            try await coordinator.purgeCheckpoints()
            pending?.hasCheckpoint = true
        }
        guard coordinator.hasCompacted(through: purge.last) else { return }
        try directory.purge()
        configuration.stateStorage.removeLeftovers()
        // A transfer that was given up has left a copy of the state.
        if replica.overview.current.incomingSnapshot == nil {
            SnapshotFile.removeIncoming(in: directory.snapshots, except: [core.transfer.unfinishedSnapshot])
        }
        let keys =
            purge.isAfterResealing ? try await coordinator.keys.storedKeys().sorted { $0.rawValue < $1.rawValue } : nil
        purged.withLock { $0 = (purge.number, keys ?? $0.keys) }
        pending = nil
        // After the report, because the keys that it found are not on disk.
        try await report()
        try record.write(purge.number)
        logger.info("old entries, checkpoints and snapshots are purged", metadata: ["through": "\(purge.last)"])
        // Erasures that come meanwhile share the next checkpoint.
        try await Task.sleep(for: min(.now - purge.start, .seconds(60)))
    }
}
