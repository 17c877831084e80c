public import API
import Basics
public import Coordinator
package import Ledger
import Raft

/// The progress of backups in the replicated state, and the pause after a restore.
public struct BackupService: LedgerService {
    let coordinator: Coordinator

    /// As this node has applied it. Never waits.
    package var progress: BackupProgress { coordinator.known(\.backups) }

    /// Whether the cluster was restored and not resumed yet. Nil until this node has applied an entry.
    package var isPaused: Bool? { coordinator.stateIndex > .zero ? coordinator.known(\.isPaused) : nil }

    /// False if the task is cancelled first. A cluster is never paused again.
    package func waitWhilePaused() async -> Bool {
        while isPaused != false, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(50)) }
        return !Task.isCancelled
    }

    /// With all that any node has acknowledged, and the entry that this node is at then.
    package func current() async throws(BackendError) -> (progress: BackupProgress, index: UInt64) {
        try await coordinator.read(.linearizable) { state, _ in (state.backups, state.applied.rawValue) }
    }

    /// Returns when the note is committed, and `progress` has it.
    package func note(_ note: BackupNote) async throws(BackendError) {
        try await coordinator.change(ChangeList([note]), by: "")
        _ = try await current()
    }

    /// Lets a restored cluster use its webhooks and topics.
    public func resume(author: Author) async throws(BackendError) -> ResumeReceipt {
        let made = try await coordinator.change(ChangeList([BackupNote.resumed]), by: author)
        return ResumeReceipt(changed: made.outcome.effect == .changed)
    }
}
