import Detection
import Foundation
import TestSupport
import Testing

/// The pages about the rule language: their examples compile, they name every word, and the code generates the tables of
/// features, functions and bounds.
@Suite struct RulesPageTests {
    private static let path = "docs/analyse/rules.md"
    private let page, counters: String

    init() throws {
        let root = repositoryRoot
        page = try String(contentsOf: root.appending(path: Self.path), encoding: .utf8)
        counters = try String(contentsOf: root.appending(path: "docs/analyse/counters.md"), encoding: .utf8)
    }

    /// The lines of all blocks between ``` and ``` that begin with that word.
    private func blocks(_ language: String) -> [[Substring]] {
        var blocks: [[Substring]] = []
        var isInside = false
        for line in (page + counters).split(separator: "\n", omittingEmptySubsequences: false) {
            if line.hasPrefix("```") {
                isInside = line == "```\(language)"
                if isInside { blocks.append([]) }
            } else if isInside {
                blocks[blocks.count - 1].append(line)
            }
        }
        return blocks
    }

    private let sections = "lists: {trusted_devices: device}\namounts: {euro: {default: 1}}"

    @Test func everyTextOfRulesCompiles() throws {
        let texts = blocks("yaml").map { $0.joined(separator: "\n") }
        #expect(!texts.isEmpty)
        for text in texts { _ = try RuleProgram(yaml: text) }
    }

    @Test func everyConditionCompiles() throws {
        let conditions = blocks("rules").joined().filter { !$0.isEmpty }
        #expect(conditions.count >= 10)
        for condition in conditions { _ = try RuleProgram(yaml: ruleText(String(condition), sections: sections)) }
    }

    @Test func everyReasonCompiles() throws {
        let reasons = blocks("reasons").joined().filter { !$0.isEmpty }
        #expect(reasons.count >= 4)
        for reason in reasons {
            _ = try RuleProgram(yaml: ruleText("\"true\"", "points: 1\n    reason: \"\(reason)\""))
        }
    }

    @Test func everyWordOfTheEditorIsExplainedAndEveryFeatureCompiles() throws {
        for word in RuleWord.builtIn {
            #expect(!word.meaning.isEmpty, "\(word.name)")
            if word.kind == .feature { _ = try RuleProgram(yaml: ruleText("known(\(word.name))")) }
        }
    }

    /// Some tables are written by hand, because they explain several words together.
    @Test func everyFieldScoreAndFeatureIsNamed() {
        let text = page + counters
        for word in RuleWord.builtIn where [.field, .score, .feature].contains(word.kind) {
            // The page has the features of IP addresses and networks once, as those of devices.
            let name = word.name.replacing(/^(?:ip|network)_/, with: "device_").replacing("feature.", with: "")
            #expect(text.contains("`\(name)`"), "\(word.name)")
        }
    }

    // MARK: Generated tables

    /// What the page adds to the short meaning that the editor shows.
    private static let additions: [Feature: String] = [
        .amountRank: ": 0.01 for one of the largest hundredth",
        .lastAmountRank: "; 1 if there is none within 24 hours",
        .userPayments: " that went through",
        .usualAmount: ", in approximate euros",
        .lastAmount: ", in approximate euros",
        .mean24h: ", in approximate euros",
        .retries: "; see [retries](detection.md#retries)",
        .declines1h: ", among the last 32 attempts",
        .declinedOrders24h: ", likewise",
        .deviceKnownHours: ", by any customer",
        .deviceUsers: ", this one included; it stops at 12",
        .devicePace: ", this one included",
        .deviceStrangerShare: ": `device_strangers / device_pace`",
        .deviceSurge: """
        : `device_strangers`, divided by one more than the usual number. The usual number is the mean of about a week, \
        and rises while the rest of the cluster has more strangers too. It is 0 if three quarters of the attempts were \
        declined
        """,
        .deviceFrauds: "; 0 again 90 days after the latest",
        .deviceFraudShare: ", at most 1",
        .deviceLinkedFrauds: ": those of its last 12 who had a fraud anywhere",
        .deviceFailedAccounts: ". This and the next are known where the [account's features](#accounts) are",
        .deviceFailedLoginShare: ", without blocked ones",
    ]

    /// From one feature through another in the order of the cases, and then further ones.
    private func features(_ first: Feature, through last: Feature, and more: Feature...) -> [Feature] {
        (first.rawValue...last.rawValue).compactMap { Feature(rawValue: $0) } + more
    }

    private func checkTable(_ name: String, heading: String = "Feature", _ features: [Feature]) throws {
        let rows = features.map { ["`\($0.name)`", $0.meaning + Self.additions[$0, default: ""]] }
        try GeneratedTable(name, header: [heading, "Meaning"], rows: rows).check(in: Self.path)
    }

