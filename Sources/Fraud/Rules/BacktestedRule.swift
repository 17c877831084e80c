import Events
import Yams

/// A rule that gets figures of its own in a backtest.
public struct BacktestedRule: Sendable, Equatable {
    /// How it differs from the active rules.
    public enum Change: String, Sendable { case new, changed, removed, unchanged }

    /// The candidate's, or the active one if it is removed.
    public let rule: RuleDescription
    public let change: Change
    /// The active rule of this id approves payments.
    package let approved: Bool

    /// The rules that differ in more than their wording, and those in shadow.
    public static func all(in candidate: RuleProgram, against active: RuleProgram) throws(RuleError) -> [Self] {
        let new = try candidate.document()
        let old = try active.document()
        // A rule changes with the counters and the tables that it reads.
        var redefined = Set<String>()
        for counter in new.counters {
            let before = old.counters.first { $0.name == counter.name }
            if before?.entries != counter.entries { redefined.insert("counters." + counter.name) }
        }
        for table in new.tables {
            let before = old.tables.first { $0.name == table.name }
            if before?.other.bitPattern != table.other.bitPattern || before?.byCurrency != table.byCurrency {
                redefined.insert("amounts." + table.name)
            }
        }
        var found: [Self] = []
        for (rule, written) in zip(candidate.rules, new.rules) where rule.mode != .off {
            guard let before = old.rules.first(where: { $0.id == rule.id }) else {
                found.append(Self(rule: rule, change: .new, approved: false))
                continue
            }
            let names = written.when.text.split { !($0.isLetter || $0.isNumber || "._".contains($0)) }
            let isSame = written.acts(like: before) && !names.contains { redefined.contains(String($0)) }
            guard !isSame || rule.mode == .shadow else { continue }
            found.append(
                Self(rule: rule, change: isSame ? .unchanged : .changed, approved: before.decision == .approve))
        }
        let kept = Set(candidate.rules.filter { $0.mode != .off }.map(\.id))
        for rule in active.rules where rule.mode == .live && !kept.contains(rule.id) {
            found.append(Self(rule: rule, change: .removed, approved: rule.decision == .approve))
        }
        return found
    }
}

extension RuleDocument.Rule {
    fileprivate func acts(like other: Self) -> Bool {
        when.text == other.when.text && points == other.points && decision == other.decision
            && priority == other.priority && mode == other.mode
    }
}
