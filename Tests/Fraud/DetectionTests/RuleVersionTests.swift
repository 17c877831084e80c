import Basics
import Detection
import TestSupport
import Testing

@Suite struct RuleVersionTests {
    @Test(arguments: seeds(3) as [UInt64])
    func inVersion2OnlyAnApprovalSilencesARule(seed: UInt64) throws {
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
            let outcome = try RuleProgram(yaml: "version: 2\nrules:" + lines.joined()).outcome(
                context(probability: 0.5))
            let approval = rules.filter { $0.decision == .approve }.map(\.priority).max()
            let counted = rules.filter { $0.priority > approval ?? .min }.map(\.decision)
            let strict: [Decision] = [.block, .challenge, .review]
            #expect(outcome.isApproved == (approval != nil))
            #expect([outcome.blocks, outcome.challenges, outcome.reviews] == strict.map(counted.contains))
            #expect(outcome.decision == strict.first(where: counted.contains) ?? .approve)
        }
    }

    @Test func version1GetsWarningsWhereVersion2Refuses() throws {
        let text = "rules: []\ncounters: {c: {by: user, sum: amount, within: 1d}}"
        #expect(try RuleProgram(yaml: text, checksCodes: true).warnings.map(\.line) == [1, 2])
        #expect(RuleProgram.faults(in: "version: 2\n" + text).map(\.line) == [3])
    }

    @Test func everyCurrencyHasARate() {
        #expect(CurrencyTag.all.filter { !(ExchangeRates.range ~= ExchangeRates.builtIn.unitsPerEuro($0)) } == [])
    }
}
