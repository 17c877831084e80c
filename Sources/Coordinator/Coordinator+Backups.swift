public import API
import Basics
package import Ledger
import Raft
import Synchronization

extension Coordinator {
    /// As this node has folded it. Never waits.
    package var backups: BackupProgress { sequencer.publishedOutbox.withLock { $0?.backups } ?? BackupProgress() }

    /// Whether the cluster was restored and not resumed yet. Nil until this node has folded an entry.
    package var isPaused: Bool? { sequencer.publishedOutbox.withLock { $0?.isPaused } }

    /// False if the task is cancelled first. A cluster is never paused again.
    package func waitWhilePaused() async -> Bool {
        while isPaused != false, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(50)) }
        return !Task.isCancelled
    }

    /// With all that any node has acknowledged, and the entry that this node is at then.
    package func currentBackups() async throws(BackendError) -> (progress: BackupProgress, index: UInt64) {
        let current = try await read(.linearizable) { state, _ in (state.outbox.backups, state.applied.rawValue) }
        try checkBackups()
        return current
    }

    /// Returns when the note is committed, and `backups` has it.
    package func note(_ note: BackupNote) async throws(BackendError) {
        try checkBackups()
        try await noteDeliveries([.backup(note)])
        _ = try await currentBackups()
    }

    private func checkBackups() throws(BackendError) {
        guard clusterVersion < .v0_2 else { return }
        throw .conflict(code: .upgradeNotFinished, detail: "backups begin when the upgrade is finished")
    }

    /// Lets a restored cluster use its webhooks and topics.
    public func resume() async throws(BackendError) -> ResumeReceipt {
        guard try await read(.linearizable, { state, _ in state.outbox.isPaused }) else {
            return ResumeReceipt(changed: false)
        }
        try await noteDeliveries([.resume])
        return ResumeReceipt(changed: true)
    }
}
