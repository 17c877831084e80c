public import Basics
import Detection
import Raft
public import Security

/// What a leader takes beside payments: labels, reviews of alerts, changes of rules, streams and the outbox, upgrades.
extension LedgerState {
    /// Drops labels that say what is known already, and makes the entry of the rest. One that comes again, because an
    /// election took the answer away, gets the same answer, and is not applied on top of what was said since.
    ///
    /// `known` must cover all payments: see `isCovered`. A payment that it does not have is unknown. Throws if the body
    /// of a payment cannot be opened or understood, naming the label's place as its group; the state is then as before.
    public mutating func takeLabels(
        _ labels: [ProposedLabel], known: KnownPayments, nowMicroseconds: Int64, sealer: Sealer
    ) throws(LedgerError) -> Taken<[LabelOutcome]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var outcomes: [LabelOutcome] = []
        outcomes.reserveCapacity(labels.count)
        var news: [LedgerLabel] = []
        let undo = try propose { state, undo throws(LedgerError) in
            var bodies = state.bodyReader(sealer, at: time)
            for (position, label) in labels.enumerated() {
                if let outcome = state.takenLabels[label.number] {
                    outcomes.append(outcome)
                    continue
                }
                guard let payment = known.payments[label.id] else {
                    outcomes.append(.unknownTransaction)
                    continue
                }
                let previous = state.verdicts[label.id] ?? payment.verdict
                guard previous != label.verdict else {
                    outcomes.append(.unchanged)
                    continue
                }
                let new = LedgerLabel(
                    number: label.number, id: label.id, userKey: payment.userKey, verdict: label.verdict,
                    previous: previous, source: label.source, labelledAtMicroseconds: label.labelledAtMicroseconds,
                    judged: payment.judged, body: payment.body)
                state.take(new, try bodies.event(of: new, at: position), &undo)
                news.append(new)
                outcomes.append(new.outcome)
            }
            state.timeMicroseconds = time
            return !news.isEmpty
        }
        return Taken(.labels(timeMicroseconds: time, news), outcomes, undo)
    }

    /// What closes the alerts of labelled payments, which need no analyst any more; to be taken right after the labels.
    ///
    /// Reviews like an analyst's, in an entry of their own: version 0.1 folds them too.
    public func reviewsThatClose(
        alertsOf labels: [ProposedLabel], _ outcomes: [LabelOutcome], known: KnownPayments
    ) -> [ProposedReview] {
        var closed: Set<TransactionID> = []
        return zip(labels, outcomes).compactMap { label, outcome in
            guard let payment = known.payments[label.id], let standing = standings[label.id] ?? payment.alert,
                standing.state == .open || standing.state == .assigned,
                // An analyst may have taken the alert up again, and the same labels may come every day.
                outcome != .unchanged || standing.revision == 0,
                let verdict = verdicts[label.id] ?? payment.verdict, closed.insert(label.id).inserted
            else { return nil }
            return ProposedReview(
                number: UInt128(label.number), id: label.id,
                author: "label:\(label.source)".bounded(toBytes: Command.maximumAuthorBytes),
                action: verdict == .fraud ? .confirm : .dismiss, expecting: nil, note: nil)
        }
    }

    private mutating func take(_ label: LedgerLabel, _ event: LabelEvent, _ undo: inout LedgerUndo) {
        undo.profiles.append(profiles.foldUndoably(event))
        undo.verdicts.append(verdicts.set(label.id, label.verdict, .pending(undo.ordinal), at: timeMicroseconds))
        if let number = label.number { undo.takenLabels.append(takenLabels.set(number, label.outcome)) }
        reports.note(label)
    }

    mutating func fold(
        _ labels: [LedgerLabel], _ time: Int64, at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) {
        let events = try bodyReader(sealer, at: time).events(of: labels)
        for (label, event) in zip(labels, events) {
            profiles.fold(event)
            _ = verdicts.set(label.id, label.verdict, .settled(index), at: timeMicroseconds)
            if let number = label.number { _ = takenLabels.set(number, label.outcome) }
            reports.note(label)
        }
    }

    // MARK: Reviews of alerts

    /// Makes the reviews that nothing speaks against, and labels the payments of those that confirm or dismiss an
    /// alert, in the same entry. `known` and errors are as in `takeLabels`.
    public mutating func takeReviews(
        _ reviews: [ProposedReview], known: KnownPayments, nowMicroseconds: Int64, sealer: Sealer
    ) throws(LedgerError) -> Taken<[ReviewOutcome]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var outcomes: [ReviewOutcome] = []
        outcomes.reserveCapacity(reviews.count)
        var news: [LedgerReview] = []
        let undo = try propose { state, undo throws(LedgerError) in
            var bodies = state.bodyReader(sealer, at: time)
            for (position, review) in reviews.enumerated() {
                let (outcome, new) = state.outcome(of: review, known, timeMicroseconds: time)
                outcomes.append(outcome)
                guard let new else { continue }
                if let label = new.label { state.take(label, try bodies.event(of: label, at: position), &undo) }
                undo.standings.append(
                    state.standings.set(
                        new.id, new.standing, .pending(undo.ordinal), at: state.timeMicroseconds))
                news.append(new)
            }
            state.timeMicroseconds = time
            return !news.isEmpty
        }
        return Taken(.reviews(timeMicroseconds: time, news), outcomes, undo)
    }

    /// The second is nil if nothing is to be done.
    private func outcome(
        of review: ProposedReview, _ known: KnownPayments, timeMicroseconds time: Int64
    ) -> (ReviewOutcome, LedgerReview?) {
        guard let payment = known.payments[review.id], let stored = payment.alert else { return (.unknownAlert, nil) }
        let standing = standings[review.id] ?? stored
        if standing.lastReview == review.number { return (.repeated(standing), nil) }
        if let expecting = review.expecting, expecting != standing.revision { return (.conflict(standing), nil) }
        var label: LedgerLabel?
        var labelled: LabelOutcome?
        if let verdict = review.action.verdict {
            let previous = verdicts[review.id] ?? payment.verdict
            labelled = previous == nil ? .accepted : previous == verdict ? .unchanged : .changed
            if previous != verdict {
                label = LedgerLabel(
                    id: review.id, userKey: payment.userKey, verdict: verdict, previous: previous,
                    source: LedgerReview.labelSource(of: review.author),
                    labelledAtMicroseconds: min(
                        max(time, PaymentEvent.occurredAtRange.lowerBound), PaymentEvent.occurredAtRange.upperBound),
                    judged: payment.judged, body: payment.body)
            }
        }
        let new = LedgerReview(
            id: review.id, author: review.author, action: review.action, note: review.note,
            standing: standing.after(review), label: label)
        return (.reviewed(new.standing, label: labelled), new)
    }

    mutating func fold(
        _ reviews: [LedgerReview], _ time: Int64, at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) {
        try fold(reviews.compactMap(\.label), time, at: index, sealer: sealer)
        for review in reviews {
            _ = standings.set(review.id, review.standing, .settled(index), at: timeMicroseconds)
        }
    }

    // MARK: Changes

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
            if let step { undo.streams.append(step) }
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
