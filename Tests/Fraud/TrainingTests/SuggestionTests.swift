import Basics
import Detection
import Testing
import Training

@Suite("Rules suggest themselves")
struct SuggestionTests {
    /// 20 days of 200 payments. Every tenth goes to a locker, and every other one of those is of 500 EUR.
    private func suggest(
        type: String = "text", rules: String = "[]", customer: (Int) -> Int = { $0 }, isFraud: (Int) -> Bool
    ) throws -> RuleSuggestions {
        let payments = (0..<4_000).map { (number: Int) -> LabelledPayment in
            let time: Int64 = 20_000 * CalendarDay.microseconds + Int64(number) * 432_000_000
            var event = PaymentEvent(
                userKey: UInt64(customer(number) + 1), merchantKey: 0, amountMinor: number % 4 == 0 ? 50_000 : 2_000,
                currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
                occurredAtMicroseconds: time)
            event.texts = PaymentFiles.texts([], OwnFields([.init("shipping", number % 10 == 0 ? "Locker" : "home")]))
            return LabelledPayment(event: event, isFraud: isFraud(number), labelledAtMicroseconds: nil)
        }
        return try .of(payments, rules: RuleProgram(yaml: "fields: {shipping: \(type)}\nrules: \(rules)"), model: nil)
    }

    @Test("A pattern is proposed once, with its figures on the later days")
    func pattern() throws {
        let found = try suggest { $0 % 20 == 0 && $0 != 3_000 }
        let best = try #require(found.proposals.first)
        #expect(found.proposals.count == 1)
        #expect(best.rule.when.hasSuffix("fields.shipping == \"locker\" and feature.amount >= 500"))
        #expect(found.later?.days == 20_012...20_019)
        #expect([best.frauds.payments, best.customers, best.good.payments] == [79, 79, 1])
        #expect(best.frauds.money.values.first?.units == 3_950_000)
    }

    @Test("Nothing is proposed where nothing holds up, and the result says why")
    func nothing() throws {
        var random = SeededRandom(seed: 1)
        func isPattern(_ number: Int) -> Bool { number.isMultiple(of: 20) }
        var results: [String: RuleSuggestions] = [:]
        results["random labels"] = try suggest { _ in random.next(below: 20) == 0 }
        results["a pattern that ends"] = try suggest { isPattern($0 < 2_400 ? $0 : $0 - 1) }
        results["one later customer"] = try suggest(
            customer: { $0 >= 2_400 && isPattern($0) ? 0 : $0 }, isFraud: isPattern)
        results["one day"] = try suggest { $0 < 100 }
        results["stopped frauds"] = try suggest(
            rules: "[{id: high, when: amount > 99, decision: block}]", isFraud: isPattern)
        for (name, found) in results { #expect(found.proposals.isEmpty && found.reason != nil, "\(name)") }
    }

    @Test("No rule names an id, or a text that good customers don't share")
    func personalValues() throws {
        for found in try [suggest(type: "id") { $0 % 20 == 0 }, suggest { $0 % 10 == 0 }] {
            #expect(found.proposals.allSatisfy { !$0.rule.when.contains("\"") })
        }
    }

    @Test("A rule is added to any layout, once, and no character is lost")
    func layouts() throws {
        let (rule, old) = (SuggestedRule(when: "location == 'a: #b'"), "{id: a, when: is_night, points: 1}")
        let texts = [
            RuleProgram.standardText, "rules: []", "{\"rules\":[\(old)],\"version\":2}", "\u{FEFF}rules: [] # é",
            "rules:\n- \(old) # a\n\n# b\nversion: 2\n", "---\r\nrules:\r\n    -\r\n      \(old)\r\n...\r\n",
            "rules: !!seq\n  - \(old)", "? rules\n: - \(old)",
            "rules:\n  - id: a\n    points: 1\n    when: |+\n      is_night\n\n",
        ]
        for text in texts {
            let added = try rule.added(to: text)
            let (before, after) = try (RuleProgram(yaml: text).rules, RuleProgram(yaml: added).rules)
            #expect(after.count == before.count + 1)
            #expect(after.contains { $0.id == rule.id && $0.mode == .shadow })
            #expect(Array(added.utf8).difference(from: Array(text.utf8)).removals.isEmpty)
            #expect(try rule.added(to: added) == added)
        }
    }
}
