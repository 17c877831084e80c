import Basics
import Detection
import TestSupport
import Testing

/// Every node converts stored rules by itself, so the converted texts below must never change.
@Suite struct RuleConversionTests {
    @Test func keepsCommentsAndLayout() {
        let stored = """
            # Our rules.
            version: 1  # since the first day
            counters:
              # What a customer spends.
              spent: {by: user, sum: amount, within: 1d, capacity: 1000}
              largest:
                by: ip
                capacity: 500
                last: amount  # of any currency
                within: 1h
              uses: {by: ip, within: 1h}
            rules:
              - {id: cap, when: counters.spent >= 90, decision: block}  # ask finance first
            """
        let converted = """
            # Our rules.
            version: 2  # since the first day
            counters:
              # What a customer spends.
              spent: {by: user, sum: amount, within: 1d, in: EUR}
              largest:
                by: ip
                last: amount  # of any currency
                within: 1h
                in: EUR
              uses: {by: ip, within: 1h}
            rules:
              - {id: cap, when: counters.spent >= 90, decision: block}  # ask finance first
            """
        #expect(RuleConversion(stored).text == converted)
    }

    @Test(arguments: [RuleProgram.standardText, "rules: [{id: a, when: is_night, points: 1}]", "no rules at all"])
    func leavesOtherTextsAlone(text: String) {
        #expect(RuleConversion(text).text == text && RuleConversion(text).changes.isEmpty)
    }

    @Test(arguments: [
        ("amount > 1_500 * amounts.euro", "amount > 1_500 EUR"),
        ("amount > amounts.euro * 3", "amount > 1 EUR * 3"),
        ("amount > 10 / 2 * amounts.euro", "amount > 10 / 2 * 1 EUR"),
        ("amount > fields.x1 * amounts.euro", "amount > fields.x1 * 1 EUR"),
        ("amount / amounts.euro > 5", "amount / 1 EUR > 5"),
        ("amount > 2 * amounts.europe", "amount > 2 * amounts.europe"),
    ])
    func writesTheImpliedTableAsEuros(condition: String, converted: String) {
        func text(_ condition: String) -> String {
            """
            version: 2
            fields: {x1: number}
            amounts: {europe: {default: 1}}
            rules: [{id: a, when: \(condition), points: 1}]
            """
        }
        #expect(RuleConversion(text(condition)).text == text(converted))
    }

    @Test func leavesTheImpliedTableInTexts() {
        func text(five: String, one: String) -> String {
            """
            version: 2
            fields: {note: text}
            counters: {c: {by: ip, within: 1h, where: amount > \(five)}}
            rules:
              - id: a  # 5 * amounts.euro
                description: above 5 * amounts.euro
                when: >-
                  fields.note == "5 * amounts.euro"
                  or amount > \(five) and fields.note != 'amounts.euro'
                reason: "amounts.euro is {\(one)}"
                points: 1
            """
        }
        #expect(
            RuleConversion(text(five: "5 * amounts.euro", one: "amounts.euro")).text
                == text(five: "5 EUR", one: "1 EUR"))
    }

    @Test func keepsADeclaredTableOfEuros() {
        let text =
            "version: 2\namounts: {euro: {SEK: 11}}\nrules: [{id: a, when: amount > 5 * amounts.euro, points: 1}]"
        #expect(RuleConversion(text).text == text)
    }

    @Test func replacesProductsWithATableOfRates() {
        let table = "amounts: {rate: {SEK: 0.1, default: 1}}\n"
        let stored = """
            counters: {c: {by: user, sum: amount * amounts.rate, within: 1d}}
            rules: [{id: a, when: amount * amounts.rate > counters.c, points: 1}]
            """
        let converted = """
            counters: {c: {by: user, sum: amount, within: 1d, in: EUR}}
            rules: [{id: a, when: amount * amounts.rate > (counters.c / 1 EUR), points: 1}]
            """
        #expect(RuleConversion(table + stored).text == table + converted)
    }

    @Test func namesEachRuleThatWillDecideDifferently() {
        let stored = """
            counters:
              spent: {by: user, sum: amount, within: 1d}
              uses: {by: ip, within: 1h, capacity: 500}
              plain: {by: ip, within: 2h}
            rules:
              - {id: embargo, when: country == KP, decision: block}
              - {id: large, when: amount > 100, decision: review, priority: 10}
              - {id: stolen, when: counters.plain > 9, decision: block, priority: 20}
              - {id: trusted, when: hour == 3, decision: approve, priority: 30}
              - {id: cap, when: counters.spent >= 90, points: 0.5}
              - {id: busy, when: counters.uses > 5, points: 0.5}
              - {id: usual, when: sum_24h > 500, points: 0.5}
              - {id: tried, when: is_night, decision: review, priority: 99, mode: shadow}
              - {id: unused, when: is_night, decision: review, priority: 99, mode: "off"}
            """
        let refill = "until the stored payments are counted again"
        #expect(
            RuleConversion(stored).changes == [
                "rule embargo will block also where large gave a milder decision",
                "rule large will not override embargo, and will not replace a block by the model or the points",
                "rule cap will read counters.spent and bare numbers beside it in euros, not in the payment's currency, "
                    + "and will see too little in counters.spent \(refill)",
                "rule busy will see too little in counters.uses \(refill)",
                "rule usual will read sum_24h in euros at the cluster's rates",
            ])
    }

    @Test(arguments: seeds(3) as [UInt64])
    func anyStoredTextBecomesAValidNewOne(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func pick(_ all: [String]) -> String { all[random.below(all.count)] }
        func expression(_ terms: [String]) -> String {
            random.below(2) == 0 ? pick(terms) : "\(pick(terms)) \(pick(["+", "-", "*", "/"])) \(pick(terms))"
        }
        let ofPayment = ["amount", "amounts.rate", "amounts.euro", "fields.rate", "20", "5 EUR"]
        let terms = ofPayment + ["counters.c", "sum_24h", "usual_amount"]
        var compiled = 0
        for _ in 0..<600 {
            let counter = ["by: user", "within: 1d", "\(pick(["sum", "last"])): \(expression(ofPayment))"]
            let entries = counter + [pick(["", "capacity: 100"]), pick(["", "in: SEK"])].filter { !$0.isEmpty }
            let text = """
                \(pick(["", "version: 1", "version: 2"]))
                fields: {rate: number}  # first
                amounts: {rate: {default: 2}}
                counters:
                  c:\(random.below(2) == 0 ? " {\(entries.joined(separator: ", "))}" : entries.map { "\n    " + $0 }.joined())
                rules:
                  # second
                  - id: a
                    when: \(expression(terms)) > \(expression(terms))
                    reason: "{\(expression(terms))}"
                    points: 1
                """
            guard (try? RuleProgram(yaml: text, source: .stored(in: .v0_5))) != nil else { continue }
            compiled += 1
            let converted = RuleConversion(text).text
            #expect(RuleProgram.faults(in: converted).isEmpty, "\(text)\n\(RuleProgram.faults(in: converted))")
            #expect(converted.contains("# first") && converted.contains("# second"))
        }
        #expect(compiled > 60)
    }
}
