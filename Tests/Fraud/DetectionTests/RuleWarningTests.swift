import Basics
import Detection
import TestSupport
import Testing

@Suite struct RuleWarningTests {
    private func program(_ condition: String) throws -> RuleProgram {
        let sections = "version: 2\nfields: {email: email, bin: id, prepaid: boolean}\nlists: {known_ones: email}"
        return try RuleProgram(yaml: ruleText("'\(condition)'", sections: sections), checksCodes: true)
    }

    @Test(arguments: [
        (#"domain(fields.email) == "@bad.example""#, "never has"),
        (#"fields.email ends_with "*.ru""#, "ordinary character"),
        (#"fields.email matches "^[0-9]+@.*$""#, "regular expression"),
        (#"fields.email == "bad.example""#, "only the end"),
        (#"prefix(fields.bin, 4) == "411111""#, "longer"), (#"fields.bin starts_with "4111*""#, "ordinary character"),
        (#"fields.bin matches_regex "/^4/""#, "slashes"), ("domain(fields.email) in list known_ones", "kind domain"),
        ("hour > 22 and hour < 5", "contradict"), ("hour > 4 and 5 > hour", "contradict"), ("hour == 24", "0 to 23"),
        ("country == DE and amount > 5 EUR and country in [FR, IT]", "contradict"),
        ("model.probability > 80", "0 to 1"),
        ("amount > 500 EUR and amount < 100 EUR", "contradict"), ("amount < 0 or is_night", "a part"),
        ("fields.prepaid and not fields.prepaid", "contradict"), ("not known(country) and country != DE", "contradict"),
        (#"location == "a" and location == "b""#, "contradict"), ("merchant_fraud_share_7d > 25", "0 to 1"),
    ])
    func whatNeverMatchesGetsAWarning(condition: String, words: String) throws {
        let warnings = try program(condition).warnings
        #expect(warnings.map(\.line) == [6])
        #expect(warnings.first?.reason.contains(words) == true)
    }

    @Test(arguments: [
        "hour > 22 or hour < 5", "amount > 4 EUR and amount < 5 EUR", "amount > 500 SEK and amount < 100 EUR", "false",
        "currency == SEK and amount > 500 and amount < 100 EUR", #"merchant_name starts_with "SQ *""#,
        #"fields.email matches "ada.*@*.ru""#,
        #"location == "a" and location == "A""#, #"hour > 22 and local_hour("Asia/Tokyo") < 9"#, "amount_z < -1",
        #"fields.bin == "411111******1111""#, #"fields.email ends_with "@bad.example""#,
    ])
    func whatCanMatchGetsNone(condition: String) throws { #expect(try program(condition).warnings == []) }

    @Test(
        arguments: [
            (#"merchant_name matches_regex "^[A-Z ]+$""#, "(?-i)"), (#"merchant_name matches_regex "\p{Lu}""#, "(?-i)"),
            (#"merchant_name matches_regex "[^\w .-]""#, #"\p{L}"#),
            (#"merchant_name matches_regex "[^a-zA-Z ]""#, #"\p{L}"#),
            (#"fields.bin matches_regex "\d*""#, "every text"),
            (#"fields.bin matches_regex "^\d{,3}$""#, "{0,n}"),
            (#"fields.email matches_regex "\.[com|net]$""#, "one character"),
            (#"fields.email matches_regex "@mail.ru$""#, "any character"), (#"fields.bin matches_regex "^\d*$""#, nil),
            (#"fields.email matches_regex "^[a-z.x]+.*@mail\.(ru|by)$""#, nil),
            (#"domain(fields.email) == "Bücher.example""#, "xn--bcher-kva.example"),
            (#"fields.email ends_with "@xn--bcher-kva.example""#, "@bücher.example"),
            (#"merchant_name matches_regex "(?-i)^[A-Z ]+$""#, nil), (#"merchant_name matches_regex "[A-Za-z]""#, nil),
            (#"fields.bin matches_regex "^[A-Z]\w+""#, nil), (#"fields.email == "jörg@example.org""#, nil),
            (#"domain(fields.email) in ["bücher.example", "xn--bcher-kva.example"]"#, nil),
        ] as [(String, String?)])
    func whatMatchesMoreOrLessThanItSeemsGetsAWarning(condition: String, words: String?) throws {
        let warnings = try program(condition).warnings
        #expect(warnings.map { $0.reason.contains(words ?? "") } == (words == nil ? [] : [true]))
    }

    @Test(arguments: [20, 50, 900]) func aRepeatedClassOfLettersIsNamedAsTheCause(most: Int) {
        let error = #expect(throws: RuleError.self) {
            try program(#"merchant_name matches_regex "^\p{L}{2,\#(most)}$""#)
        }
        #expect(error?.reason.contains(#"such as \p{L}"#) == true)
    }

    @Test func aBackreferenceIsNamed() {
        let error = #expect(throws: RuleError.self) { try program(#"merchant_name matches_regex "(.)\1\1""#) }
        #expect(error?.reason.contains("backreference") == true)
    }

    @Test func aSumOfAmountsTimesARateIsSaidToBeConvertedAgain() throws {
        let text = """
            fields: {rate: number}
            counters: {spent: {by: user, sum: amount * fields.rate, in: EUR, within: 1d}}
            rules: [{id: much, when: counters.spent > 100, decision: review}]
            """
        #expect(try RuleProgram(yaml: text, warns: true).warnings.contains { $0.reason.contains("a second time") })
    }

    @Test func theStandardRulesHaveNoConditionThatIsNeverTrue() throws {
        let rules = try RuleProgram(yaml: RuleProgram.standardText, checksCodes: true)
        #expect(rules.warnings.isEmpty)
    }

    @Test(arguments: seeds(3) as [UInt64])
    func aConditionThatIsCalledImpossibleNeverFires(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        func condition(depth: Int) -> String {
            guard depth > 0 else {
                let comparison = "hour \(["<", "<=", ">", ">=", "==", "!="][random.below(6)]) \(random.below(26))"
                return [comparison, comparison, "known(country)", "country == DE"][random.below(4)]
            }
            let word = ["and", "and", "and not", "or"][random.below(4)]
            return "(\(condition(depth: depth - 1)) \(word) \(condition(depth: depth - 1)))"
        }
        let contexts = (0..<72).map {
            context(event(country: ["DE", "FR", nil][$0 / 24], atSeconds: 3_600 * Int64($0)))
        }
        for _ in 0..<100 {
            let rules = try program(condition(depth: 2))
            let isImpossible = rules.warnings.contains { $0.reason.hasPrefix("the condition") }
            #expect(isImpossible == contexts.allSatisfy { rules.codes($0).isEmpty }, "\(rules.text)")
        }
    }

    @Test(arguments: [
        ("sum: amount * amounts.rate", "hour > 1", "multiplies two amounts", true),
        ("sum: amount", "hour > 1", "does not name the currency", true),
        ("sum: hour, in: EUR", "hour > 1", "only converts", false), ("sum: amount, in: EUO", "hour > 1", "EUR", false),
        ("where: local_hour('UTC') > 1", "hour > 1", "time zone data", false),
        (#"where: location matches_regex '\pL'"#, "hour > 1", "Unicode tables", true),
        ("since: last", "location matches_regex '(a'", "not valid", false),
        ("since: last", "local_hour('Europe/Nowhere') > 1", "a time zone", true),
    ])
    func refusals(counter: String, condition: String, words: String, compilesIfStored: Bool) {
        let text = ruleText(
            condition, sections: "amounts: {rate: {EUR: 1}}\ncounters: {c: {by: user, within: 1d, \(counter)}}")
        #expect(RuleProgram.faults(in: text, checksCodes: true).first?.reason.contains(words) == true)
        #expect(RuleProgram.faults(in: text, source: .stored(in: .v0_5)).isEmpty == compilesIfStored)
    }
}
