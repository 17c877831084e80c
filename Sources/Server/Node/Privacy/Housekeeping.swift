import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Metrics
import Raft
import Replica
import Security
import ServiceLifecycle
import Services
import Synchronization

/// This node's part in changes of the sealing key, retention and erasure: it follows the key file, purges its files, and
/// sweeps while it leads.
final class Housekeeping: Service, NodePart {
    let core: NodeCore
    private let keyPath: String
    private let rowsPerSecond: Int
    private let record: PurgeRecord
    /// The last purge, nil if the cluster knows it best, and the keys that this process found if it looked for them.
    private let purged: Mutex<(number: UInt64?, keys: [KeyID]?)>

    init(_ core: NodeCore) {
        self.core = core
        keyPath = core.configuration.sealingKeyPath
        record = PurgeRecord(in: core.directory, of: core.coordinator.node)
        purged = Mutex((record.read(), nil))
        rowsPerSecond = core.configuration.limits.sweepRowsPerSecond
    }

    func run() async {
        await cancelWhenGracefulShutdown { [self] in
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await self.followKeyFile() }
                group.addTask {
                    await self.repeating("this node's keys and purges can't be reported") { try await self.report() }
                }
                group.addTask {
                    var purge: Purge?
                    await self.repeating("old files can't be purged yet") { try await self.advance(&purge) }
                }
                group.addTask {
                    await self.repeating("new counters wait for the stored payments") {
                        while try await self.coordinator.counters.fill(rowsPerSecond: self.rowsPerSecond) {}
                    }
                }
                group.addTask {
                    var sweeper = Sweeper(self.coordinator, rowsPerSecond: self.rowsPerSecond)
                    await self.repeating("resealing and retention wait") { while try await sweeper.step() {} }
                }
            }
        }
    }

    /// Until the task is cancelled. Logs an error once, as long as it stays the same.
    private func repeating(_ trouble: Logger.Message, _ work: () async throws -> Void) async {
        var known: String?
        while await sleepUntilNext(FileWatch.interval) {
            do {
                try await work()
                known = nil
            } catch {
                if known != "\(error)", !Task.isCancelled { logger.warning(trouble, metadata: ["reason": "\(error)"]) }
                known = "\(error)"
            }
        }
    }

    private func followKeyFile() async {
        // The file may have changed since the start.
        var (watch, isDue) = (FileWatch([keyPath]), true)
        let stale = Gauge(label: "redoubt_sealing_key_stale")
        await repeating("the key file is not taken, and the keys stay as they were") {
            if watch.hasChanged() { isDue = true }
            guard isDue else { return }
            defer { stale.record(isDue ? 1.0 : 0.0) }
            let (ring, before) = (try KeyRing.load(path: keyPath), sealer.ring.keyIDs)
            let removed = before.filter { !ring.keyIDs.contains($0) }
            if !removed.isEmpty {
                let needed = try await coordinator.control().neededKeys(of: coordinator.members) ?? []
                if let key = removed.first(where: needed.contains) { throw SecurityError.missingKey(key) }
            }
            try sealer.adopt(ring)
            isDue = false
            if ring.keyIDs != before { logger.notice("the key file is read again", metadata: ["keys": "\(ring)"]) }
        }
    }

    private func report() async throws {
        /// Nil if the cluster knows it all.
        func news(_ state: ControlState) -> NodeReport? {
            let (known, purged) = (state.purges.report(of: node.number), purged.withLock { $0 })
            var report = known
            report.keys = sealer.ring.keyIDs
            (report.purge, report.foundKeys) = (purged.number ?? known.purge, purged.keys ?? known.foundKeys)
            report.lacksPartitions = coordinator.store.progress.lacksPartitions ?? known.lacksPartitions
            let isOfUse =
                report.keys.count > 1 || report.purge > 0 || report.lacksPartitions || !known.keys.isEmpty
                || state.rotation != nil
            return report != known && isOfUse ? report : nil
        }
        // A node that catches up passes through old states.
        guard coordinator.clusterVersion >= .v0_2, news(coordinator.known(\.self)) != nil,
            let report = news(try await coordinator.control())
        else { return }
        try await coordinator.change(PurgeChange.report(report))
    }

    /// One that is under way. It begins one segment, however long it has to wait.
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
        if pending == nil, coordinator.known({ done($0) < $0.purges.due }) {
            let state = try await coordinator.control()
            guard done(state) < state.purges.due else { return }
            pending = Purge(
                number: state.purges.due, isAfterResealing: done(state) < state.rotation?.end?.purge ?? 0,
                last: coordinator.beginPurge())
        }
        guard let purge = pending else { return }
        if !purge.hasCheckpoint {
            try await coordinator.purgeCheckpoints()
            pending?.hasCheckpoint = true
        }
        guard coordinator.hasCompacted(through: purge.last) else { return }
        try directory.purge(through: purge.last)
        // A transfer that was given up has left a copy of the state.
        if replica.overview.current.incomingSnapshot == nil {
            SnapshotFile.removeIncoming(in: directory.snapshots, except: [coordinator.unfinishedSnapshot])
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
