import Basics
package import Detection

/// Where a payment's labels come from. An analyst's verdict can be taken back. Every other label is a report, such as a
/// chargeback, and the last one then counts again.
package struct LabelSources: Sendable, Equatable {
    package struct Report: Sendable, Equatable {
        /// Nil: it was taken back.
        let verdict: Verdict?
        let source: String
        let time: Int64
    }

    /// Begins the source of an analyst's verdict.
    package static let verdictPrefix = "review:"

    /// The source of the newest label.
    package var newest: String?
    private(set) var report: Report?

    package init() {}

    /// Compares bytes, as PostgreSQL does.
    package static func isAnalyst(_ source: String) -> Bool { source.utf8.starts(with: verdictPrefix.utf8) }

    package mutating func note(_ verdict: Verdict?, source: String, at time: Int64) {
        newest = source
        if !Self.isAnalyst(source) { report = Report(verdict: verdict, source: source, time: time) }
    }

    /// Adds what is known of later labels.
    mutating func add(_ later: LabelSources) {
        newest = later.newest ?? newest
        report = later.report ?? report
    }
}

/// `payment` must be completed by memory.
extension LedgerState {
    /// The label that takes the payment's present one back; nil if `source` can't. An analyst takes back any analyst's
    /// verdict, and another source only its own report.
    func withdrawal(
        of id: TransactionID, _ payment: KnownPayment, by source: String, number: UInt64? = nil, at time: Int64
    ) -> LedgerLabel? {
        guard payment.verdict != nil, let present = payment.sources.newest else {
            return nil
        }
        let isVerdict = LabelSources.isAnalyst(present)
        guard isVerdict ? LabelSources.isAnalyst(source) : source == present else { return nil }
        let report = isVerdict && payment.sources.report?.verdict != nil ? payment.sources.report : nil
        return LedgerLabel(
            number: number, id: id, userKey: payment.userKey, verdict: report?.verdict, previous: payment.verdict,
            source: report?.source ?? source, labelledAtMicroseconds: report?.time ?? Self.date(after: nil, at: time),
            judged: payment.judged, body: payment.body,
            course: payment.ruling.decision.course(after: payment.outcome?.outcome), progress: payment.progress
        )
    }

    /// Keeps a report that changes nothing while an analyst's verdict counts. Returns two labels without an effect: the
    /// report, and the verdict again, because the newest label is the one that counts. They have no bodies, so that
    /// the entry stays within its limit.
    func keeping(_ label: ProposedLabel, beneath latest: LatestLabel, _ payment: KnownPayment, at time: Int64)
        -> [LedgerLabel]
    {
        guard !LabelSources.isAnalyst(label.source),
            let analyst = payment.sources.newest, LabelSources.isAnalyst(analyst)
        else { return [] }
        let isDated = label.labelledAtMicroseconds != ProposedLabel.undated
        let own = isDated ? label.labelledAtMicroseconds : Self.date(after: latest, at: time)
        if let report = payment.sources.report, report.verdict != nil {
            let isNews = isDated && own != report.time ? own > report.time : label.verdict != report.verdict
            guard isNews else { return [] }
        }
        func row(_ verdict: Verdict?, _ source: String, _ time: Int64) -> LedgerLabel {
            LedgerLabel(
                id: label.id, userKey: payment.userKey, verdict: verdict, previous: verdict, source: source,
                labelledAtMicroseconds: time, judged: payment.judged, body: [])
        }
        return [
            row(label.verdict, label.source, own), row(latest.verdict, analyst, max(latest.labelledAtMicroseconds, 0)),
        ]
    }
}
