internal import Basics
internal import Detection
public import Security

/// A label with its payment decrypted.
struct OpenedLabel {
    let label: LedgerLabel
    /// Nil for a label without a body, which has no effect.
    let event: LabelEvent?
}

extension LedgerState {
    /// On the leader, drops the labels that say nothing new, and makes an entry of the rest. A label that comes again,
    /// because its answer was lost in an election, gets the same answer and is not applied on top of later labels.
    ///
    /// The label with the latest time counts, and of two with the same time the one that came last.
    ///
    /// `known` must cover all payments: see `isCovered`. A payment that it does not have is unknown. Throws if the body
    /// of a payment cannot be opened or understood, and the state is then as before.
    public mutating func proposeLabels(
        _ labels: [ProposedLabel], known: KnownPayments, nowMicroseconds: Int64, sealer: Sealer
    ) throws(LedgerError) -> StateUpdate<[LabelOutcome]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var draft = ReportDraft(known, in: self, at: time, sealer: sealer)
        var outcomes: [LabelOutcome] = []
        var newLabels: [OpenedLabel] = []
        for (position, label) in labels.enumerated() {
            let (outcome, new) = try draft.add(label, at: position, in: self)
            outcomes.append(outcome)
            newLabels += new
        }
        guard !newLabels.isEmpty else { return StateUpdate(outcomes) }

        let undo = applyAhead(at: time) { state, mark in state.apply(newLabels, at: time, mark) }
        return StateUpdate(.labels(timeMicroseconds: time, newLabels.map(\.label)), outcomes, undo)
    }

    /// Returns the answer to a label, and the labels that the log must hold for it, which may be none.
    func outcome(
        of label: ProposedLabel, _ known: KnownPayments, timeMicroseconds time: Int64
    ) -> (LabelOutcome, [LedgerLabel]) {
        guard let payment = known.payments[label.id] else { return (.unknownTransaction, []) }
        guard label.verdict != nil else {
            guard let new = withdrawal(of: label.id, payment, by: label.source, number: label.number, at: time) else {
                return (.unchanged, [])
            }
            return (new.outcome, [new])
        }
        let latest = known.latestLabel(of: label.id, at: time)
        let isDated = label.labelledAtMicroseconds != ProposedLabel.undated
        if let latest {
            if latest.verdict == label.verdict {
                // A later time is worth storing, because a label with the other verdict may come that is dated between
                // the two.
                guard isDated, label.labelledAtMicroseconds > latest.labelledAtMicroseconds else {
                    return (.unchanged, labelsPreserving(label, beneath: latest, payment, at: time))
                }
            } else if isDated, label.labelledAtMicroseconds < latest.labelledAtMicroseconds {
                return (.outdated, labelsPreserving(label, beneath: latest, payment, at: time))
            }
        }
        let new = LedgerLabel(
            number: label.number, id: label.id, userKey: payment.userKey, verdict: label.verdict,
            previous: latest?.verdict, source: label.source,
            labelledAtMicroseconds: isDated ? label.labelledAtMicroseconds : Self.date(after: latest, at: time),
            judged: payment.judged, body: payment.body, progress: payment.progress)
        return (new.outcome, [new])
    }

    /// Returns the time for an undated label. It is not before the latest label, so the new label counts even if that
    /// one is dated a little ahead.
    static func date(after latest: LatestLabel?, at time: Int64) -> Int64 {
        let range = PaymentEvent.occurredAtRange
        return min(max(time, latest?.labelledAtMicroseconds ?? .min, range.lowerBound), range.upperBound)
    }

    func open(_ labels: [LedgerLabel], at time: Int64, _ sealer: Sealer) throws(LedgerError) -> [OpenedLabel] {
        var bodies = bodyReader(sealer, at: time)
        var opened: [OpenedLabel] = []
        for (position, label) in labels.enumerated() {
            opened.append(try bodies.open(label, at: position))
        }
        return opened
    }

    /// Applies the labels of an entry of labels, of reviews or of an import.
    mutating func apply(_ labels: [OpenedLabel], at time: Int64, _ mark: EntryMark) {
        for opened in labels {
            if let event = opened.event {
                if event.isNews {
                    profiles.apply(event)
                    profiles.count(event)
                }
                let label = opened.label
                control.registry.endAllowances(after: event, on: label.id, ofUser: label.userKey)
                control.approvals.dropAllowances(after: event, on: label.id, ofUser: label.userKey, at: time)
                control.watches.count(event, of: label.judged)
            }
            remember(opened.label, mark)
            insertNumber(of: opened.label, at: time)
            control.reports.count(opened.label)
        }
    }
}
