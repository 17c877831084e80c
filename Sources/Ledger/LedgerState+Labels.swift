internal import Basics
internal import Detection
internal import Raft
public import Security

/// Labels of payments, and reviews of their alerts.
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
                let (outcome, new) = state.outcome(of: label, known, timeMicroseconds: time)
                outcomes.append(outcome)
                guard let new else { continue }
                state.take(new, try bodies.event(of: new, at: position), &undo)
                known.note(new)
                news.append(new)
            }
            state.timeMicroseconds = time
            return !news.isEmpty
        }
        return Taken(.labels(timeMicroseconds: time, news), outcomes, undo)
    }

    /// The second is nil if nothing is to be done.
    private func outcome(
        of label: ProposedLabel, _ known: KnownPayments, timeMicroseconds time: Int64
    ) -> (LabelOutcome, LedgerLabel?) {
        if let outcome = takenLabels[label.number] { return (outcome, nil) }
        guard let payment = known.payments[label.id] else { return (.unknownTransaction, nil) }
        let latest = latestLabel(of: label.id, known, at: time)
        let isDated = label.labelledAtMicroseconds != ProposedLabel.undated
        if let latest {
            let countsByTime = isDated && clusterVersion >= .v0_3
            if latest.verdict == label.verdict {
                // Its time is news: a label with the other verdict may come that is dated between the two.
                guard countsByTime, label.labelledAtMicroseconds > latest.labelledAtMicroseconds else {
                    return (.unchanged, nil)
                }
            } else if countsByTime, label.labelledAtMicroseconds < latest.labelledAtMicroseconds {
                return (.outdated, nil)
            }
        }
        let new = LedgerLabel(
            number: label.number, id: label.id, userKey: payment.userKey, verdict: label.verdict,
            previous: latest?.verdict, source: label.source,
            labelledAtMicroseconds: isDated ? label.labelledAtMicroseconds : Self.date(after: latest, at: time),
            judged: payment.judged, body: payment.body)
        return (new.outcome, new)
    }

    /// The time of a label that is given now. It counts, even if the one before is dated a little ahead.
    private static func date(after latest: LatestLabel?, at time: Int64) -> Int64 {
        let range = PaymentEvent.occurredAtRange
        return min(max(time, latest?.labelledAtMicroseconds ?? .min, range.lowerBound), range.upperBound)
    }

    /// What closes the alerts of labelled payments, which need no analyst any more; to be taken right after the labels.
    ///
    /// Reviews like an analyst's, in an entry of their own: version 0.1 folds them too.
    public func reviewsThatClose(
        alertsOf labels: [ProposedLabel], _ outcomes: [LabelOutcome], known: KnownPayments
    ) -> [ProposedReview] {
        var closed: Set<TransactionID> = []
        return zip(labels, outcomes).compactMap { label, outcome in
            guard let standing = standing(of: label.id, known), standing.state == .open || standing.state == .assigned,
                // An analyst may have taken the alert up again, and the same labels may come every day.
                outcome == .accepted || outcome == .changed || standing.revision == 0,
                let latest = latestLabel(of: label.id, known, at: timeMicroseconds), closed.insert(label.id).inserted
            else { return nil }
            return ProposedReview(
                number: UInt128(label.number), id: label.id,
                author: "label:\(label.source)".bounded(toBytes: Command.maximumAuthorBytes),
                action: latest.verdict == .fraud ? .confirm : .dismiss, expecting: nil, note: nil)
        }
    }

    private mutating func take(_ label: LedgerLabel, _ event: LabelEvent, _ undo: inout LedgerUndo) {
        if event.isNews { undo.profiles.append(profiles.foldUndoably(event)) }
        undo.verdicts.append(remember(label, .pending(undo.ordinal)))
        if let number = label.number { undo.takenLabels.append(takenLabels.set(number, label.outcome)) }
        reports.note(label)
    }

    mutating func fold(
        _ labels: [LedgerLabel], _ time: Int64, at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) {
        let events = try bodyReader(sealer, at: time).events(of: labels)
        for (label, event) in zip(labels, events) {
            if event.isNews { profiles.fold(event) }
            _ = remember(label, .settled(index))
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
        var (news, known) = ([LedgerReview](), completing(known))
        let undo = try propose { state, undo throws(LedgerError) in
            var bodies = state.bodyReader(sealer, at: time)
            for (position, review) in reviews.enumerated() {
                let (outcome, new) = state.outcome(of: review, known, timeMicroseconds: time)
                outcomes.append(outcome)
                guard let new else { continue }
                if let label = new.label {
                    state.take(label, try bodies.event(of: label, at: position), &undo)
                    known.note(label)
                }
                known.payments[new.id]?.alert = new.standing
                undo.standings.append(state.remember(new, .pending(undo.ordinal)))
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
        guard let payment = known.payments[review.id], let standing = standing(of: review.id, known) else {
            return (.unknownAlert, nil)
        }
        if standing.lastReview == review.number { return (.repeated(standing), nil) }
        if let expecting = review.expecting, expecting != standing.revision { return (.conflict(standing), nil) }
        var label: LedgerLabel?
        let latest = latestLabel(of: review.id, known, at: time)
        if let verdict = review.action.verdict, verdict != latest?.verdict {
            label = LedgerLabel(
                id: review.id, userKey: payment.userKey, verdict: verdict, previous: latest?.verdict,
                source: LedgerReview.labelSource(of: review.author),
                labelledAtMicroseconds: Self.date(after: latest, at: time), judged: payment.judged, body: payment.body)
        }
        let new = LedgerReview(
            id: review.id, author: review.author, action: review.action, note: review.note,
            standing: standing.after(review), label: label)
        return (.reviewed(new.standing, label: review.action.verdict == nil ? nil : label?.outcome ?? .unchanged), new)
    }

    mutating func fold(
        _ reviews: [LedgerReview], _ time: Int64, at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) {
        try fold(reviews.compactMap(\.label), time, at: index, sealer: sealer)
        for review in reviews { _ = remember(review, .settled(index)) }
    }
}

extension LabelEvent {
    /// False for a label that only gives a verdict a later time.
    var isNews: Bool { verdict != previous }
}
