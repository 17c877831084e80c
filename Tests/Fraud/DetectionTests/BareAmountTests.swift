import Basics
import Detection
import Testing

@Suite struct `A bare number` {
    private func text(_ condition: String) -> String {
        """
        fields: {limit: number}
        counters: {spent: {by: user, sum: amount, in: EUR, within: 1d}}
        rules: [{id: r, when: '\(condition)', points: 1}]
        """
    }

    @Test(arguments: [
        "amount > 500", "500 <= amount", "amount > 5 * 100", "amount - 500 > 0", "amount / 100 > 5", "amount in [1, 2]",
        "min(amount, 500) > fields.limit", "not (amount < 500)", "currency != JPY and amount > 500",
        "currency == EUR or amount > 500", "currency not in [JPY] and amount > 500",
        "not currency == EUR and amount > 500", "(currency == EUR or hour < 5) and amount > 500",
        "currency == EUR and hour < 5 or amount > 500",
    ])
    func `beside an amount in any currency is refused, unless it is stored`(condition: String) throws {
        let error = #expect(throws: RuleError.self) { try RuleProgram(yaml: text(condition), checksCodes: true) }
        #expect(error?.reason.contains("500 EUR") == true)
        let stored = try RuleProgram(yaml: text(condition), source: .stored(in: .v0_6), warns: true)
        #expect(stored.warnings.contains { $0.reason.contains("500 EUR") })
    }

    @Test(arguments: [
        "amount > 500 EUR", "amount > 0", "amount % 100 == 0", "amount * 2 > fields.limit", "counters.spent > 500",
        "sum_24h > 500", "currency == GBP and amount > 400", "amount > 400 and (hour < 5 and currency in [EUR, USD])",
        "currency == EUR and (amount > 500 or amount < 1)", "(currency == EUR or currency == USD) and amount > 500",
    ])
    func `whose meaning is clear is taken`(condition: String) {
        #expect(RuleProgram.faults(in: text(condition), checksCodes: true).isEmpty)
    }

    @Test func `as the default of a table is refused, unless it is stored`() throws {
        let text = "amounts: {high: {GBP: 400, default: 500}}\nrules: []"
        #expect(RuleProgram.faults(in: text, checksCodes: true).map { $0.reason.contains("fallback(") } == [true])
        #expect(RuleProgram.faults(in: text, source: .stored(in: .v0_6)).isEmpty)
    }

    @Test func `in the filter of a counter is refused too`() {
        let text = "counters: {large: {by: user, where: amount > 500, within: 1d}}\nrules: []"
        #expect(RuleProgram.faults(in: text, checksCodes: true).map(\.line) == [1])
    }
}
