import Basics
import Detection
public import Security

/// An outcome with its payment decrypted.
struct OpenedOutcome {
    let outcome: LedgerOutcome
    let event: OutcomeEvent
}

extension LedgerState {
    /// Makes the entry of the reports that say something new. `known` and errors are as in `proposeLabels`.
    public mutating func proposeOutcomes(
        _ reports: [OutcomeReport], known: KnownPayments, nowMicroseconds: Int64,
        sealer: Sealer
    ) throws(LedgerError) -> Taken<[ReportResult]> {
        let time = max(nowMicroseconds, timeMicroseconds)
        var draft = OutcomeDraft(
            known: completing(known), sealer: sealer, sealingKey: control.rotation?.key
        )
        for key in reports.referenceKeys(sealer.blindIndex) {
            draft.holders[key] = knownKey(key)?.first
        }
        var results: [ReportResult] = []
        for (position, report) in reports.enumerated() { results.append(try draft.add(report, at: position)) }
        guard !draft.news.isEmpty else { return Taken(results) }
        let opened = try open(draft.news, at: time, sealer)
        let undo = applyAhead(at: time) { state, mark in state.apply(opened, mark) }
        return Taken(.outcomes(timeMicroseconds: time, draft.news), results, undo)
    }

    func open(_ outcomes: [LedgerOutcome], at time: Int64, _ sealer: Sealer) throws(LedgerError) -> [OpenedOutcome] {
        var bodies = bodyReader(sealer, at: time)
        var opened: [OpenedOutcome] = []
        for (position, outcome) in outcomes.enumerated() {
            opened.append(OpenedOutcome(outcome: outcome, event: try bodies.event(of: outcome, at: position)))
        }
        return opened
    }

    /// Applies an entry of outcomes.
    mutating func apply(_ outcomes: [OpenedOutcome], _ mark: EntryMark) {
        for opened in outcomes {
            profiles.fold(opened.event)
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

extension [OutcomeReport] {
    fileprivate func referenceKeys(_ blindIndex: BlindIndex) -> [IdempotencyKey] {
        compactMap(\.providerReference).map { IdempotencyKey(reference: $0, blindIndex) }
    }
}

/// What is new of the reports of one entry. Each report meets its payment as those before it have left it.
private struct OutcomeDraft {
    var known: KnownPayments
    let sealer: Sealer
    /// The state's. The sealer learns of a new key only when its activation is committed.
    let sealingKey: KeyID?
    /// The payments that have the reports' references.
    var holders: [IdempotencyKey: TransactionID] = [:]
    var news: [LedgerOutcome] = []

    mutating func add(_ report: OutcomeReport, at position: Int) throws(LedgerError) -> ReportResult {
        do {
            return try add(report)
        } catch let error as SecurityError {
            throw .sealedBody(group: position, id: report.id, cause: error)
        } catch {
            throw .malformedBody(group: position, id: report.id, reason: "\(error)")
        }
    }

    private mutating func add(_ report: OutcomeReport) throws -> ReportResult {
        let id = report.id
        guard let payment = known.payments[id] else { return .unknownTransaction }
        let before = try TransactionBody.open(payment.body, of: id, sealer).with(payment.outcome)
        var after = before
        let result = after.add(report)
        guard result == .accepted else { return result }

        let reference = report.providerReference.flatMap { before.references.contains($0) ? nil : $0 }
        let key = reference.map { IdempotencyKey(reference: $0, sealer.blindIndex) }
        if let key {
            if let holder = holders[key], holder != id { return .referenceTaken(by: holder) }
            holders[key] = id
        }
        var new = LedgerOutcome(
            OutcomeReport(id: id, outcome: report.outcome, code: after.outcomeCode), userKey: payment.userKey,
            ruling: payment.ruling, body: payment.body)
        new.earlier = payment.outcome
        new.verdict = payment.verdict
        let course = Course(payment.ruling, report.outcome)
        if before.outcome == nil, course != Course(payment.ruling, nil) { new.predictions = payment.predictions }
        if after.providerReference != before.providerReference || after.fields != before.fields {
            let body = try seal(after, of: id)
            new.amendment = Amendment(body: body, reference: key, fingerprint: payment.fingerprint)
            known.payments[id]?.body = body
        }
        known.payments[id]?.outcome = new.report
        news.append(new)
        return .accepted
    }

    private func seal(_ transaction: Transaction, of id: TransactionID) throws -> [UInt8] {
        // An invalid body could never be read again.
        if let fault = transaction.validate().first { throw fault }
        let body = TransactionBody.seal(TransactionBody.encode(transaction, sealer.blindIndex), of: id, sealer)
        guard let sealingKey, KeyID(ofSealed: body) != sealingKey else { return body }
        return try Resealer(sealer, to: sealingKey, from: sealer.ring.keyIDs).body(body, of: id)
    }
}
