internal import Detection
internal import Ledger

/// The detection models that the ledger must hold, and their roles. Their health is part of the state's bytes, which
/// `SimulatedHistory` compares between the nodes.
struct ExpectedModels: Equatable {
    private var stored: Set<ModelID> = []
    private(set) var active: ModelID?
    private var shadow: ModelID?

    /// False if the change must be refused.
    mutating func make(_ change: RegistryChange) -> Bool {
        switch change {
        case .putModel(let id, _): stored.insert(id)
        case .activateModel(let id):
            if let id, !stored.contains(id) { return false }
            active = id
            if shadow == id { shadow = nil }
        case .rollBackModel(let id, let from): return active == id || active == from && make(.activateModel(id))
        case .shadowModel(let id):
            if let id, !stored.contains(id) || id == active { return false }
            shadow = id
        case .removeModel(let id):
            if id == active || id == shadow { return false }
            stored.remove(id)
        default: break
        }
        return true
    }

    func compare(with state: LedgerState) throws(Violation) {
        try require(Set(state.registry.models.map(\.id)), is: stored, "models: the stored ones")
        try require(state.registry.activeModel, is: active, "models: the active one")
        try require(state.registry.shadowModel, is: shadow, "models: the one in the shadow")
        try require(stored.allSatisfy { state.control.watches[$0] != nil }, "models: one has no health")
        try require(
            state.profiles.counters.index(of: SimulatedModels.counter) != nil, is: (active ?? shadow) != nil,
            "models: whether their counter runs")
    }
}
