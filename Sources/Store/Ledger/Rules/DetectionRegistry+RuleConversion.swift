import Basics
import Detection

/// The entry that brings version 0.6 converts all stored rules: see `RuleConversion`.
extension DetectionRegistry {
    /// A sentence for each active rule that will decide differently after that entry.
    public var changesByRuleConversion: [String] {
        version < .v0_6 ? RuleConversion(activeRulesText ?? program.text).changes : []
    }

    /// Each text keeps its number, so a roll back gets a converted one too. PostgreSQL's table of changes keeps the originals.
    mutating func upgrade(to new: ClusterVersion) {
        if version < .v0_6, new >= .v0_6 {
            inheritedCounters = countersThatModelsFindInRules()
            rules = rules.map { stored in
                RuleVersion(
                    number: stored.number, text: RuleConversion(stored.text).text, comment: stored.comment,
                    restores: stored.restores, mark: stored.mark)
            }
        }
        version = new
        compileRules()
    }

    /// A model of format 2 finds its counters by their identities, and converting a counter may change that.
    private func countersThatModelsFindInRules() -> [InheritedCounter] {
        let inputs = models.flatMap { (try? DetectionModel(decoding: $0.artifact))?.ownInputs ?? [] }
        let texts = withDefinitions(inputs.filter { !$0.isDefined }).compactMap(\.counterText)
        return Set(texts).sorted().map(InheritedCounter.init)
    }
}

/// The definition that a counter of a stored model had in the rules before they were converted.
struct InheritedCounter: Sendable, Equatable {
    /// See `CounterDeclaration`.
    let text: String
}

extension InheritedCounter: ByteCodable {
    func encode(into writer: inout ByteWriter) { writer.put(Array(text.utf8)) }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        text = try reader.readText(atMost: DetectionRegistry.rulesBytes)
    }
}
