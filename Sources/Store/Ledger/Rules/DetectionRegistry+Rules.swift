public import Detection

extension DetectionRegistry {
    /// The active rules; the standard ones if this program can't compile them.
    public var program: RuleProgram { (try? compiled?.get()) ?? .standard(in: version) }

    /// How the texts of `rules` are read.
    public var ruleSource: RuleSource { .stored(in: version) }

    mutating func compileRules() {
        guard let text = activeRulesText else { return }
        let source = ruleSource
        compiled = Result { () throws(RuleError) in try RuleProgram(yaml: text, source: source) }
    }

    mutating func putRules(
        _ text: String, _ comment: String, _ restores: UInt64?, _ expecting: UInt64?, _ mark: ChangeMark
    ) throws(RegistryRefusal) -> UInt64? {
        // This comes before the check of `expecting`, so that a repeated request does not conflict with itself.
        guard text != (activeRulesText ?? program.text) else { return nil }
        if let expecting, expecting != activeRules { throw .rulesChanged(active: activeRules) }
        let number = activeRules + 1
        rules.append(RuleVersion(number: number, text: text, comment: comment, restores: restores, mark: mark))
        if rules.count > Self.rulesKept { rules.removeFirst() }
        compileRules()
        return number
    }
}
