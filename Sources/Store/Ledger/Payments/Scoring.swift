import Basics
import Detection
import Security

/// The leader's decisions about the payments of one entry.
///
/// Each payment must be judged with all payments before it in the profiles, but judging many together costs less. So
/// `add` stages a payment with the judge, and applies at once only the updates that don't depend on its decision. The
/// others are pending updates. The staged payments are judged, and the pending updates applied, before anything could
/// notice the delay: a payment that depends on one of these decisions, a report, another mode, or the end of the entry.
///
/// `tokens` has an element for each payment that was added, and `judged` for each that was decided. The payments in
/// between are the staged ones. After `finish` there are none.
struct Scoring: Decisions {
    private let judge: Judge
    private let proposed: [ProposedRecord]
    private let time: Int64
    /// Nil until the upgrade to a version with encrypted reasons is finished.
    private let sealerOfReasons: Sealer?
    private var mode: Ruling.Mode
    /// For an import, the mode of each payment.
    var ownModes: [Ruling.Mode]?
    /// The payments that may have overtaken earlier ones, which still wait in a stream.
    var outOfOrder: [Range<Int>] = []

    // The next three belong to the staged payments, and `decideAndApplyStaged` empties them.

    /// For an import, when each payment counts as accepted. It stays empty for live payments.
    private var ownTimes: [Int64] = []
    /// What the profiles still lack.
    private var pendingUpdates = PendingUpdates()
    /// What the counters still lack.
    private var pendingCounts = UndecidedEvents()

    /// Whether a report came since the last payment. A label may end an allowance, so the judge must adopt the registry
    /// again.
    private var followsReport = false
    private var tokens: [Token] = []
    /// The decisions so far, in the order of the entry's payments.
    private(set) var judged: [Judge.Judged] = []

    init(
        _ proposed: [ProposedRecord], by judge: Judge, at time: Int64, mode: Ruling.Mode, in state: ControlState,
        _ sealer: Sealer
    ) {
        sealerOfReasons = state.clusterVersion.encryptsAllValues ? sealer : nil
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
            decideAndApplyStaged(&state)
            mode = own
        }
        decideAndApplyStaged(ifNeededBy: planned, &state)
        let isOutOfOrder = outOfOrder.contains { $0 ~= position }
        let token = state.profiles.stage(planned) { observation, history in
            guard isOutOfOrder else { return judge.stage(event, observation, history: history) }
            var marked = observation
            marked.counts.isOutOfOrder = true
            judge.stage(event, marked, history: history)
        }
        state.profiles.applyAttempt(event, token, &pendingUpdates)
        tokens.append(token)
        if let ownTime = entry.ownTime(ofPaymentAt: position) { ownTimes.append(ownTime) }
        pendingCounts.append(planned, in: state.profiles.counters)
    }

    mutating func complete(_ report: OpenedReport, in state: inout LedgerState) -> OpenedReport {
        // Finding out whether the report depends on the staged payments would cost more than judging them.
        if judged.count < tokens.count { decideAndApplyStaged(&state) }
        followsReport = true
        guard let position = report.undecidedPayment else { return report }
        return report.decided(as: KnownPayment(record(at: position), models))
    }

    mutating func finish(_ entry: OpenedPayments, in state: inout LedgerState) -> [LedgerRecord] {
        decideAndApplyStaged(&state)
        return proposed.indices.map { record(at: $0) }
    }

    private func record(at position: Int) -> LedgerRecord {
        var record = LedgerRecord(
            proposed[position], judged[position].decision, token: tokens[position], scores: judged[position].scores)
        if let sealerOfReasons { record.sealReasons(of: judged[position].assessment, sealerOfReasons) }
        return record
    }

    /// Judges the staged payments if the profiles or counters of this event depend on their decisions.
    private mutating func decideAndApplyStaged(ifNeededBy planned: PlannedEvent, _ state: inout LedgerState) {
        let isNeeded =
            pendingUpdates.areDue(before: planned.event)
            || pendingCounts.areDue(before: planned, in: state.profiles.counters)
        if isNeeded { decideAndApplyStaged(&state) }
    }

    /// Judges the staged payments, and applies the pending updates of profiles and counters.
    private mutating func decideAndApplyStaged(_ state: inout LedgerState) {
        let terms = state.control.registry.alertTerms(at: time, ownTimes: ownTimes)
        let newlyJudged = judge.judgeStaged(&state.control.budgets, terms, mode: mode)
        let rulings = newlyJudged.map(\.decision.ruling)
        state.profiles.applyDecisions(&pendingUpdates, rulings)
        pendingCounts.count(rulings, in: &state.profiles)
        judged += newlyJudged
        ownTimes = []
    }
}
