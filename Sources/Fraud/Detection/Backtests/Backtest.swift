import Events
import Rules

/// A candidate's result for one payment.
public struct BacktestVerdict: Sendable, Equatable {
    public let decision: Decision
    /// Ids of the live rules that fired. The codes of all reasons may be passed, because other codes are ignored.
    public let fired: [String]
    /// Ids of the rules in shadow mode that fired.
    public let inShadow: [String]

    public init(decision: Decision, fired: [String], inShadow: [String] = []) {
        self.decision = decision
        self.fired = fired
        self.inShadow = inShadow
    }
}

/// Compares a candidate's decisions on past payments with the decisions of the time.
///
/// The caller judges the payments, with the engine for live payments. Verdicts depend only on their context, so a
/// candidate that equals the rules of the time makes the same decisions.
public struct Backtest: Sendable {
    /// The most days that get their own counts. Payments of further days count only in the totals.
    public static let maximumDays = 400
    /// The most examples that are kept for each change of decision.
    public static let examplesPerChange = 10

    /// The most rules that get their own counts if no candidate is given.
    public static let maximumRules = 2 * RuleProgram.maximumRules

    /// The index in `totals.rules` for each rule's id.
    private var ruleIndexes: [String: Int] = [:]
    /// Without a candidate, a rule is added to the report when it first fires.
    private let collectsRules: Bool
    private var totals: BacktestReport
    /// The index in `totals.days` for each day since 1970.
    private var dayIndexes: [Int64: Int] = [:]

    /// - Parameter rules: the candidate; nil: the rules of the time, which are collected as they fire.
    public init(rules candidate: RuleProgram?) {
        let rules = candidate?.rules ?? []
        for (index, rule) in rules.enumerated() { ruleIndexes[rule.id] = index }
        collectsRules = candidate == nil
        totals = BacktestReport(
            fingerprint: candidate?.fingerprint ?? "",
            rules: rules.map { BacktestReport.Rule(id: $0.id, mode: $0.mode, hits: 0) })
    }

    /// Counts one payment's verdict; `stored` is the decision of the time. The time must not be before 1970.
    public mutating func add(
        _ verdict: BacktestVerdict, stored: Decision, id: String, atMicroseconds: Int64
    ) {
        totals.payments += 1
        totals.overlap[Int(stored.rawValue)][Int(verdict.decision.rawValue)] += 1
        let day = dayIndex(atMicroseconds / Limits.dayMicroseconds)
        if let day {
            totals.days[day].payments += 1
            totals.days[day].decisions[Int(verdict.decision.rawValue)] += 1
        } else {
            totals.paymentsOfFurtherDays += 1
        }
        for rule in verdict.fired { count(rule, .live, day) }
        for rule in verdict.inShadow { count(rule, .shadow, day) }
        if stored != verdict.decision { addExample(id, stored, verdict) }
    }

    public mutating func add(_ assessment: Assessment, stored: Decision, id: String, atMicroseconds: Int64) {
        let verdict = BacktestVerdict(
            decision: assessment.decision, fired: assessment.reasons.map(\.code),
            inShadow: assessment.shadowHits.map(\.rule))
        add(verdict, stored: stored, id: id, atMicroseconds: atMicroseconds)
    }

    public var report: BacktestReport {
        var report = totals
        report.days.sort { $0.day < $1.day }
        for day in report.days.indices { report.days[day].makeRoom(for: report.rules.count) }
        return report
    }

    private mutating func count(_ rule: String, _ mode: RuleMode, _ day: Int?) {
        guard let index = ruleIndex(of: rule, mode) else { return }
        totals.rules[index].hits += 1
        guard let day else { return }
        totals.days[day].makeRoom(for: index + 1)
        totals.days[day].hits[index] += 1
    }

    /// Nil for a code that names no rule of the report, such as a reason of the model.
    private mutating func ruleIndex(of rule: String, _ mode: RuleMode) -> Int? {
        if let known = ruleIndexes[rule] { return known }
        guard collectsRules, Ruling.Note(rawValue: rule) == nil, !RuleProgram.isReserved(rule),
            !RuleProgram.laterReasons.contains(rule),
            totals.rules.count < Self.maximumRules
        else { return nil }
        ruleIndexes[rule] = totals.rules.count
        totals.rules.append(BacktestReport.Rule(id: rule, mode: mode, hits: 0))
        return totals.rules.count - 1
    }

    private mutating func addExample(_ identifier: String, _ then: Decision, _ verdict: BacktestVerdict) {
        let alike = totals.examples.count { $0.then == then && $0.now == verdict.decision }
        guard alike < Self.examplesPerChange else { return }
        totals.examples.append(
            BacktestReport.Example(
                identifier: identifier, then: then, now: verdict.decision,
                fired: (verdict.fired + verdict.inShadow).filter { ruleIndexes[$0] != nil }))
    }

    private mutating func dayIndex(_ day: Int64) -> Int? {
        if let known = dayIndexes[day] { return known }
        guard totals.days.count < Self.maximumDays else { return nil }
        dayIndexes[day] = totals.days.count
        totals.days.append(BacktestReport.Day(day: day))
        return totals.days.count - 1
    }
}

public struct BacktestReport: Sendable, Equatable {
    public struct Rule: Sendable, Equatable {
        public let id: String
        public let mode: RuleMode
        /// Payments on which it fired.
        public internal(set) var hits: UInt64
    }

    public struct Day: Sendable, Equatable {
        /// Days since 1970-01-01 UTC.
        public let day: Int64
        public internal(set) var payments: UInt64 = 0
        /// The candidate's decisions, by `Decision.rawValue`.
        public internal(set) var decisions: [UInt64]
        /// The hits of each of the report's `rules`, in their order.
        public internal(set) var hits: [UInt64] = []

        init(day: Int64) {
            self.day = day
            decisions = Array(repeating: 0, count: Decision.allCases.count)
        }

        mutating func makeRoom(for ruleCount: Int) {
            while hits.count < ruleCount { hits.append(0) }
        }
    }

    /// A payment on which the candidate decides differently.
    public struct Example: Sendable, Equatable {
        public let identifier: String
        public let then: Decision
        public let now: Decision
        /// Ids of the candidate's rules that fired, shadow mode included.
        public let fired: [String]
    }

    /// The fingerprint of the candidate's text; empty without a candidate.
    public let fingerprint: String
    public internal(set) var payments: UInt64 = 0
    /// Payments of days beyond `Backtest.maximumDays`. They count everywhere except in `days`.
    public internal(set) var paymentsOfFurtherDays: UInt64 = 0
    /// The rules, in the order of the text, or without a candidate in the order of their first hits.
    public internal(set) var rules: [Rule]
    /// Sorted by day.
    public internal(set) var days: [Day] = []
    /// Payments by the decision of the time (row) and the candidate's (column), both by `Decision.rawValue`.
    public internal(set) var overlap: [[UInt64]]
    /// The first `Backtest.examplesPerChange` of each change of decision.
    public internal(set) var examples: [Example] = []

    init(fingerprint: String, rules: [Rule]) {
        self.fingerprint = fingerprint
        self.rules = rules
        let count = Decision.allCases.count
        overlap = Array(repeating: Array(repeating: 0, count: count), count: count)
    }

    /// The number of payments that the candidate decides as they were decided at the time.
    public var agreements: UInt64 { Decision.allCases.reduce(0) { $0 + overlap[Int($1.rawValue)][Int($1.rawValue)] } }
}
