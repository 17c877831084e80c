import Basics
public import Detection
public import Ledger
public import Security

/// Lives through the history again: the profiles and the registry as they were at each payment, by the code that made
/// them the first time. So what is scored by them is scored as it was then.
public struct LedgerHistoryReplay {
    public private(set) var profiles: Profiles
    public private(set) var registry = DetectionRegistry()
    private var opener: HistoryOpener
    private let sealer: Sealer
    private let trial: RuleProgram?
    private var trialCounters: TrialCounters?
    private var version = ClusterVersion.v0_1
    private var hasPayments = false

    /// - Parameters:
    ///   - configuration: the cluster's: what is forgotten when depends on it.
    ///   - merchantNames: for merchants that lists have by their names.
    ///   - trial: rules whose counters count from the beginning, beside those of the registry.
    ///   - today: the lists and rates with which they count.
    public init(
        configuration: LedgerConfiguration, sealer: Sealer, merchantNames: BlindIndex? = nil, trial: RuleProgram? = nil,
        today: ValueLists = ValueLists()
    ) {
        (self.sealer, self.trial) = (sealer, trial)
        profiles = Profiles(users: configuration.users, merchants: configuration.merchants, version: .v0_1)
        if let trial { trialCounters = TrialCounters(trial, today: today, in: &profiles.counters) }
        opener = HistoryOpener(sealer: sealer, merchantNames: merchantNames)
        opener.countsArrival = false
        opener.bodies.readsTexts = (trial ?? .standard).readsTexts
    }

    /// One payment as it was met.
    public struct Moment {
        public let transaction: HistoryTransaction
        public let event: PaymentEvent
        public let observation: Observation
        /// For the rules of the time. With a trial, `observation` has the counts for that.
        public let countsOfTheTime: Counts
        /// The user's tokens before it.
        public let history: TokenSequence
    }

    /// Takes the next thing in. A payment is shown to `body` before it is folded: the profiles and the registry are
    /// then as they were when it was judged. `body` returns the decision that profiles and counters are to count.
    public mutating func take(
        _ item: LedgerHistoryItem, of history: LedgerHistory,
        _ body: (Moment, borrowing LedgerHistoryReplay) throws -> Decision
    ) throws {
        switch item {
        case .transaction(let transaction):
            let event = try opener.event(of: transaction)
            var observation = profiles.observe(event)
            let counts = profiles.counters.take(event)
            observation.counts = trialCounters?.ofTrial(counts) ?? counts
            let tokens = profiles[user: event.userKey]?.sequence ?? TokenSequence()
            let decision = try body(
                Moment(
                    transaction: transaction, event: event, observation: observation,
                    countsOfTheTime: trialCounters?.ofTheTime(counts) ?? counts, history: tokens), self)
            profiles.fold(event, observation.token, decision)
            hasPayments = true
            guard profiles.counters.readDecisions else { return }
            profiles.counters.note(decision, of: event)
        case .label(let label):
            let event = try opener.event(of: label)
            guard event.isNews else { return }
            profiles.fold(event)
            profiles.counters.fold(event)
        case .outcome(let new, _):
            profiles.fold(new.report.outcome, code: new.report.code, of: try opener.event(of: new), new.decision)
        case .fill(let step, _):
            let parts = try profiles.counters.order(at: step.from).parts(of: history.payments(of: step), sealer)
            profiles.counters.fill(step, with: parts)
            adoptCounters()
        case .change(let change):
            let outcome = registry.apply(
                change.change, author: change.author, timeMicroseconds: change.changedAtMicroseconds)
            guard case .changed = outcome else { throw LedgerError.impossibleChange(index: change.logIndex) }
            if case .upgrade(let new, _) = change.change {
                (version, opener.countsArrival) = (new, true)
                profiles.upgrade(to: new)
            }
            guard version >= .v0_3 else { return }
            opener.bodies.readsTexts = trial?.readsTexts == true || registry.program.readsTexts || registry.blocksFields
            adoptCounters()
        }
    }

    private mutating func adoptCounters() {
        guard trial != nil else { return profiles.counters.adopt(registry, hasHistory: hasPayments) }
        let filling = hasPayments ? Filling(revision: registry.revision) : nil
        trialCounters?.follow(registry.program, lists: registry.valueLists, filling: filling, in: &profiles.counters)
    }
}

/// Opens what the history holds sealed: the numbers of payments and of what labels say of them.
public struct HistoryOpener {
    fileprivate var bodies: BodyReader
    /// Whether channels count and times are held against arrival, as in the ledger since version 0.2.
    fileprivate var countsArrival = true

    public init(sealer: Sealer, merchantNames: BlindIndex? = nil, readsTexts: Bool = false) {
        bodies = BodyReader(sealer: sealer, merchantNames: merchantNames, readsTexts: readsTexts)
    }

    public mutating func event(of outcome: LedgerOutcome) throws(LedgerError) -> PaymentEvent {
        try bodies.event(outcome.report.id, outcome.userKey, outcome.body, group: 0)
    }

    public mutating func event(of transaction: HistoryTransaction) throws(LedgerError) -> PaymentEvent {
        // An imported payment is stored with its own time, and did not arrive before those that it follows.
        if countsArrival { bodies.arrival = max(bodies.arrival ?? 0, transaction.acceptedAtMicroseconds) }
        return try bodies.event(transaction.id, transaction.userKey, transaction.body, group: 0)
    }

    public mutating func event(of label: HistoryLabel) throws(LedgerError) -> LabelEvent {
        LabelEvent(
            payment: try bodies.event(label.id, label.userKey, label.body, group: 0), verdict: label.verdict,
            previous: label.previous, labelledAtMicroseconds: label.labelledAtMicroseconds, course: label.course)
    }
}
