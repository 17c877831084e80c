import Detection
import Ledger

/// The figures of the monthly report to which one payment adds. docs/analyse/report.md defines them for readers.
///
/// The raw values are in the table `daily_figures`. A change of their meaning needs a migration that empties it.
package struct Measures: OptionSet, Hashable, Sendable {
    package let rawValue: Int32

    package init(rawValue: Int32) { self.rawValue = rawValue }

    package static let authorised = Measures(rawValue: 1)
    package static let fraud = Measures(rawValue: 2)
    /// The newest label is a fraud that no analyst gave.
    package static let reported = Measures(rawValue: 4)
    /// The decision was review, block, or a challenge with an alert, whether or not it was enforced.
    package static let flagged = Measures(rawValue: 8)
    /// It has a label, or went through and so would get a chargeback.
    package static let known = Measures(rawValue: 16)
    /// Also a block that was found legitimate, which the report counts apart.
    package static let stopped = Measures(rawValue: 32)
    package static let reviewed = Measures(rawValue: 64)

    /// The decision was block, whether or not it was enforced.
    package var isBlock: Bool { contains(.flagged) && !contains(.reviewed) }
    /// It was stopped, and then labelled legitimate.
    package var isWronglyStopped: Bool { contains([.stopped, .known]) && !contains(.fraud) }

    init(_ ruling: Ruling, _ outcome: PaymentOutcome?, _ verdict: Verdict?, source: String?) {
        self = []
        let wentThrough = Course(ruling, outcome) == .wentThrough
        if wentThrough { insert(.authorised) }
        if verdict == .fraud { insert(.fraud) }
        if verdict == .fraud, source.map(LabelSources.isAnalyst) == false { insert(.reported) }
        if ruling.isFlagged { insert(.flagged) }
        if ruling.isFlagged, ruling.decision != .block { insert(.reviewed) }
        if wentThrough || verdict != nil { insert(.known) }
        // After a review or a challenge, only a fraud is known to have failed because of that.
        let isHeldUp = ruling.decision == .block || ruling.decision != .approve && verdict == .fraud
        if ruling.mode == .enforced, !wentThrough, isHeldUp { insert(.stopped) }
    }
}

/// What a row of `daily_figures` names as the cause of its payments' scores. Any other value is the id of a rule.
package enum FigureCause {
    /// Every payment has a row with this one.
    package static let any = ""
    /// For payments whose only reasons are a model's. A model explains every alert, also one that a rule has decided. Its
    /// reasons begin with this text, and no rule's id may.
    package static let model = "model_"

    /// - Parameter codes: those of a payment's reasons.
    static func all(among codes: [String]) -> [String] {
        let causes = codes.filter { !RuleProgram.isRemark($0) }
        let rules = Set(causes.filter { !$0.hasPrefix(model) })
        return [any] + (rules.isEmpty && !causes.isEmpty ? [model] : Array(rules))
    }
}
