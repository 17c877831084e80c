import Detection

/// Where the decisions about an entry's payments come from.
///
/// The leader makes them with `Scoring`, and for that it reads the features of each payment before it counts it. Every
/// other node finds them in the entry, and only counts. Both must leave the same profiles, counters and budgets.
protocol Decisions {
    var models: JudgingModels { get }

    /// Adds the entry's next payment to the profiles and counters.
    mutating func add(_ planned: PlannedEvent, at position: Int, of entry: OpenedPayments, to state: inout LedgerState)

    /// Completes an outcome or a label with the decision about its payment. The profiles have that decision on return.
    mutating func complete(_ report: OpenedReport, in state: inout LedgerState) -> OpenedReport

    /// Brings the alert budgets up to date, and returns all payments with their decisions.
    mutating func finish(_ entry: OpenedPayments, in state: inout LedgerState) -> [LedgerRecord]
}

/// The decisions of a committed entry, as a follower reads them from its records.
struct RecordedDecisions: Decisions {
    let records: [LedgerRecord]
    let models: JudgingModels

    func add(_ planned: PlannedEvent, at position: Int, of entry: OpenedPayments, to state: inout LedgerState) {
        state.profiles.apply(planned.event, records[position].token, records[position].ruling)
        state.profiles.count(planned, records[position].ruling)
    }

    func complete(_ report: OpenedReport, in state: inout LedgerState) -> OpenedReport { report }

    func finish(_ entry: OpenedPayments, in state: inout LedgerState) -> [LedgerRecord] {
        let ownTimes = entry.isImport ? records.indices.compactMap(entry.ownTime) : []
        let terms = state.control.registry.alertTerms(at: entry.timeMicroseconds, ownTimes: ownTimes)
        state.control.budgets.record(records, entry.events, by: models, terms)
        return records
    }
}
