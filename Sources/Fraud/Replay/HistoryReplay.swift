package import Detection

/// Applies past events to new profiles and counters, one at a time, and shows what was known before each payment.
///
/// A node reaches the same profiles when it applies its log. Everything that lives through history again does it here, so
/// a backtest, a training and an undo can't disagree about a payment. They differ only in which rules count:
///
/// - `LedgerHistoryReplay` follows the rules, lists and models of each time.
/// - `TrainingReplay` keeps to the rules that a new model is to have.
package struct HistoryReplay: Sendable {
    /// A payment that is counted, and waits for its ruling.
    package struct Encounter {
        /// As it was when it was decided.
        package var sent: PaymentEvent { planned.event }
        package let observation: Observation
        /// The user's payments before this one.
        package let history: TokenSequence
        fileprivate let event: PaymentEvent
        fileprivate let planned: PlannedEvent
    }

    package var profiles: Profiles

    /// - Parameter storage: nil keeps all profiles and counters in memory.
    package init(in storage: RecordStorage? = nil) { profiles = Profiles(in: storage) }

    /// Shows an event that is to be decided. `settle` must follow.
    ///
    /// - Parameter outcomeFollows: the event's own outcome counts as reported right after the decision.
    package mutating func meet(_ event: PaymentEvent, outcomeFollows: Bool = false) -> Encounter {
        let sent = outcomeFollows && event.outcome != nil ? event.withoutOutcome : event
        var planned = profiles.prepare(event)
        if sent.outcome != event.outcome { planned = profiles.counters.plan(sent) }
        var observation = profiles.observe(event)
        observation.counts = profiles.count(undecided: planned)
        let history = profiles[user: event.userKey]?.sequence ?? TokenSequence()
        return Encounter(observation: observation, history: history, event: event, planned: planned)
    }

    package mutating func settle(_ encounter: Encounter, as ruling: Ruling) {
        let event = encounter.event
        let sent = encounter.sent
        profiles.apply(event, encounter.observation.token, ruling)
        if profiles.counters.readDecisions { profiles.count(ruling, of: encounter.planned) }
        if sent.outcome != event.outcome {
            profiles.count(OutcomeEvent(PaymentFacts(sent, ruling), becomes: event))
        }
    }

    /// For an event that no model scores, and that need not be shown.
    package mutating func apply(_ event: PaymentEvent, _ ruling: Ruling) {
        profiles.apply(event, .zero, ruling)
        profiles.count(event, ruling)
    }

    package mutating func apply(_ outcome: OutcomeEvent) { profiles.apply(outcome) }

    package mutating func apply(_ label: LabelEvent) {
        guard label.isNews else { return }
        profiles.apply(label)
        profiles.count(label)
    }

    package mutating func erase(_ users: [UInt64]) {
        if !users.isEmpty { profiles.removeUsers(users) }
    }
}
