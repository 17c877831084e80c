public import API
import Basics
public import Coordinator
import Detection
import Ledger
import LedgerStore
import Raft

/// The counters of the active rules and of the models in use.
public struct CounterService: LedgerService {
    /// Bounds the size of a step's log entry, at about 4 MB.
    private static let contributionsOfStep = 150_000

    let coordinator: Coordinator

    public func counters(consistency: ReadConsistency) async throws(BackendError) -> CounterList {
        let now = coordinator.clock.now
        let all = try await coordinator.read(consistency) { state, _ in
            let (declared, counters) = (state.registry.program.counterNames, state.profiles.counters)
            return counters.entries.enumerated().flatMap { place, entry in
                let readers = state.registry.modelInputs.byModel.filter { reader in
                    reader.inputs.contains { counters.index(of: $0) == place }
                }
                let isOfRules = place < state.registry.program.counters.count
                let names = declared.filter { $0.value == place }.map(\.key)
                return (names.isEmpty ? [counters.definitions[place].name] : names).map { name in
                    var counter = CounterList.Counter(name: name)
                    let (shape, missing) = (entry.counter.shape, entry.missingThroughMicroseconds)
                    counter.builtIn = isOfRules && names.isEmpty
                    counter.onlyForModels = !isOfRules
                    counter.models = readers.map(\.model.description)
                    counter.windowSeconds = shape.windowMicroseconds / 1_000_000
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
        let hasCounters = coordinator.known { !$0.registry.programWithInputs.counters.isEmpty }
        guard coordinator.sequencer.notices.term != nil, hasCounters else { return false }
        let (order, erasures, index) = try await coordinator.read { state, _ in
            (
                state.profiles.counters.nextFill, state.privacy.erasureCount,
                state.applied.rawValue + UInt64(state.pendingCount)
            )
        }
        guard let order else { return false }
        let rows = min(max(rowsPerSecond / 10, 1), 2_000, Self.contributionsOfStep / order.counterCount)
        let applied = max(LogIndex(index), coordinator.foldedIndex)
        try await store.waitUntilApplied(applied, deadline: .now + .seconds(5))
        let start = ContinuousClock.now
        let (step, payments) = try await store.nextStep(of: order, limit: rows, atLeast: applied)
        try await coordinator.change(
            CounterFill(step, parts: order.parts(of: payments, sealer), afterErasures: erasures))
        try await store.backgroundShare.giveWay(since: start, period: .milliseconds(1_000 * rows / rowsPerSecond))
        return true
    }
}
