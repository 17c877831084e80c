import Detection
import Raft
public import Security

extension LedgerState {
    /// Makes the entry of the reports whose payments have no outcome yet. `known` and errors are as in `takeLabels`.
    public mutating func takeOutcomes(
        _ reports: [OutcomeReport], known: KnownPayments, nowMicroseconds: Int64, sealer: Sealer
    ) throws(LedgerError) -> Taken<[ReportResult]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var (results, news, known) = ([ReportResult](), [LedgerOutcome](), completing(known))
        var bodies = BodyReader(sealer: sealer, arrival: time, readsTexts: true)
        let undo = try propose { state, undo throws(LedgerError) in
            for (position, report) in reports.enumerated() {
                guard let payment = known.payments[report.id] else {
                    results.append(.unknownTransaction)
                    continue
                }
                let event = try bodies.event(report.id, payment.userKey, payment.body, group: position)
                if let before = payment.outcome?.outcome ?? event.outcome {
                    let isSameCode =
                        report.code == nil || report.code == payment.outcome?.code ?? event.texts?.outcomeCode
                    results.append(before == report.outcome && isSameCode ? .unchanged : .conflict)
                    continue
                }
                let new = LedgerOutcome(
                    report, userKey: payment.userKey, ruling: payment.ruling, body: payment.body)
                let (outcome, profile) = state.take(new, event, .pending(undo.ordinal))
                undo.outcomes.append(outcome)
                undo.profiles.append(profile)
                known.payments[report.id]?.outcome = report
                results.append(.accepted)
                news.append(new)
            }
            state.timeMicroseconds = time
            return !news.isEmpty
        }
        return Taken(.outcomes(timeMicroseconds: time, news), results, undo)
    }

    mutating func fold(_ news: [LedgerOutcome], _ time: Int64, at index: LogIndex, sealer: Sealer) throws(LedgerError) {
        var (bodies, events) = (bodyReader(sealer, at: time), [PaymentEvent]())
        for new in news { events.append(try bodies.event(new.report.id, new.userKey, new.body, group: events.count)) }
        for (new, event) in zip(news, events) { _ = take(new, event, .settled(index)) }
    }

    private mutating func take(
        _ new: LedgerOutcome, _ event: PaymentEvent, _ mark: EntryMark
    ) -> (GenerationalMap<TransactionID, Recent<OutcomeReport>>.Undo, Profiles.Undo) {
        let profile = profiles.fold(
            OutcomeEvent(
                PaymentFacts(event, new.ruling), becomes: event.with(new.report.outcome, code: new.report.code)))
        let recent = Recent(value: new.report, deletions: control.privacy.deletions)
        return (outcomes.set(new.report.id, recent, mark, at: timeMicroseconds), profile)
    }
}
