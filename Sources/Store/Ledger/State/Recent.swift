internal import Basics
internal import Detection

/// What memory knows of a payment's label, outcome or alert, for the time between a look-up in the database and its use.
///
/// It counts only until the next deletion, which may have removed the payment. A look-up counts only if it began after
/// that deletion, so the database then knows better. No checkpoint has it: a look-up waits for the entries that the
/// node's state began with.
struct Recent<Value: Sendable>: Sendable {
    let value: Value

    /// `PrivacyState.deletions` when it was written.
    var deletions: UInt64 = 0
    var labelledAtMicroseconds: Int64?
    /// For an outcome, the length of the payment's newest body.
    var bodyBytes: Int32 = 0
}

struct RecentLabel: Sendable {
    /// Nil: it was taken back.
    let verdict: Verdict?
    /// As far as memory has seen them.
    var sources = LabelSources()
}

/// The label that counts for a payment.
struct LatestLabel {
    let verdict: Verdict
    let labelledAtMicroseconds: Int64
}

extension KnownPayments {
    mutating func note(_ label: LedgerLabel) {
        payments[label.id]?.verdict = label.verdict
        payments[label.id]?.sources.note(label.verdict, source: label.source, at: label.labelledAtMicroseconds)
        labelledAtMicroseconds[label.id] = label.labelledAtMicroseconds
    }

    /// The answer must be completed by memory. `time` is that of the entry that is being made.
    func latestLabel(of id: TransactionID, at time: Int64) -> LatestLabel? {
        guard let verdict = payments[id]?.verdict else { return nil }
        let labelled = labelledAtMicroseconds[id] ?? .min
        // Stored labels may have any time. A mistyped year must not keep a label from being corrected.
        let isPossible = distrustsClock || labelled <= time + 2 * PaymentEvent.maximumLeadMicroseconds
        return LatestLabel(verdict: verdict, labelledAtMicroseconds: isPossible ? labelled : .min)
    }

    /// With the labels of an entry that was proposed.
    public func after(_ command: Command?) -> KnownPayments {
        var known = self
        for case let label? in (command?.reports ?? []).map(\.label) { known.note(label) }
        return known
    }
}

extension LedgerState {
    /// The database's answer with all that memory knows better. The leader decides by this.
    public func completing(_ answer: KnownPayments) -> KnownPayments {
        var known = answer
        for id in answer.payments.keys {
            if let recent = current(verdicts[id]) {
                known.payments[id]?.verdict = recent.value.verdict
                known.payments[id]?.sources.add(recent.value.sources)
                if let time = recent.labelledAtMicroseconds { known.labelledAtMicroseconds[id] = time }
            }
            if let recent = current(outcomes[id]) { known.payments[id]?.outcome = recent.value }
            known.payments[id]?.alert = standing(of: id, answer)
        }
        return known
    }

    /// Whether one of these payments has got an `Amendment` since the database answered, so that it must be asked again.
    /// Memory holds no bodies, because erasures and new keys would have to find them there.
    public func hasAmended(_ answer: KnownPayments) -> Bool {
        answer.payments.contains { id, payment in payment.body.count < current(outcomes[id])?.bodyBytes ?? 0 }
    }

    /// Nil if the payment is unknown or no alert.
    func standing(of id: TransactionID, _ known: KnownPayments) -> AlertStanding? {
        known.payments[id]?.alert.map { current(standings[id])?.value ?? $0 }
    }

    private func current<Value>(_ recent: Recent<Value>?) -> Recent<Value>? {
        recent?.deletions == control.privacy.deletions ? recent : nil
    }

    mutating func remember(_ label: LedgerLabel, _ mark: EntryMark) {
        let time = label.labelledAtMicroseconds
        var sources = current(verdicts[label.id])?.value.sources ?? LabelSources()
        sources.note(label.verdict, source: label.source, at: time)
        let value = RecentLabel(verdict: label.verdict, sources: sources)
        let recent = Recent(value: value, deletions: control.privacy.deletions, labelledAtMicroseconds: time)
        verdicts.set(label.id, recent, mark)
    }

    mutating func remember(_ outcome: LedgerOutcome, _ mark: EntryMark) {
        let body = outcome.amendment?.body ?? outcome.body
        let recent = Recent(value: outcome.report, deletions: control.privacy.deletions, bodyBytes: Int32(body.count))
        outcomes.set(outcome.report.id, recent, mark)
    }

    mutating func remember(_ review: LedgerReview, _ mark: EntryMark) {
        let recent = Recent(value: review.standing, deletions: control.privacy.deletions)
        standings.set(review.id, recent, mark)
    }
}
