public import API
import Basics
public import Coordinator
import Detection
import Ledger
import LedgerStore
import Raft

/// The counters of the active rules.
public struct CounterService: LedgerService {
    let coordinator: Coordinator

    public func counters(consistency: ReadConsistency) async throws(BackendError) -> CounterList {
        let now = coordinator.clock.now
        let all = try await coordinator.read(consistency) { state, _ in
            let (declared, counters) = (state.registry.program.counterNames, state.profiles.counters)
            return counters.entries.enumerated().flatMap { place, entry in
                let names = declared.filter { $0.value == place }.map(\.key)
                return (names.isEmpty ? [counters.definitions[place].name] : names).map { name in
                    var counter = CounterList.Counter(name: name)
                    let (shape, missing) = (entry.counter.shape, entry.missingThroughMicroseconds)
                    (counter.builtIn, counter.windowSeconds) = (names.isEmpty, shape.windowMicroseconds / 1_000_000)
                    (counter.cells, counter.capacity) = (entry.counter.cellCount, shape.capacity)
                    (counter.evicted, counter.filling) = (entry.counter.evicted, entry.filling != nil)
                    counter.exact = entry.isExact(at: now)
                    if missing >= 0 { counter.missingThrough = RFC3339.text(min(missing, now)) }
                    return counter
                }
            }
        }
        return CounterList(counters: all.sorted { $0.name < $1.name })
    }

    /// The leader gives new counters one stretch of the stored payments, and rests for its share of time. False if there
    /// is nothing to do.
    package func fill(rowsPerSecond: Int) async throws -> Bool {
        guard coordinator.sequencer.notices.term != nil, !coordinator.activeRules.counters.isEmpty else { return false }
        let (order, erasures, index) = try await coordinator.read { state, _ in
            (
                state.profiles.counters.nextFill, state.privacy.erasureCount,
                state.applied.rawValue + UInt64(state.pendingCount)
            )
        }
        guard let order else { return false }
        let (start, rows) = (ContinuousClock.now, min(max(rowsPerSecond / 10, 1), 2_000))
        let applied = max(LogIndex(index), coordinator.foldedIndex)
        try await store.waitUntilApplied(applied, deadline: start + .seconds(5))
        let (step, payments) = try await store.nextStep(of: order, limit: rows, atLeast: applied)
        try await coordinator.change(
            CounterFill(step, parts: order.parts(of: payments, sealer), afterErasures: erasures))
        try await Task.sleep(until: start + .milliseconds(1_000 * rows / rowsPerSecond))
        return true
    }
}
