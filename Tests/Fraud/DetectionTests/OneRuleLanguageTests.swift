import Basics
import Detection
import TestSupport
import Testing

@Suite struct OneRuleLanguageTests {
    @Test(arguments: seeds(3) as [UInt64])
    func onlyAnApprovalSilencesARule(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        for _ in 0..<200 {
            let rules = (0...random.below(5)).map { _ in
                (decision: Decision.allCases[random.below(4)], priority: random.below(3) - 1)
            }
            let lines = rules.enumerated().map { index, rule in
                let condition = ["hour >= 0", "model.probability > 0"][random.below(2)]
                return
                    "\n- {id: r\(index), when: \(condition), decision: \(rule.decision.name), priority: \(rule.priority)}"
            }
            let outcome = try RuleProgram(yaml: "rules:" + lines.joined()).outcome(
                context(probability: 0.5))
            let approval = rules.filter { $0.decision == .approve }.map(\.priority).max()
            let counted = rules.filter { $0.priority > approval ?? .min }.map(\.decision)
            let strict: [Decision] = [.block, .challenge, .review]
            #expect(outcome.isApproved == (approval != nil))
            #expect([outcome.blocks, outcome.challenges, outcome.reviews] == strict.map(counted.contains))
            #expect(outcome.decision == strict.first(where: counted.contains) ?? .approve)
        }
    }

    @Test(arguments: [
        ("version: 1\nrules: []", "version 1 of the language is gone"),
        ("version: 3\nrules: []", "version must be 2 or left out"),
        ("rules: []\ncounters: {c: {by: user, sum: amount, within: 1d}}", "such as in: EUR"),
        ("rules: []\ncounters: {c: {by: user, within: 1d, capacity: 500}}", "has no \"capacity\"; remove it"),
        ("rules: [{id: a, when: amount > 5 * amounts.euro, points: 1}]", "such as 500 EUR"),
    ])
    func aNewTextHasNoStoredForm(text: String, cause: String) {
        let faults = RuleProgram.faults(in: text).map(\.reason)
        #expect(faults.count == 1 && faults[0].contains(cause), "\(faults)")
    }

    @Test(arguments: [
        "# Ours.\nrules: []", "{\"rules\": []}", "---\r\n  rules: []\r\n", "version: 2\nrules: []",
    ])
    func aNewTextMeansTheSameInAClusterThatIsNotUpgraded(text: String) throws {
        let program = try RuleProgram(yaml: text)
        #expect(try RuleProgram(yaml: program.text(toStoreIn: .v0_5), source: .stored(in: .v0_5)).language == .current)
        #expect(program.text(toStoreIn: .v0_6) == text)
    }

    @Test func everyCurrencyHasARate() {
        #expect(CurrencyTag.all.filter { !(ExchangeRates.range ~= ExchangeRates.builtIn.unitsPerEuro($0)) } == [])
    }
}
