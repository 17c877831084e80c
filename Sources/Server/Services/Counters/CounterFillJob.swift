import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Raft

/// Gives new counters the stored payments, range by range. Each `CounterFill` moves the position.
package struct CounterFillJob: LeaderJob {
    package static let name = "counter_fill"
    /// Bounds the size of a step's log entry, at about 4 MB.
    private static let contributionsOfStep = 150_000

    private let context: JobContext

    package init(_ context: JobContext) { self.context = context }

    package func step() async throws -> JobStep? {
        let coordinator = context.coordinator
        guard coordinator.known({ !$0.registry.programWithInputs.counters.isEmpty }) else { return nil }
        let (order, erasures, index) = try await coordinator.read { state, _ in
            (
                state.profiles.counters.nextFill, state.privacy.erasureCount,
                state.applied.rawValue + UInt64(state.pendingCount)
            )
        }
        guard let order else { return nil }
        let rows = min(context.rowsPerStep, Self.contributionsOfStep / order.counterCount)
        let applied = max(LogIndex(index), coordinator.stateIndex)
        try await coordinator.store.waitUntilApplied(applied, deadline: .now + .seconds(5))
        let (step, payments) = try await coordinator.store.nextStep(of: order, limit: rows, atLeast: applied)
        try await coordinator.change(
            CounterFill(step, parts: order.parts(of: payments, coordinator.sealer), afterErasures: erasures))
        return JobStep(rows: rows)
    }
}
