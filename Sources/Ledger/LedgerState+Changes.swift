public import Basics

/// What a leader takes beside payments and their labels: changes of rules, streams and the outbox, and upgrades.
extension LedgerState {
    /// Makes a change of rules, lists or models, unless it can't be made or was made already.
    public mutating func takeChange(
        _ change: RegistryChange, if precondition: Precondition? = nil, author: String, nowMicroseconds: Int64
    ) -> Taken<RegistryOutcome> {
        let time = max(nowMicroseconds, timeMicroseconds)
        let command = Command.change(timeMicroseconds: time, author: author, change)
        if let refusal = Judge.refusal(of: change, in: clusterVersion) { return Taken(command, .refused(refusal), nil) }
        return take(command, by: author) { state, undo in
            let before = state.registry
            var outcome = state.registry.apply(change, author: author, timeMicroseconds: time)
            if let precondition, !before.meets(precondition, change), precondition.decides(over: outcome, change) {
                state.registry = before
                outcome = .refused(.preconditionFailed)
            }
            guard case .changed = outcome else { return (outcome, false) }
            undo.registry = before
            state.dropUnused()
            return (outcome, true)
        }
    }

    /// Moves a stream as an operator asks.
    public mutating func takeStreamChange(
        _ change: StreamChange, author: String, nowMicroseconds: Int64
    ) -> Taken<StreamChangeOutcome> {
        let time = max(nowMicroseconds, timeMicroseconds)
        return take(.stream(timeMicroseconds: time, author: author, change), by: author) { state, undo in
            let (outcome, step) = state.streams.make(change)
            if let step {
                undo.streams.append(step)
                undo.lifecycle = state.lifecycle
                state.lifecycle.unread.moved(change, from: step.previous)
            }
            return (outcome, step != nil)
        }
    }

    /// Raises the version that all nodes keep to. Every member must know it.
    /// - Returns: with the version afterwards.
    public mutating func takeUpgrade(
        to version: ClusterVersion, author: String, nowMicroseconds: Int64
    ) -> Taken<ClusterVersion> {
        let time = max(nowMicroseconds, timeMicroseconds)
        return take(.upgrade(timeMicroseconds: time, author: author, to: version), by: author) { state, undo in
            guard version > state.clusterVersion else { return (state.clusterVersion, false) }
            undo.clusterVersion = state.clusterVersion
            undo.registry = state.registry
            state.upgrade(to: version, author: author, timeMicroseconds: time)
            return (version, true)
        }
    }

    /// Makes those changes of the outbox that nothing speaks against.
    /// - Parameter precondition: of the webhook that the only change concerns.
    public mutating func takeOutbox(
        _ changes: [OutboxChange], if precondition: Precondition? = nil, author: String, nowMicroseconds: Int64
    ) -> Taken<[OutboxOutcome]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var outbox = outbox
        var outcomes = changes.map { outbox.make($0, author: author, timeMicroseconds: time) }
        if let precondition, let change = changes.first, !self.outbox.meets(precondition, change),
            precondition.decides(over: outcomes[0])
        {
            outcomes[0] = .refused(.preconditionFailed)
        }
        let news = zip(changes, outcomes).filter { $1 == .changed }.map { $0.0 }
        return take(.outbox(timeMicroseconds: time, author: author, news), by: author) { state, undo in
            undo.outbox = state.outbox
            state.outbox = outbox
            return (outcomes, !news.isEmpty)
        }
    }

    /// Runs a change as the next proposal; `body` gives the answer and whether anything has changed.
    mutating func take<Outcome>(
        _ command: Command, by author: String,
        _ body: (inout LedgerState, inout LedgerUndo) -> (outcome: Outcome, hasChanged: Bool)
    ) -> Taken<Outcome> {
        precondition(Command.isValid(author: author), "an author's name is bounded")
        var outcome: Outcome?
        // Nothing of it can fail.
        let undo = try? propose { state, undo in
            let result = body(&state, &undo)
            outcome = result.outcome
            state.timeMicroseconds = command.timeMicroseconds
            return result.hasChanged
        }
        return Taken(command, outcome!, undo)
    }

    /// Makes changes that a leader has made; false if one can't be made here.
    mutating func fold(_ changes: [OutboxChange], author: String, timeMicroseconds time: Int64) -> Bool {
        let before = outbox
        for change in changes where outbox.make(change, author: author, timeMicroseconds: time) != .changed {
            outbox = before
            return false
        }
        return true
    }
}
