package import Events

extension RuleProgram {
    /// The features that these reasons of rules speak of: those whose values they show, and those in a rule's condition
    /// that say all by being above zero.
    package func features(saidIn reasons: [Reason]) -> Set<Feature> {
        var said: Set<Feature> = []
        guard !reasons.isEmpty else { return said }
        for rule in compiled where reasons.contains(where: { $0.code == rules[rule.position].id }) {
            said.formUnion(
                code.features(from: rule.start, to: rule.end)
                    .filter { $0 == .userFrauds28d || RuleVocabulary.flags.contains($0) })
            for case .value(let start, let end, _) in templates[rule.position].parts {
                said.formUnion(code.features(from: start, to: end))
            }
        }
        return said
    }
}

extension RuleCode {
    /// The features that an expression reads.
    func features(from start: Int, to end: Int) -> [Feature] {
        instructions[start..<end].compactMap { step in
            switch step.operation {
            case .feature, .signedFeature, .featureLess, .featureLessOrEqual, .featureGreater, .featureGreaterOrEqual:
                Feature(rawValue: step.small)
            default: nil
            }
        }
    }
}
