public import Basics
import Yams

/// Where a text of rules comes from, which says how it is read.
///
/// There is one rule language, and each new text is in it. A cluster of version 0.5 may still hold texts in the first language,
/// or with `capacity` or `amounts.euro`. Its nodes must count and decide alike until `RuleConversion` rewrites those texts at
/// the finish of the upgrade. Backtests of that time, and the counters that models carry, have these forms for good.
public enum RuleSource: Sendable, Equatable {
    case new
    /// A cluster of this version holds it.
    case stored(in: ClusterVersion)

    /// The language of a text that has no line `version`.
    var impliedLanguage: RuleLanguage {
        if case .stored(let version) = self, version < .v0_6 { .first } else { .current }
    }
}

/// The raw value is what a text's line `version` says.
package enum RuleLanguage: Int, Sendable {
    /// Only stored texts have it. The decision with the highest priority counts, a sum may lack its currency, and features in
    /// euros are bare numbers.
    case first = 1
    case current
}

extension RuleProgram {
    /// The text in the form that means these rules to all nodes of a cluster of this version.
    public func text(toStoreIn version: ClusterVersion) -> String {
        guard RuleSource.stored(in: version).impliedLanguage != language, let yaml = try? YAMLText(text),
            yaml.root["version"] == nil
        else { return text }
        return yaml.prepending("version: \(language.rawValue)")
    }
}
