internal import Basics
internal import Detection
internal import Raft
public import Security

extension LedgerState {
    /// Drops labels that say nothing new, and makes the entry of the rest. One that comes again, because an election
    /// took the answer away, gets the same answer, and is not applied on top of what was said since.
    ///
    /// From version 0.3 on the label with the latest time counts, and of two with the same time the one that came last.
    ///
    /// `known` must cover all payments: see `isCovered`. A payment that it does not have is unknown. Throws if the body
    /// of a payment cannot be opened or understood, naming the label's place as its group; the state is then as before.
    public mutating func takeLabels(
        _ labels: [ProposedLabel], known: KnownPayments, nowMicroseconds: Int64, sealer: Sealer
    ) throws(LedgerError) -> Taken<[LabelOutcome]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var outcomes: [LabelOutcome] = []
        outcomes.reserveCapacity(labels.count)
        var (news, known) = ([LedgerLabel](), completing(known))
        let undo = try propose { state, undo throws(LedgerError) in
            var bodies = state.bodyReader(sealer, at: time)
            for (position, label) in labels.enumerated() {
                let (outcome, own) = state.outcome(of: label, known, timeMicroseconds: time)
                outcomes.append(outcome)
                for new in own {
                    let event: LabelEvent? = new.body.isEmpty ? nil : try bodies.event(of: new, at: position)
                    state.take(new, event, at: time, &undo)
                    known.note(new)
                    news.append(new)
                }
            }
            state.timeMicroseconds = time
            return !news.isEmpty
        }
        return Taken(.labels(timeMicroseconds: time, news), outcomes, undo)
    }

    /// The second is empty if nothing is to be done.
    private func outcome(
        of label: ProposedLabel, _ known: KnownPayments, timeMicroseconds time: Int64
    ) -> (LabelOutcome, [LedgerLabel]) {
        if let outcome = outcome(ofLabel: label.number) { return (outcome, []) }
        guard let payment = known.payments[label.id] else { return (.unknownTransaction, []) }
        guard label.verdict != nil else {
            guard let new = withdrawal(of: label.id, payment, by: label.source, number: label.number, at: time) else {
                return (.unchanged, [])
            }
            return (new.outcome, [new])
        }
        let latest = latestLabel(of: label.id, known, at: time)
        let isDated = label.labelledAtMicroseconds != ProposedLabel.undated
        if let latest {
            let countsByTime = isDated && control.clusterVersion >= .v0_3
            if latest.verdict == label.verdict {
                // Its time is news: a label with the other verdict may come that is dated between the two.
                guard countsByTime, label.labelledAtMicroseconds > latest.labelledAtMicroseconds else {
                    return (.unchanged, keeping(label, beneath: latest, payment, at: time))
                }
            } else if countsByTime, label.labelledAtMicroseconds < latest.labelledAtMicroseconds {
                return (.outdated, keeping(label, beneath: latest, payment, at: time))
            }
        }
        let new = LedgerLabel(
            number: label.number, id: label.id, userKey: payment.userKey, verdict: label.verdict,
            previous: latest?.verdict, source: label.source,
            labelledAtMicroseconds: isDated ? label.labelledAtMicroseconds : Self.date(after: latest, at: time),
            judged: payment.judged, body: payment.body, progress: progress(of: payment))
        return (new.outcome, [new])
    }

    /// The time of a label that is given now. It counts, even if the one before is dated a little ahead.
    static func date(after latest: LatestLabel?, at time: Int64) -> Int64 {
        let range = PaymentEvent.occurredAtRange
        return min(max(time, latest?.labelledAtMicroseconds ?? .min, range.lowerBound), range.upperBound)
    }

    mutating func take(_ label: LedgerLabel, _ event: LabelEvent?, at time: Int64, _ undo: inout LedgerUndo) {
        if let event {
            take(event, &undo)
            control.watches.count(event, of: label.judged)
        }
        undo.verdicts.append(remember(label, .pending(undo.ordinal)))
        insertNumber(of: label, at: time, &undo.index)
        control.reports.note(label)
    }

    mutating func take(_ event: LabelEvent, _ undo: inout LedgerUndo) {
        guard event.isNews else { return }
        undo.profiles.append(profiles.foldUndoably(event))
        profiles.counters.fold(event)
    }

    mutating func fold(_ event: LabelEvent) {
        guard event.isNews else { return }
        profiles.fold(event)
        profiles.counters.fold(event)
    }

    mutating func fold(
        _ labels: [LedgerLabel], _ time: Int64, at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) {
        let withBodies = labels.filter { !$0.body.isEmpty }
        let events = try bodyReader(sealer, at: time).events(of: withBodies)
        for (label, event) in zip(withBodies, events) {
            fold(event)
            control.watches.count(event, of: label.judged)
        }
        var inserted = IndexUndo()
        for label in labels {
            _ = remember(label, .settled(index))
            insertNumber(of: label, at: time, &inserted)
            control.reports.note(label)
        }
    }
}
