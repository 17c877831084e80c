public import API
import Basics
public import Coordinator
import Detection
import Ledger

/// The counters of the active rules and of the models in use.
public struct CounterService: LedgerService {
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
                    counter.cells = entry.counter.cellCount
                    counter.filling = entry.filling != nil
                    counter.exact = entry.isExact(at: now)
                    if missing >= 0 { counter.missingThrough = RFC3339.text(min(missing, now)) }
                    return counter
                }
            }
        }
        return CounterList(counters: all.sorted { $0.name < $1.name })
    }
}
