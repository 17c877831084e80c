import Events
import Rules

/// Rules against the frauds that got through: found on earlier days, and judged on later ones.
package struct RuleSuggestions: Sendable {
    /// Whole days in UTC, with their approved payments.
    package struct Period: Sendable {
        /// Since 1970.
        package let days: ClosedRange<Int64>
        package fileprivate(set) var payments = 0
        package fileprivate(set) var frauds = 0

        /// The precision of a rule that picks payments at random.
        package var chance: Double { Double(frauds) / Double(max(1, payments)) }

        /// The midnight after it, in microseconds.
        fileprivate var end: Int64 { (days.upperBound + 1) * Limits.dayMicroseconds }

        /// Counts the payment if it belongs to the period.
        fileprivate mutating func take(_ time: Int64, _ isFraud: Bool) -> Bool {
            guard days.contains(time / Limits.dayMicroseconds) else { return false }
            payments += 1
            if isFraud { frauds += 1 }
            return true
        }
    }

    /// Takes an approved event with what was known before it, its time in microseconds, and its final label.
    package typealias Visitor = (PaymentEvent, Observation, _ time: Int64, _ isFraud: Bool) -> Void

    package static let maximumFrauds = 500_000
    private static let minimumFrauds = 20
    private static let maximumCandidates = 16

    package private(set) var earlier: Period?
    package private(set) var later: Period?
    /// The number of rules that were judged on the later days.
    package private(set) var tried = 0
    package private(set) var proposals: [SuggestionResult] = []
    /// Why there are no proposals.
    package private(set) var reason: String?

    /// - Parameters:
    ///   - rules: they declare the fields and counters.
    ///   - fraudTimes: those of the approved payments that are labelled as fraud.
    ///   - check: may throw to end the search.
    ///   - replay: folds the history with the counters of the given rules. It is called up to twice. It may stop after
    ///     the last payment whose time is before `end`.
    package init(
        rules: RuleProgram, fraudTimes: [Int64], check: () throws -> Void = {},
        replay: (RuleProgram, _ end: Int64, Visitor) throws -> Void
    ) throws {
        guard var (earlier, later) = periods(fraudTimes) else { return }
        let lists = ValueLists()
        var sample = SuggestionSample(rules)
        try replay(rules, earlier.end) { event, observation, time, isFraud in
            guard event.kind == .payment, earlier.take(time, isFraud) else { return }
            sample.add(rules.context(for: event, observation, lists: lists).context, isFraud: isFraud)
        }
        self.earlier = earlier

        var miner = RuleMiner(sample)
        var candidates: [SuggestedRule] = []
        for _ in 0..<Self.maximumCandidates {
            try check()
            guard let conditions = miner.next() else { break }
            let rule = SuggestedRule(when: (["kind == payment"] + conditions).joined(separator: " and "))
            if !rules.rules.contains(where: { $0.id == rule.id }) { candidates.append(rule) }
        }
        guard !candidates.isEmpty else {
            reason = "No new rule fits the frauds of several customers on the earlier days."
            return
        }

        var trial = try SuggestionTrial(candidates, beside: rules)
        let program = trial.program
        try replay(program, later.end) { event, observation, time, isFraud in
            guard event.kind == .payment, later.take(time, isFraud) else { return }
            trial.add(program.context(for: event, observation, lists: lists).context, isFraud: isFraud)
        }
        (self.later, tried, proposals) = (later, candidates.count, trial.proposals(chance: later.chance))
        if proposals.isEmpty {
            reason = "No new rule from the earlier days was clearly better than chance on the later days."
        }
    }

    /// Splits at the midnight that leaves the earlier days closest to 60 % of the frauds, or gives the `reason`.
    private mutating func periods(_ fraudTimes: [Int64]) -> (Period, Period)? {
        let days = fraudTimes.map { $0 / Limits.dayMicroseconds }.sorted()
        let (least, wanted) = (SuggestionTrial.minimumCustomers, days.count * 3 / 5)
        let splits = days.indices.dropFirst(least).dropLast(least - 1).filter { days[$0] != days[$0 - 1] }
        if days.count < Self.minimumFrauds {
            reason =
                "Too few approved payments are labelled as fraud: \(days.count) of the \(Self.minimumFrauds) needed."
        } else if days.count > Self.maximumFrauds {
            reason = "More than \(Self.maximumFrauds) approved payments are labelled as fraud. Choose a shorter period."
        } else if let split = splits.min(by: { abs($0 - wanted) < abs($1 - wanted) }) {
            let last = days[split - 1]
            return (Period(days: days[0]...last), Period(days: (last + 1)...days[days.count - 1]))
        } else {
            reason = "Nearly all frauds that got through are of one day, so no later days can test a rule."
        }
        return nil
    }
}
