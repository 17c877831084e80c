import Events

extension RuleProgram {
    /// Whether one of these rules is live, does not approve, and reads a counter or the outcome. Its author means a
    /// series of attempts, or the decline itself, so a decline does not settle the matter.
    package func detectsAttack(among fired: FiredRules) -> Bool {
        var rest = fired
        while let position = rest.popFirst() {
            guard rules[position].mode == .live, rules[position].decision != .approve,
                let rule = compiled.first(where: { $0.position == position })
            else { continue }
            if code.instructions[rule.start..<rule.end].contains(where: readsCounterOrOutcome) { return true }
        }
        return false
    }

    private func readsCounterOrOutcome(_ step: RuleInstruction) -> Bool {
        switch step.operation {
        case .counter, .outcome: return true
        case .feature, .featureGreater, .featureGreaterOrEqual:
            return Feature.declines1h.rawValue...Feature.networkDeclineShare.rawValue ~= step.small
        case .text:
            guard case .compare(let text, _, _) = code.tests[Int(step.index)] else { return false }
            return if case .part(.outcomeCode) = text.source { true } else { false }
        default: return false
        }
    }
}
