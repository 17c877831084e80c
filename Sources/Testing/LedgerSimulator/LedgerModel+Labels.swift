internal import Basics
internal import Detection
internal import Ledger

extension ProposedLabel {
    var isVerdict: Bool { source.hasPrefix("review:") }
}

extension LedgerModel.Label {
    /// Nil if it takes a label back.
    init?(_ label: ProposedLabel, at time: Int64) {
        guard let verdict = label.verdict else { return nil }
        self.init(verdict: verdict, at: time, isVerdict: label.isVerdict)
    }
}

/// Which label counts in the model.
extension LedgerModel {
    mutating func label(_ id: TransactionID, _ new: Label?) -> LabelOutcome {
        let before = payments[id]?.label?.verdict
        payments[id]?.label = new
        if new?.isVerdict != true { payments[id]?.report = new }
        if new?.verdict == .fraud, before != .fraud, let user = payments[id]?.user {
            settings.endAllowances(of: [user])
        }
        noteChange()
        return before == nil ? .accepted : before == new?.verdict ? .unchanged : .changed
    }

    /// Nil if there is nothing of this kind to take back.
    mutating func withdraw(_ id: TransactionID, isVerdict: Bool) -> LabelOutcome? {
        guard let payment = payments[id], payment.label?.isVerdict == isVerdict else { return nil }
        let report = isVerdict ? payment.report : nil
        count(report == nil ? Counted.withdrawn : Counted.reportRestored)
        return label(id, report)
    }

    /// Whether a label that does not count now is kept for when a verdict is taken back.
    mutating func keep(_ new: Label, of id: TransactionID, isDated: Bool) -> Bool {
        guard !new.isVerdict, payments[id]?.label?.isVerdict == true else { return false }
        if let report = payments[id]?.report {
            if report.verdict == new.verdict, !isDated || new.at <= report.at { return false }
            if isDated, new.at < report.at { return false }
        }
        payments[id]?.report = new
        noteChange()
        return true
    }
}
