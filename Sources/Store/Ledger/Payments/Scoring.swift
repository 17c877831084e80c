import Basics
import Detection

/// The leader's decisions about the payments of one entry.
///
/// Each payment must be judged by all before it, but judging many together costs less. So it counts the payments one by
/// one, and lets them wait for the judge until the next one would depend on one of their decisions.
struct Scoring: Decisions {
    private let judge: Judge
    private let proposed: [ProposedRecord]
    private let time: Int64
    private var mode: Ruling.Mode
    /// For an import, the mode of each payment.
    var ownModes: [Ruling.Mode]?
    /// The payments that may have overtaken earlier ones, which still wait in a stream.
    var outOfOrder: [Range<Int>] = []

    // What the payments that wait for the judge need afterwards.
    private var ownTimes: [Int64] = []
    private var lessons = Lessons()
    private var undecided = UndecidedEvents()

    /// A label may have ended an allowance since the last payment.
    private var followsReport = false
    private var tokens: [Token] = []
    /// In the order of the entry's payments.
    private(set) var judged: [Judge.Judged] = []

    init(_ proposed: [ProposedRecord], by judge: Judge, at time: Int64, mode: Ruling.Mode) {
        self.judge = judge
        self.proposed = proposed
        self.time = time
        self.mode = mode
    }

    var models: JudgingModels { judge.models }

    mutating func add(_ planned: PlannedEvent, at position: Int, of entry: OpenedPayments, to state: inout LedgerState)
    {
        let event = planned.event
        if followsReport {
            judge.adopt(state.control.registry)
            followsReport = false
        }
        if let own = ownModes?[position], own != mode {
            judgeWaiting(&state)
            mode = own
        }
        judgeWaiting(ifNeededBy: planned, &state)
        let isOutOfOrder = outOfOrder.contains { $0 ~= position }
        let token = state.profiles.stage(planned) { observation, history in
            guard isOutOfOrder else { return judge.stage(event, observation, history: history) }
            var marked = observation
            marked.counts.isOutOfOrder = true
            judge.stage(event, marked, history: history)
        }
        state.profiles.foldAttempt(event, token, &lessons)
        tokens.append(token)
        if let ownTime = entry.ownTime(ofPaymentAt: position) { ownTimes.append(ownTime) }
        undecided.append(planned, in: state.profiles.counters)
    }

    mutating func complete(_ report: OpenedReport, in state: inout LedgerState) -> OpenedReport {
        // To find out whether the report depends on the payments that wait would cost more than to judge them.
        if judged.count < tokens.count { judgeWaiting(&state) }
        followsReport = true
        guard let position = report.undecidedPayment else { return report }
        return report.decided(as: KnownPayment(record(at: position), models))
    }

    mutating func finish(_ entry: OpenedPayments, in state: inout LedgerState) -> [LedgerRecord] {
        judgeWaiting(&state)
        return proposed.indices.map { record(at: $0) }
    }

    private func record(at position: Int) -> LedgerRecord {
        LedgerRecord(
            proposed[position], judged[position].decision, token: tokens[position], scores: judged[position].scores)
    }

    /// Brings the profiles and counters of this event up to date.
    private mutating func judgeWaiting(ifNeededBy planned: PlannedEvent, _ state: inout LedgerState) {
        if lessons.areDue(before: planned.event) || undecided.areDue(before: planned, in: state.profiles.counters) {
            judgeWaiting(&state)
        }
    }

    private mutating func judgeWaiting(_ state: inout LedgerState) {
        let terms = state.control.registry.alertTerms(at: time, ownTimes: ownTimes)
        let latest = judge.judgeStaged(&state.control.budgets, terms, mode: mode)
        let rulings = latest.map(\.decision.ruling)
        state.profiles.learn(&lessons, rulings)
        undecided.count(rulings, in: &state.profiles)
        judged += latest
        ownTimes = []
    }
}
