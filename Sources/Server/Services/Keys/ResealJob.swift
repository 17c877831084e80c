import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Raft
import Security

/// Encrypts the stored rows with a new key. The `KeyRotation` has the position.
///
/// The leader finds the next range in its own PostgreSQL and proposes a small entry. Every node then changes its own rows at
/// that entry, so their digests stay equal.
struct ResealJob: LeaderJob {
    static let name = "reseal"

    private let context: JobContext

    init(_ context: JobContext) { self.context = context }

    func step() async throws -> JobStep? {
        let coordinator = context.coordinator
        guard let known = coordinator.known(\.rotation), known.end == nil else { return nil }
        let (rotation, index) = try await coordinator.read { state, _ in (state.rotation, state.applied) }
        guard let rotation, rotation.end == nil else { return nil }
        guard let first = rotation.next else {
            if coordinator.backups.progress.log != nil {
                try await coordinator.backups.note(.wanted(index: index.rawValue))
            }
            try await coordinator.change(KeyChange.finishResealing(rotation.key, index: index.rawValue))
            coordinator.logger.notice(
                "all rows have the new sealing key", metadata: ["key": "\(rotation.key)", "rows": "\(rotation.rows)"])
            return JobStep(rows: 0)
        }
        let step = try await coordinator.store.resealStep(
            of: rotation, from: first, rows: context.rowsPerStep, atLeast: index, deadline: .now + .seconds(60))
        try await coordinator.change(KeyChange.reseal(step))
        return JobStep(rows: Int(step.rows))
    }
}
