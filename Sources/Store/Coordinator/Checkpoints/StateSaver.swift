import Basics
import Detection
import Ledger
import Raft

/// Hands the state's changed records and its checkpoints to their writer, one at a time.
///
/// Changed records collect in a cache. To write them, the state seals them, which freezes them and starts a new layer
/// for later changes. Only committed changes may reach the store, so records are sealed only while the leader has no
/// pending entry. While the cache is full and the previous write has not ended, the sequencer neither proposes nor
/// applies entries.
///
/// All nodes write at the same entry, so a write at full speed would slow down all of them at once. It therefore gives
/// way to decisions until the new layer is half full or somebody waits for the write.
struct StateSaver {
    private let writer: any Checkpoints
    private let share: BackgroundShare
    private let limits: Sequencer.Limits
    var schedule: CheckpointSchedule
    private var isCheckpointWanted = false

    init(_ writer: any Checkpoints, after index: LogIndex, share: BackgroundShare, limits: Sequencer.Limits) {
        self.writer = writer
        self.share = share
        self.limits = limits
        schedule = CheckpointSchedule(last: index, bytesBetween: limits.bytesPerCheckpoint)
    }

    /// Restarts the schedule, with the newest checkpoint at this index.
    mutating func restart(after index: LogIndex) {
        schedule = CheckpointSchedule(last: index, bytesBetween: limits.bytesPerCheckpoint)
    }

    /// Makes a checkpoint due as soon as the state is beyond the newest one.
    mutating func requestCheckpoint(after newest: LogIndex) {
        restart(after: newest)
        isCheckpointWanted = true
    }

    /// Starts a write of records if one is due. Returns true if a checkpoint is due instead, which the caller must
    /// `write` now. Whatever is due while the writer is busy remains due.
    mutating func advance(_ state: inout LedgerState, isUrgent: Bool) -> Bool {
        let isIdle = writer.isIdle
        state.records.finishWrite()
        if state.records.pendingWrite == nil { paceCompactions(of: state) }
        if isUrgent || isCheckpointWanted || state.records.isHalfFull { state.records.pendingWrite?.hurry() }
        guard isIdle else {
            // The cache may fill while a checkpoint is written.
            if state.records.isFull { sealIfPossible(&state) }
            return false
        }
        if let write = state.records.pendingWrite {
            writer.write(write)
            return false
        }
        let seals = state.records.hasStorage
        guard state.pendingCount == 0 || !seals else { return false }
        let isUrgent = isCheckpointWanted || isUrgent
        isCheckpointWanted = false
        // A cluster that is not founded yet gets no checkpoint.
        if state.control.isCurrent,
            schedule.isDue(at: state.applied, newestBytes: writer.newestBytes, isUrgent: isUrgent)
        {
            if seals { state.records.seal(share: isUrgent ? .unlimited : share) }
            return true
        }
        if state.records.isFull {
            sealIfPossible(&state)
            if let write = state.records.pendingWrite { writer.write(write) }
        }
        return false
    }

    /// Whether a checkpoint waits only for the leader's pending entries.
    var wantsCheckpoint: Bool {
        writer.isIdle && (isCheckpointWanted || schedule.isFull(newestBytes: writer.newestBytes))
    }

    func write(_ checkpoint: CommittedState) { writer.write(checkpoint) }

    /// Whether `advance` must be called again soon, even if nothing else happens.
    func isBusy(with state: LedgerState) -> Bool {
        isCheckpointWanted || state.records.pendingWrite != nil || state.records.isFull
    }

    /// Seals the changed records unless an entry or a write is pending. `advance` hands the write over once the writer
    /// is idle.
    private func sealIfPossible(_ state: inout LedgerState) {
        guard state.pendingCount == 0, state.records.pendingWrite == nil else { return }
        state.records.seal(share: share)
    }

    /// A write sets its own pace for compactions, but they go on between writes. They would otherwise run at full speed
    /// after an urgent write, and in a store that was opened from a checkpoint or a snapshot.
    private func paceCompactions(of state: LedgerState) {
        state.records.stored.store?.paceCompactions { [share] in share.giveWay() }
    }
}
