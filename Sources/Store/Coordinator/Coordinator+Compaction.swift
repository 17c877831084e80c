import Basics
package import Detection
import Ledger
import LedgerStore
package import Raft
import Replica

/// Removes entries and checkpoints: those that nobody needs, and in a purge those that hold what was erased.
extension Coordinator {
    /// A stopping node writes a checkpoint only if the next start would otherwise apply more log than this.
    private static let logBytesWorthFinalCheckpoint = 4 << 20
    /// The longest time by which that checkpoint delays the stop.
    private static let finalCheckpointTimeout = Duration.seconds(5)
    /// How often a caller checks whether its checkpoint is durable.
    private static let checkpointPollInterval = Duration.milliseconds(10)
    /// How often a purge checks whether the state has reached its entry.
    private static let purgePollInterval = Duration.milliseconds(20)
    /// The pause before a purge tries again to compact a store that made it wait.
    private static let compactionRetryDelay = Duration.milliseconds(100)

    /// Drops the part of the log that is not needed. The node calls this about once a second.
    public func compact() async {
        let pressure = LogPressure(
            bytes: replica.logBytes, retained: options.logBytesRetained, maximum: options.logBytesMaximum)
        let shipped =
            replica.logBytes <= options.logBytesForBackup ? known(\.backups.log).map { LogIndex($0.last) } : nil
        let through = retention.compactable(
            stateIndex: stateIndex, checkpoint: checkpoints.coveredIndex, flushed: store.flushedIndex,
            shipped: shipped, pressure: pressure)
        guard let through else {
            await replica.releaseSnapshots()
            return
        }
        await replica.compact(through: through, keepsSnapshots: pressure != .extreme)
    }

    /// Begins a new segment of the log. Returns the last entry that the purge must remove.
    package func beginPurge() -> LogIndex {
        defer { replica.beginLogSegment() }
        return stateIndex
    }

    /// Replaces all checkpoints by one that covers the segments from before `beginPurge`.
    ///
    /// - Parameter givesWay: whether rewriting the state's files is background work.
    package func purgeCheckpoints(givesWay: Bool = false) async throws {
        try await compactRecords(givesWay: givesWay)
        try await replaceCheckpoints()
    }

    private func replaceCheckpoints() async throws {
        let covered = LogIndex(try await change(PurgeChange.begin).index)
        while stateIndex < covered { try await Task.sleep(for: Self.purgePollInterval) }
        try await writeCheckpoint()
        try await checkpoints.removeOlder()
    }

    /// Rewrites the store's files, so that they keep nothing that the entries so far have removed. Waits for a backup
    /// that still reads the old files, and for room on the disk.
    private func compactRecords(givesWay: Bool) async throws {
        try await writeCheckpoint()
        while let store = try await settledStore() {
            let compaction = store.beginCompaction(givesWay: givesWay)
            // A snapshot brings another store, which may have begun as a copy of this one.
            while sequencer.recordStore === store {
                switch try await onOwnThread("purge", compaction) {
                case .finished where sequencer.recordStore === store: return
                case .finished, .waiting: try await Task.sleep(for: Self.compactionRetryDelay)
                case .needsSave: try await replaceCheckpoints()
                }
            }
        }
    }

    /// Returns the store after the state has picked up the result of the last write to it.
    private func settledStore() async throws -> (any KeyValueStore)? {
        try await sequencer.call { sequencer in
            sequencer.saveIfDue()
            return sequencer.recordStore
        }
    }

    /// Makes a storage for the profiles and counters of one replay of the history. Its files are deleted with it.
    ///
    /// Throws if the disk can't hold a second state beside what the node itself needs.
    ///
    /// - Parameter givesWay: whether writing the files is background work.
    package func storageForReplay(givesWay: Bool = true) throws(NoRoomForReplay) -> RecordStorage? {
        if let status = sequencer.recordStore?.status(), status.surplusBytes < status.diskBytes {
            throw NoRoomForReplay(missingBytes: status.diskBytes - status.surplusBytes)
        }
        return options.storage?.secondary.makeRecordStorage(share: givesWay ? store.backgroundShare : .unlimited)
    }

    /// Writes a checkpoint if that spares the next start a long replay.
    package func checkpointBeforeStop() async {
        guard known(\.isCurrent), let bytes = try? await sequencer.bytesSinceCheckpoint() else { return }
        guard bytes > Self.logBytesWorthFinalCheckpoint else { return }
        // The writer logs a failure, and the log has all entries.
        try? await writeCheckpoint(within: Self.finalCheckpointTimeout)
    }

    /// Returns when a checkpoint with all entries that the state has applied by now is durable.
    package func writeCheckpoint(within limit: Duration? = nil) async throws {
        let start = ContinuousClock.now
        let index = stateIndex
        sequencer.requestCheckpoint(after: checkpoints.newestIndex)
        while checkpoints.newestIndex < index {
            if let failure = checkpoints.failure, failure.at > start { throw failure.error }
            if let limit, .now > start + limit { throw CancellationError() }
            try await Task.sleep(for: Self.checkpointPollInterval)
        }
    }

    /// False while PostgreSQL, a member, a snapshot or the backup needs the entries.
    package func hasCompacted(through index: LogIndex) -> Bool { replica.overview.current.first > index }
}

package struct NoRoomForReplay: Error, CustomStringConvertible {
    let missingBytes: Int

    package var description: String {
        "a replay of the stored payments makes a second copy of the state, and the data directory's disk needs "
            + "\((missingBytes >> 20) + 1) MiB more free space for that"
    }
}
