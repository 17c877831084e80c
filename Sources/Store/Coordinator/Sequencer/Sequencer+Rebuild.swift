import Basics
package import Ledger

/// Pauses the leader for the end of a rebuild. The last `RebuildStep` must follow the entry that it was compared with,
/// so no other proposal may come in between.
extension Sequencer {
    /// Holds all proposals until that step comes, but no longer than this. Returns when the earlier ones are committed.
    package func pause(milliseconds: Int) async throws {
        try await call { $0.queue.pausedUntil = $0.clock.monotonic() + Int64(milliseconds) * 1_000 }
        try await read(deadline: .now + .milliseconds(milliseconds)) { _, _ in }
    }

    package func resume() { enter(.call { $0?.queue.pausedUntil = nil }) }

    /// Proposes the step ahead of all waiting proposals. It bypasses the `LeaderForwarder`, where its lane may be
    /// blocked by one of them.
    package func resume(with step: RebuildStep) async {
        await withCheckedContinuation { continuation in
            submit(.change(author: "redoubt", step)) { _ in continuation.resume() }
        }
    }
}
