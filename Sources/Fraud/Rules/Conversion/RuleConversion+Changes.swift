import Basics
import Events

extension RuleConversion {
    /// A sentence for each rule that may decide differently once it is converted, in the order of the text.
    package var changes: [String] {
        guard let stored, let converted = try? RuleProgram(yaml: text, source: .stored(in: .v0_6)),
            converted.language == .current
        else { return [] }
        return stored.compiled.sorted { $0.position < $1.position }.compactMap { compiled in
            let rule = stored.rules[compiled.position]
            var effects =
                stored.changesOfPrecedence(for: rule) + stored.changesOfValues(for: compiled, becoming: converted)
            if converted.rules[compiled.position].priority != rule.priority {
                effects.append("will block also where a rule with the priority \(rule.priority) approves")
            }
            return effects.isEmpty ? nil : "rule \(rule.id) " + effects.joined(separator: ", and ")
        }
    }
}

extension RuleProgram {
    /// In the first language the highest priority counts. Afterwards the strictest decision does, unless a rule approves.
    fileprivate func changesOfPrecedence(for rule: RuleDescription) -> [String] {
        guard language == .first, rule.mode == .live, let decision = rule.decision, decision != .approve else {
            return []
        }
        var effects: [String] = []
        let milder = rules.filter { $0.mode == .live && $0.overrides(stricter: rule) }
        if !milder.isEmpty {
            effects.append("will \(decision.name) also where \(Self.listed(milder)) gave a milder decision")
        }
        let stricter = rules.filter { $0.mode == .live && rule.overrides(stricter: $0) }
        if !stricter.isEmpty { effects.append("will not override \(Self.listed(stricter))") }
        if decision == .review { effects.append("will not replace a block by the model or the points") }
        if decision == .challenge { effects.append("will not replace an alert by the model or the points") }
        return effects
    }

    fileprivate func changesOfValues(for rule: CompiledRule, becoming converted: RuleProgram) -> [String] {
        var inEuros: Set<String> = []
        var withNewCurrency: Set<String> = []
        var countedAgain: Set<String> = []
        if language == .first {
            let features = code.features(from: rule.start, to: rule.end).filter(\.isInEuros)
            inEuros.formUnion(features.map { $0 == .amount ? "feature.amount" : $0.name })
        }
        for instruction in code.instructions[rule.start..<rule.end] where instruction.operation == .counter {
            let before = counters[Int(instruction.index)]
            guard let after = converted.counterNames[before.name].map({ converted.counters[$0] }) else { continue }
            if after.currency != before.currency { withNewCurrency.insert("counters.\(before.name)") }
            if after.identity != before.identity { countedAgain.insert("counters.\(before.name)") }
        }
        var effects: [String] = []
        if !inEuros.isEmpty {
            effects.append("will read \(inEuros.sorted().joined(separator: ", ")) in euros at the cluster's rates")
        }
        if !withNewCurrency.isEmpty {
            let names = withNewCurrency.sorted().joined(separator: ", ")
            effects.append("will read \(names) and bare numbers beside it in euros, not in the payment's currency")
        }
        if !countedAgain.isEmpty {
            let names = countedAgain.sorted().joined(separator: ", ")
            effects.append("will see too little in \(names) until the stored payments are counted again")
        }
        return effects
    }

    private static func listed(_ rules: [RuleDescription]) -> String { rules.map(\.id).joined(separator: ", ") }
}

extension RuleDescription {
    /// Whether this rule decides in the first language, and the other one afterwards, when both fire.
    fileprivate func overrides(stricter other: RuleDescription) -> Bool {
        func decision(in language: RuleLanguage) -> Decision? {
            var outcome = RuleOutcome()
            outcome.language = language
            outcome.add(self.decision, priority: priority)
            outcome.add(other.decision, priority: other.priority)
            return outcome.decision
        }
        return self.decision != other.decision && decision(in: .first) == self.decision
            && decision(in: .current) == other.decision
    }
}
