import Basics
import Detection
public import Security

/// An outcome with its payment decrypted.
struct OpenedOutcome {
    let outcome: LedgerOutcome
    let event: OutcomeEvent
}

extension LedgerState {
    /// On the leader, makes an entry of the reports that say something new. `known` and errors are as in
    /// `proposeLabels`.
    public mutating func proposeOutcomes(
        _ reports: [OutcomeReport], known: KnownPayments, nowMicroseconds: Int64,
        sealer: Sealer
    ) throws(LedgerError) -> StateUpdate<[ReportResult]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var draft = ReportDraft(known, in: self, at: time, sealer: sealer)
        var results: [ReportResult] = []
        var newOutcomes: [OpenedOutcome] = []
        for (position, report) in reports.enumerated() {
            let (result, new) = try draft.add(report, at: position, in: self)
            results.append(result)
            if let new { newOutcomes.append(new) }
        }
        guard !newOutcomes.isEmpty else { return StateUpdate(results) }

        let undo = applyAhead(at: time) { state, mark in state.apply(newOutcomes, mark) }
        return StateUpdate(.outcomes(timeMicroseconds: time, newOutcomes.map(\.outcome)), results, undo)
    }

    func open(_ outcomes: [LedgerOutcome], at time: Int64, _ sealer: Sealer) throws(LedgerError) -> [OpenedOutcome] {
        var bodies = bodyReader(sealer, at: time)
        var opened: [OpenedOutcome] = []
        for (position, outcome) in outcomes.enumerated() { opened.append(try bodies.open(outcome, at: position)) }
        return opened
    }

    /// Applies an entry of outcomes.
    mutating func apply(_ outcomes: [OpenedOutcome], _ mark: EntryMark) {
        for opened in outcomes {
            profiles.apply(opened.event)
            control.watches.count(opened.event, opened.outcome.predictions)
            remember(opened.outcome, mark)
            insertReference(of: opened.outcome, opened.event)
        }
    }

    private mutating func insertReference(of new: LedgerOutcome, _ event: OutcomeEvent) {
        guard let amendment = new.amendment else { return }
        let payment = IndexedPayment(
            id: new.report.id, fingerprint: amendment.fingerprint, userKey: new.userKey,
            occurredAtMicroseconds: event.after.event.occurredAtMicroseconds,
            references: ReferenceKeys(amendment.reference))
        insertReferences(of: payment)
    }
}
