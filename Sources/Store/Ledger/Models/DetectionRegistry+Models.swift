extension DetectionRegistry {
    mutating func activate(
        _ id: ModelID?, _ role: ModelRole, isRollBack: Bool, _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        if let id, model(id) == nil { throw .unknownModel(id) }
        let previous = role == .active ? activeModel : shadowModel
        guard previous != id else { return nil }
        switch role {
        case .active:
            activeModel = id
            note(.active, id, previous, isRollBack: isRollBack, mark)
            // A model does not stand in its own shadow.
            if let id, id == shadowModel {
                shadowModel = nil
                note(.shadow, nil, id, isRollBack: false, mark)
            }
        case .shadow:
            if let id, id == activeModel { throw .modelInUse(id) }
            shadowModel = id
            note(.shadow, id, previous, isRollBack: false, mark)
        }
        return mark.revision
    }

    private mutating func note(
        _ role: ModelRole, _ model: ModelID?, _ previous: ModelID?, isRollBack: Bool, _ mark: ChangeMark
    ) {
        activations.append(
            ModelActivation(role: role, model: model, previous: previous, isRollBack: isRollBack, mark: mark))
        if activations.count > Self.activationsKept { activations.removeFirst() }
    }
}
