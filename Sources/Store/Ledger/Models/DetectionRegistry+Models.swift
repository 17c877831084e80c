extension DetectionRegistry {
    /// A rollback by the training is reported for a week.
    private static let rollBackReportMicroseconds = 7 * ModelWatch.dayMicroseconds

    /// The training's rollback within the last week, unless a person has changed the active model since.
    package func rollBackByTraining(asOf time: Int64) -> ModelActivation? {
        activations.reversed().filter { $0.role == .active }.prefix { $0.mark.author == TrainingNote.author }
            .first { $0.isRollBack && time - $0.mark.timeMicroseconds < Self.rollBackReportMicroseconds }
    }

    /// The model that, according to this note, waits for a person. Nil if it was activated, dismissed or deleted since.
    package func waitingModel(by note: TrainingNote?) -> ModelID? {
        guard let note, let id = note.waitingModel, model(id) != nil, id != activeModel else { return nil }
        let hasLeft = activations.contains { $0.previous == id && $0.mark.timeMicroseconds > note.timeMicroseconds }
        return id == shadowModel || !hasLeft ? id : nil
    }

    mutating func activate(
        _ id: ModelID?, _ role: ModelRole, isRollBack: Bool, _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        if let id, model(id) == nil { throw .unknownModel(id) }
        let previous = role == .active ? activeModel : shadowModel
        guard previous != id else { return nil }
        switch role {
        case .active:
            activeModel = id
            recordActivation(.active, id, previous, isRollBack: isRollBack, mark)
            // A model can't be active and in shadow at once.
            if let id, id == shadowModel {
                shadowModel = nil
                recordActivation(.shadow, nil, id, isRollBack: false, mark)
            }
        case .shadow:
            if let id, id == activeModel { throw .modelInUse(id) }
            shadowModel = id
            recordActivation(.shadow, id, previous, isRollBack: false, mark)
        }
        return mark.revision
    }

    private mutating func recordActivation(
        _ role: ModelRole, _ model: ModelID?, _ previous: ModelID?, isRollBack: Bool, _ mark: ChangeMark
    ) {
        activations.append(
            ModelActivation(role: role, model: model, previous: previous, isRollBack: isRollBack, mark: mark))
        if activations.count > Self.activationsKept { activations.removeFirst() }
    }
}
