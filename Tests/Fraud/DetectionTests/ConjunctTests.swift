import Basics
import Detection
import Testing

/// A rule's conjuncts are evaluated one by one, and simple ones without the machine. Below a `not` the machine evaluates all.
@Suite struct ConjunctTests {
    private static let counters = "counters: {tries: {by: user, within: 1h}, days: {by: user, within: 1d}}"
    private static let subjects = ["ratio_to_mean", "count_7d", "amount_z", "counters.tries", "counters.days"]
    private static let comparisons = ["<", "<=", ">", ">=", "==", "!="]
    private static let numbers: [Double] = [0, 0.7, 1, 2]

    private func condition(depth: Int, _ random: inout SeededRandom) -> String {
        func pick<Value>(_ values: [Value]) -> Value { values[random.below(values.count)] }
        guard depth > 0, random.below(4) > 0 else {
            if random.below(8) == 0 { return pick(["merchant_is_new", "not merchant_is_new", "kind == payment"]) }
            let sides = [pick(Self.subjects), "\(pick(Self.numbers))"]
            return (random.below(4) == 0 ? sides.reversed() : sides).joined(separator: " \(pick(Self.comparisons)) ")
        }
        let word = pick([" and ", " and ", " or "])
        let parts = (0...random.below(3)).map { _ in condition(depth: depth - 1, &random) }
        return "(\(parts.joined(separator: word)))"
    }

    private func randomValues(_ random: inout SeededRandom) -> RuleContext {
        func number() -> Double? { random.below(6) == 0 ? nil : Self.numbers[random.below(Self.numbers.count)] }
        var features: [Feature: Float] = [:]
        for feature in [Feature.ratioToMean, .count7d, .amountZ, .merchantIsNew] {
            features[feature] = number().map(Float.init)
        }
        var values = context(event(), features)
        if random.below(8) > 0 { values.counts = [number() ?? .nan, number() ?? .nan] }
        return values
    }

    @Test func aRuleFiresIfItsWholeConditionIsTrue() throws {
        var random = SeededRandom(seed: 1)
        var fired = 0
        for _ in 0..<400 {
            let text = condition(depth: 2, &random)
            let split = try RuleProgram(yaml: ruleText(text, sections: Self.counters))
            let whole = try RuleProgram(yaml: ruleText("not (not (\(text)))", sections: Self.counters))
            for _ in 0..<30 {
                let values = randomValues(&random)
                try #require(split.codes(values) == whole.codes(values), "\(text)")
                fired += split.codes(values).count
            }
        }
        #expect(1_200...10_800 ~= fired, "both results are common")
    }

    @Test func aDeepExpressionHasItsValue() throws {
        let nested = (0..<28).reduce("ratio_to_mean") { inner, _ in "1 + 1 * min(100, \(inner))" }
        let program = try RuleProgram(yaml: ruleText("\(nested) == 30"))
        #expect(program.codes(context(event(), [.ratioToMean: 2])) == ["tested"])
        #expect(program.codes(context(event(), [.ratioToMean: 3])).isEmpty)
    }
}
