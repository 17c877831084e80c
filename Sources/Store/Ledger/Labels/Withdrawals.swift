import Basics
package import Detection

/// Where a payment's labels come from. An analyst's verdict can be withdrawn. Every other label is a report, such as a
/// chargeback, and the last one then counts again.
package struct LabelSources: Sendable, Equatable {
    package struct Report: Sendable, Equatable {
        /// It is nil if the report was withdrawn.
        let verdict: Verdict?
        let source: String
        let time: Int64
    }

    /// The source of an analyst's verdict begins with this.
    package static let verdictPrefix = "review:"

    /// The source of the newest label.
    package var newest: String?
    /// The newest label that is not an analyst's.
    private(set) var report: Report?

    package init() {}

    /// Compares bytes, as PostgreSQL does.
    package static func isAnalyst(_ source: String) -> Bool { source.utf8.starts(with: verdictPrefix.utf8) }

    package mutating func record(_ verdict: Verdict?, source: String, at time: Int64) {
        newest = source
        if !Self.isAnalyst(source) { report = Report(verdict: verdict, source: source, time: time) }
    }

    /// Adds what is known of later labels.
    mutating func add(_ later: LabelSources) {
        newest = later.newest ?? newest
        report = later.report ?? report
    }
}

/// How labels are withdrawn. In both functions, `payment` must come from `completing`.
extension LedgerState {
    /// Returns the label that withdraws the payment's present one, or nil if `source` can't do that. An analyst can
    /// withdraw any analyst's verdict, and another source only its own report.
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
    func labelsPreserving(_ label: ProposedLabel, beneath latest: LatestLabel, _ payment: KnownPayment, at time: Int64)
        -> [LedgerLabel]
    {
        guard !LabelSources.isAnalyst(label.source),
            let analyst = payment.sources.newest, LabelSources.isAnalyst(analyst)
        else { return [] }
        let isDated = label.labelledAtMicroseconds != ProposedLabel.undated
        let reportTime = isDated ? label.labelledAtMicroseconds : Self.date(after: latest, at: time)
        if let report = payment.sources.report, report.verdict != nil {
            let isNew =
                isDated && reportTime != report.time ? reportTime > report.time : label.verdict != report.verdict
            guard isNew else { return [] }
        }
        func row(_ verdict: Verdict?, _ source: String, _ time: Int64) -> LedgerLabel {
            LedgerLabel(
                id: label.id, userKey: payment.userKey, verdict: verdict, previous: verdict, source: source,
                labelledAtMicroseconds: time, judged: payment.judged, body: [])
        }
        return [
            row(label.verdict, label.source, reportTime),
            row(latest.verdict, analyst, max(latest.labelledAtMicroseconds, 0)),
        ]
    }
}
