import Basics
package import Ledger

/// The last `RebuildStep` must follow the entry that it was compared with.
extension Sequencer {
    /// Lets proposals wait until that step comes, but no longer than this. Returns when the earlier ones are committed.
    package func pause(milliseconds: Int) async throws {
        try await call { $0.queue.pausedUntil = $0.clock.monotonic() + Int64(milliseconds) * 1_000 }
        try await read { _, _ in }
    }

    package func resume() { enter(.call { $0?.queue.pausedUntil = nil }) }

    /// Proposes the step before all that waits. Other proposals of its lane in the `LeaderForwarder` may be among those.
    package func resume(with step: RebuildStep) async {
        await withCheckedContinuation { continuation in
            submit(.change(author: "redoubt", step)) { _ in continuation.resume() }
        }
    }
}