    @Test func theTablesOfFeaturesAreGenerated() throws {
        try checkTable(
            "payment features", heading: "Of the payment",
            features(.amount, through: .channel, and: .amountRank, .lastAmountRank))
        try checkTable(
            "customer features", heading: "Of the customer's history",
            features(.userPayments, through: .hourShare)
                + features(.usualAmount, through: .ratioToLast, and: .repeats1h)
                + features(.retries, through: .declinedOrders24h))
        try checkTable(
            "merchant features", heading: "Of the merchant's history",
            features(.merchantPayments, through: .merchantHighShare7d))
        try checkTable(
            "label features", heading: "Of labels",
            features(.merchantFraudShare1d, through: .userFrauds28d, and: .userLinkedFrauds))
        try checkTable("rank features", features(.newUserRank, through: .newCountryRank))
        try checkTable(
            "device features",
            features(.devicePayments, through: .deviceSurge, and: .deviceDeclineShare)
                + features(.deviceFrauds, through: .deviceLinkedFrauds)
                + features(.deviceFailedAccounts, through: .deviceFailedLoginShare))
    }

    @Test func theTableOfFunctionsIsGenerated() throws {
        let rows = try RuleWord.builtIn.filter { $0.kind == .function }.map { word -> [String] in
            let parts = try #require(word.meaning.wholeMatch(of: /(.*?\)): (.*)/), "\(word.name) shows no call")
            return ["`\(parts.1)`", String(parts.2)]
        }
        try GeneratedTable("functions", header: ["Function", "Result"], rows: rows).check(in: Self.path)
    }

    /// The largest number for which the rules compile. Most bounds of expressions are private to the compiler.
    private func largest(_ rules: (Int) -> String) -> Int {
        var accepted = 1
        var refused = 10_000
        while accepted + 1 < refused {
            let middle = (accepted + refused) / 2
            if (try? RuleProgram(yaml: rules(middle))) == nil { refused = middle } else { accepted = middle }
        }
        return accepted
    }

    @Test func theTableOfBoundsIsGenerated() throws {
        func times(_ count: Int, _ text: String) -> String { String(repeating: text, count: count) }
        func reason(_ text: String) -> String { ruleText("true", "points: 1\n    reason: \"\(text)\"") }
        let conditionBytes = largest { ruleText("'true\(times($0, " "))'") } + "true".count
        let depth = largest { ruleText("\(times($0, "("))true\(times($0, ")"))") }
        let setSize = largest { count in ruleText("hour in [\((0..<count).map { "\($0)" }.joined(separator: ","))]") }
        let digits = largest { ruleText("hour < 1\(times($0, "0"))") }
        let reasonBytes = largest { reason(times($0, "x")) }
        let reasonValues = largest { reason(times($0, "{hour}")) }
        let patterns = largest { ruleText(times($0, "location matches_regex 'a' or ") + "true") }

        let condition = MinorUnits.text(Int64(conditionBytes), exponent: 0, grouped: true)
        let description = RuleProgram.maximumDescriptionLength
        let amount = "10^\(Int(log10(RuleProgram.maximumAmount).rounded()))"
        let reasons = RuleOutcome.maximumReasons
        // Two bounds are out of reach here: `RulePattern.maximumBytes` and the ledger's `DetectionRegistry.valuesKept`.
        let patternMemory = "1 MiB"
        let entries = "100,000"
        let rows: KeyValuePairs<String, String> = [
            "the text": "\(RuleProgram.maximumTextBytes / 1024) KiB, without YAML anchors",
            "rules": "\(RuleProgram.maximumRules)",
            "one condition": "\(condition) bytes, \(depth) deep, sets of \(setSize) values",
            "a reason": "\(reasonBytes) bytes, \(reasonValues) values; a description \(description) bytes",
            "reasons of one payment": "\(reasons), the deciding one first. Further rules still affect the decision",
            "declared fields": "\(RuleProgram.maximumFields)",
            "regular expressions": "\(patterns), each with \(patternMemory) of memory",
            "counters": "\(RuleProgram.maximumCounters)",
            "tables of amounts":
                "\(RuleProgram.maximumTables), of \(RuleProgram.maximumCurrencies) currencies each, up to \(amount) units",
            "lists": "\(ValueLists.maximumLists), with \(entries) entries in all, [blocks](alerts.md#blocks) included",
            "names": "\(RuleNames.maximumLength) characters: a-z, 0-9 and _, starting with a letter",
            "a number": "10^\(digits)",
        ]
        try GeneratedTable("bounds", header: ["What", "Limit"], rows: rows.map { [$0.key, $0.value] })
            .check(in: Self.path)
    }
}
