import Events
import Rules

/// Sorts the payments of a backtest by what the candidate, and each rule in question, would have done to them.
///
/// Payments wait for their labels, which the caller looks up for many at once.
public struct BacktestEffects: Sendable {
    /// How a payment was decided at its time.
    public struct Past: Sendable {
        let id: UInt128
        let atMicroseconds: Int64
        let decision: Decision
        let score: Float
        let rules: RuleProgram

        public init(id: UInt128, atMicroseconds: Int64, decision: Decision, score: Float, rules: RuleProgram) {
            (self.id, self.atMicroseconds) = (id, atMicroseconds)
            (self.decision, self.score, self.rules) = (decision, score, rules)
        }
    }

    private struct Key: Hashable, Sendable {
        let effect: BacktestGroup.Effect
        let rule: String?
    }

    /// Those of the whole change, then those of each rule.
    public private(set) var groups: [BacktestGroup] = []
    /// From the earliest payment to the latest, in microseconds.
    public private(set) var period: ClosedRange<Int64>?
    public private(set) var alertsBefore: UInt64 = 0
    public private(set) var alertsAfter: UInt64 = 0

    private let candidate: RuleProgram?
    private let changesApprovals: Bool
    private var places: [Key: Int] = [:]
    private var waiting: [(place: Int, payment: BacktestGroup.Payment)] = []

    /// - Parameter candidate: nil for the rules of the time.
    public init(candidate: RuleProgram?, rules: [BacktestedRule]) {
        self.candidate = candidate
        changesApprovals = rules.contains { $0.approved && $0.change != .unchanged }
        open([.stopped, .released, .switched, .budgetStopped, .budgetReleased, .approved], of: nil)
        for one in rules {
            if one.change != .removed { open([.fired], of: one) }
            // What points would do depends on the model and the budget, which see only live rules.
            if one.rule.mode == .live || one.rule.decision != nil { open([.stopped, .released], of: one) }
        }
    }

    private mutating func open(_ effects: [BacktestGroup.Effect], of rule: BacktestedRule?) {
        for effect in effects {
            places[Key(effect: effect, rule: rule?.rule.id)] = groups.count
            groups.append(BacktestGroup(effect, of: rule))
        }
    }

    /// The length of the period, and at least 1.
    public var days: Double {
        guard let period else { return 1 }
        return max(1, Double(period.upperBound - period.lowerBound) / 86_400e6)
    }

    /// - Parameter reasons: the codes of the stored reasons. Only some changed decisions need them.
    public mutating func note(
        _ now: Assessment, of event: PaymentEvent, _ then: Past, reasons: () throws -> [String]
    ) rethrows {
        let time = then.atMicroseconds
        let known: ClosedRange<Int64> = period ?? (time...time)
        period = min(known.lowerBound, time)...max(known.upperBound, time)
        if then.decision.isAlert { alertsBefore += 1 }
        if now.decision.isAlert { alertsAfter += 1 }
        let payment = BacktestGroup.Payment(
            id: then.id, decision: now.decision, currency: event.currency, exponent: event.minorUnitExponent,
            units: event.amountMinor, euros: event.amountEuros)
        let wasApproved = then.decision == .approve
        if wasApproved { add(payment, .approved) }
        let fired = now.fired.rules(of: candidate ?? then.rules)
        let live = fired.filter { $0.mode == .live }
        let effect: BacktestGroup.Effect = wasApproved ? .stopped : .released
        var causes = Set<String>()
        if wasApproved != (now.decision == .approve) {
            var codes: [String] = []
            if !wasApproved || now.choice != nil || changesApprovals { codes = try reasons() }
            let before = then.rules.rules.filter { codes.contains($0.id) }
            if isOfBudget(now, live, then, before) {
                add(payment, wasApproved ? .budgetStopped : .budgetReleased)
            } else {
                add(payment, effect)
                // Rules that push this way now, and those that pushed the other way then.
                for rule in live where (rule.decision == .approve) != wasApproved { causes.insert(rule.id) }
                for rule in before where (rule.decision == .approve) == wasApproved {
                    if !live.contains(where: rule.acts(like:)) { causes.insert(rule.id) }
                }
                for rule in causes { add(payment, effect, of: rule) }
            }
        } else if now.decision != then.decision {
            add(payment, .switched)
        }
        for rule in fired {
            var own = payment
            let isOverruled =
                now.reasons.contains(where: \.isOfBlock) || rule.yields(to: live, in: candidate ?? then.rules)
            if rule.mode == .shadow, let decision = rule.decision, !isOverruled {
                own.decision = decision
                // A rule leaves the model's block as it is, unless it approves.
                if (candidate ?? then.rules).language == .current, decision != .approve, now.decision == .block {
                    own.decision = .block
                }
                if wasApproved != (decision == .approve), !causes.contains(rule.id) { add(own, effect, of: rule.id) }
            }
            add(own, .fired, of: rule.id)
        }
    }

    /// Counts the payments that wait. Until then they are in no group.
    public mutating func settle(labels: ([UInt128]) throws -> [UInt128: Verdict]) rethrows {
        guard !waiting.isEmpty else { return }
        let known = try labels(Set(waiting.map(\.payment.id)).sorted())
        for (place, payment) in waiting { groups[place].add(payment, known[payment.id]) }
        waiting.removeAll(keepingCapacity: true)
    }

    private mutating func add(_ payment: BacktestGroup.Payment, _ effect: BacktestGroup.Effect, of rule: String? = nil)
    {
        if let place = places[Key(effect: effect, rule: rule)] { waiting.append((place, payment)) }
    }

    /// Whether the payment competed for the budget both times, and on the same footing.
    private func isOfBudget(
        _ now: Assessment, _ live: [RuleDescription], _ then: Past, _ before: [RuleDescription]
    ) -> Bool {
        guard now.choice != nil, then.decision == .approve || then.decision == .review, live.count == before.count,
            live.allSatisfy({ before.contains(where: $0.acts(like:)) })
        else { return false }
        var points = 0.0
        for rule in live { points = 1 - (1 - points) * (1 - rule.points) }
        guard (points >= then.rules.blockPoints) == (points >= (candidate ?? then.rules).blockPoints) else {
            return false
        }
        // Blocked payments teach no profile, so a new block moves the scores of others a little.
        return abs(now.score - then.score) <= 0.1 * max(now.score, then.score)
    }
}

extension RuleDescription {
    fileprivate func acts(like other: Self) -> Bool {
        id == other.id && points == other.points && decision == other.decision && priority == other.priority
    }

    fileprivate func yields(to others: [Self], in program: RuleProgram) -> Bool {
        var outcome = RuleOutcome()
        outcome.language = program.language
        for rule in others + [self] { outcome.add(rule.decision, priority: rule.priority) }
        return outcome.decision != decision
    }
}
