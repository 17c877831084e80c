import Events
import Rules

/// What a backtest could not try. Without it, a rule that lacked its input would look harmless.
public struct BacktestGaps: Sendable {
    private let candidate: RuleProgram
    private let active: RuleProgram
    private let today: ValueLists
    private let listNames: [String]
    /// The fields that no payment has had so far.
    private var absentFields: [DeclaredField]
    private var payments = 0
    /// The number of payments that a model would score, but that came while none was active.
    private var withoutModel = 0
    /// What differed from today, and for how many payments.
    private var differences: [String: Int] = [:]
    /// The differences of the registry's revision that was seen last.
    private var current: (revision: UInt64, differences: [String])?

    public init(candidate: RuleProgram, active: RuleProgram, today: ValueLists) {
        self.candidate = candidate
        self.active = active
        self.today = today
        let codes = [candidate.code] + candidate.counters.map(\.code)
        listNames = Set(codes.flatMap(\.listNames)).sorted()
        absentFields = candidate.fields.filter { field in codes.contains { $0.fieldNames.contains(field.name) } }
    }

    /// Counts a payment of the period, with the rules and lists of its time.
    public mutating func add(
        _ event: PaymentEvent, isScored: Bool, rules: RuleProgram, lists: ValueLists, revision: UInt64
    ) {
        payments += 1
        if event.kind.isScored, !isScored { withoutModel += 1 }
        absentFields.removeAll { event.texts?[field: $0.nameBytes] != nil }
        if current?.revision != revision { current = (revision, differences(of: rules, lists)) }
        for difference in current?.differences ?? [] { differences[difference, default: 0] += 1 }
    }

    private func differences(of rules: RuleProgram, _ lists: ValueLists) -> [String] {
        var found: [String] = []
        for name in listNames {
            guard let now = today[name], !now.keys.isEmpty else { continue }
            if lists[name]?.kind != now.kind {
                found.append("the list \(name) did not exist yet, so rules were not tried with its entries")
            } else if lists[name] != now {
                found.append("the list \(name) had other entries than today, and rules were tried with those")
            }
        }
        if lists.rates != today.rates {
            found.append("the rates differed from today's, and rules were tried with those")
        }
        if rules.fingerprint != active.fingerprint {
            found.append("other rules were active than today, so their differences count as changes too")
        }
        return found
    }

    /// A sentence for each gap, for the backtest's report.
    public var sentences: [String] {
        guard payments > 0 else { return [] }
        var all = differences.sorted { $0.key < $1.key }.map { difference, count in
            "For \(count) of \(payments) payments \(difference)."
        }
        for name in listNames {
            if let list = today[name], list.kind != candidate.lists[name] {
                all.append("The list \(name) has another kind than the rules declare, so it matches nothing.")
            } else if today[name]?.keys.isEmpty != false, active.lists[name] == nil {
                all.append("The list \(name) has no entries to try.")
            }
        }
        all += absentFields.map { "No payment of the period had fields.\($0.name) when it was judged." }
        if candidate.readsModel, withoutModel > 0 {
            all.append("For \(withoutModel) of \(payments) payments no model was active, so its scores were unknown.")
        }
        for rule in candidate.rules where rule.mode == .shadow && rule.decision == nil {
            all.append("The points of \(rule.id) were not tried, because it is in shadow.")
        }
        return all
    }
}
