import Basics
import Detection
public import Security

/// The leader's way through the events of one entry. It folds them one by one, so that each is judged by all before it,
/// and judges them together, which costs less.
struct Scoring {
    private let judge: Judge
    private let time: Int64
    private var ownTimes: [Int64] = []
    private(set) var tokens: [Token] = []
    private var judged: [Judge.Judged] = []

    init(_ judge: Judge, at time: Int64) { (self.judge, self.time) = (judge, time) }

    /// - Parameter ownTime: when an imported payment counts as accepted.
    mutating func take(
        _ events: [PaymentEvent], at position: Int, ownTime: Int64? = nil, _ state: inout LedgerState,
        _ undo: inout LedgerUndo
    ) {
        let event = events[position]
        state.profiles.prefetch(events, from: position)
        let token = state.profiles.stage(event, for: judge)
        undo.profiles.append(state.profiles.foldUndoably(event, token))
        tokens.append(token)
        if let ownTime { ownTimes.append(ownTime) }
        guard state.profiles.counters.readDecisions, let last = finish(&state.control).last else { return }
        state.profiles.counters.note(last.decision.decision, of: event)
    }

    /// The decisions about all events so far.
    mutating func finish(_ control: inout ControlState) -> [Judge.Judged] {
        judged += judge.judgeStaged(&control.budgets, within: control.registry.alertLimit, at: time, ownTimes: ownTimes)
        ownTimes = []
        return judged
    }
}

extension Profiles {
    /// Counts the event, and gives it to the judge with what was known before it.
    fileprivate mutating func stage(_ event: PaymentEvent, for judge: Judge) -> Token {
        let user = self[user: event.userKey]
        var observation = observe(event, user: user, merchant: self[merchant: event.merchantKey])
        observation.counts = counters.take(event)
        judge.stage(event, observation, history: user?.sequence ?? TokenSequence())
        return observation.token
    }
}

extension LedgerState {
    /// Every other node's way. What was known before the event is the same here as it was for the leader.
    mutating func fold(_ events: [PaymentEvent], at position: Int, _ record: LedgerRecord) {
        profiles.prefetch(events, from: position)
        profiles.fold(events[position], record.token ?? profiles.observe(events[position]).token)
        profiles.counters.fold(events[position], record.decision)
    }

    /// What the payment would get if it came next.
    public func dryRun(
        _ record: ProposedRecord, nowMicroseconds: Int64, sealer: Sealer, judge: Judge
    ) throws(LedgerError) -> ScoredDecision {
        let time = max(nowMicroseconds, timeMicroseconds)
        judge.adopt(control.registry)
        var (profiles, budgets) = (profiles, control.budgets)
        var bodies = bodyReader(sealer, at: time, merchantNames: judge.merchantNames)
        _ = profiles.stage(try bodies.event(record.id, record.userKey, record.body, group: 0), for: judge)
        return judge.withoutHits {
            judge.judgeStaged(&budgets, within: control.registry.alertLimit, at: time)[0].decision
        }
    }

    /// For the bodies of an entry of this time.
    func bodyReader(_ sealer: Sealer, at time: Int64, merchantNames: BlindIndex? = nil) -> BodyReader {
        // Version 0.1 folds any time that a payment gives, and no channel.
        BodyReader(
            sealer: sealer, merchantNames: merchantNames, arrival: control.clusterVersion < .v0_2 ? nil : time,
            readsTexts: control.registry.program.readsTexts)
    }
}
