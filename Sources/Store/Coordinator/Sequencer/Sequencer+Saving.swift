import Basics
import Detection
import Ledger
package import Raft

/// Hands changed records and checkpoints to their writer, one at a time.
///
/// Only committed changes may reach the store, so records are sealed between two of the leader's entries. While the
/// cache is full and the write before has not ended, the sequencer neither takes proposals nor folds entries. All nodes
/// write at the same entry, so a write gives way to decisions until that comes near or somebody waits for it.
extension Sequencer {
    /// What is due meanwhile remains due.
    func saveIfDue(isUrgent: Bool = false) {
        let isIdle = checkpoints.isIdle
        state.records.settle(share: database.backgroundShare)
        if state.records.pendingWrite == nil { paceCompactions() }
        if isUrgent || isCheckpointWanted || state.records.isHalfFull { state.records.pendingWrite?.hurry() }
        guard isIdle else {
            // A checkpoint of version 0.3 takes many seconds, and the upgrade fills the cache at once.
            if state.records.isFull { sealIfPossible() }
            return
        }
        if let write = state.records.pendingWrite { return checkpoints.write(write) }
        let seals = state.records.hasStorage
        guard state.pendingCount == 0 || !seals else { return }
        let isUrgent = exchange(&isCheckpointWanted, with: false) || isUrgent
        if schedule.isDue(at: folded, newestBytes: checkpoints.newestBytes, isUrgent: isUrgent) {
            if seals { state.records.seal(share: isUrgent ? .unlimited : database.backgroundShare) }
            checkpoints.write(committedFold)
        } else if state.records.isFull {
            sealIfPossible()
            if let write = state.records.pendingWrite { checkpoints.write(write) }
        }
    }

    /// A write sets its own pace for compactions, but they go on between writes. They would otherwise run at full speed
    /// after an urgent write, and in a store that was opened from a checkpoint or a snapshot.
    private func paceCompactions() {
        state.records.stored.store?.paceCompactions { [share = database.backgroundShare] in share.giveWay() }
    }

    /// For a copy of the state that another thread keeps. The next payments would otherwise copy the whole young layer.
    func sealBeforeCopy() {
        if state.records.unsealedBytes > limits.bytesSealedBeforeCopy { sealIfPossible() }
    }

    /// `saveIfDue` hands the write over once the writer is idle.
    private func sealIfPossible() {
        guard state.pendingCount == 0, state.records.pendingWrite == nil else { return }
        state.records.seal(share: database.backgroundShare)
    }

    /// False if the records must be written first.
    func makeRoom() -> Bool {
        if state.records.isFull { saveIfDue() }
        return !state.records.isFull
    }

    /// Whether the thread must look at the writer again without an input.
    var waitsForWriter: Bool { isCheckpointWanted || state.records.pendingWrite != nil || state.records.isFull }

    /// How much of the log a restart would fold again.
    func bytesSinceCheckpoint() async throws -> Int { try await call { $0.schedule.bytes } }

    /// Has a checkpoint written as soon as possible, unless the newest one on disk has all that is folded.
    package func requestCheckpoint(after newest: LogIndex) {
        enter(
            .call { sequencer in
                guard let sequencer else { return }
                sequencer.schedule = CheckpointSchedule(last: newest, bytesBetween: sequencer.limits.bytesPerCheckpoint)
                sequencer.isCheckpointWanted = true
            })
    }
}
