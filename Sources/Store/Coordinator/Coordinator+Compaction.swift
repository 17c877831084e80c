import Basics
package import Detection
import Ledger
import LedgerStore
package import Raft
import Replica

/// Removes entries and checkpoints: those that nobody needs, and in a purge those that hold what was erased.
extension Coordinator {
    /// Drops the part of the log that is not needed. To be called about once a second.
    public func compact() async {
        let pressure = LogPressure(
            bytes: replica.logBytes, retained: options.logBytesRetained, maximum: options.logBytesMaximum)
        let shipped =
            replica.logBytes <= options.logBytesForBackup ? known(\.backups.log).map { LogIndex($0.last) } : nil
        guard
            let through = retention.compactable(
                stateIndex: foldedIndex, checkpoint: checkpoints.coveredIndex, flushed: store.flushedIndex,
                shipped: shipped, pressure: pressure)
        else { return await replica.releaseSnapshots() }
        await replica.compact(through: through, keepsSnapshots: pressure != .extreme)
    }

    /// Begins a new segment of the log. Returns the last entry that the purge must remove.
    package func beginPurge() -> LogIndex {
        defer { replica.beginLogSegment() }
        return foldedIndex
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
        while foldedIndex < covered { try await Task.sleep(for: .milliseconds(20)) }
        try await writeCheckpoint()
        try await checkpoints.removeOlder()
    }

    /// Leaves nothing in the store's files that the entries so far have removed. Waits for a backup that still reads it, and
    /// for room on the disk.
    private func compactRecords(givesWay: Bool) async throws {
        try await writeCheckpoint()
        while let store = try await settledStore() {
            let compaction = store.beginCompaction(givesWay: givesWay)
            // A snapshot brings another store, which may have begun as a copy of this one.
            while sequencer.recordStore === store {
                switch try await onOwnThread("purge", compaction) {
                case .finished where sequencer.recordStore === store: return
                case .finished, .waiting: try await Task.sleep(for: .milliseconds(100))
                case .needsSave: try await replaceCheckpoints()
                }
            }
        }
    }

    /// The store, once the state has gone on from the last write to it.
    private func settledStore() async throws -> (any KeyValueStore)? {
        try await sequencer.call { sequencer in
            sequencer.saveIfDue()
            return sequencer.recordStore
        }
    }

    /// For the profiles and counters of one replay of the history. Its files end with it.
    ///
    /// - Parameter givesWay: whether writing them is background work.
    package func storageForReplay(givesWay: Bool = true) -> RecordStorage? {
        options.storage?.secondary.makeRecordStorage(share: givesWay ? store.backgroundShare : .unlimited)
    }

    /// Spares the next start a long replay.
    package func checkpointBeforeStop() async {
        guard known(\.isCurrent), let bytes = try? await sequencer.bytesSinceCheckpoint(), bytes > 4 << 20 else {
            return
        }
        // The writer logs a failure, and the log has all entries.
        try? await writeCheckpoint(within: .seconds(5))
    }

    /// Returns when a checkpoint with all that is folded now is durable.
    package func writeCheckpoint(within limit: Duration? = nil) async throws {
        let start = ContinuousClock.now
        let index = foldedIndex
        sequencer.requestCheckpoint(after: checkpoints.newestIndex)
        while checkpoints.newestIndex < index {
            if let failure = checkpoints.failure, failure.at > start { throw failure.error }
            if let limit, .now > start + limit { throw CancellationError() }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// False while PostgreSQL, a member, a snapshot or the backup needs the entries.
    package func hasCompacted(through index: LogIndex) -> Bool { replica.overview.current.first > index }
}
