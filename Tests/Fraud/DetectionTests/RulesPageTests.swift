import Detection
import Foundation
import TestSupport
import Testing

/// The page that documents the language says only what is so.
@Suite struct RulesPageTests {
    private let page, counters: String

    init() throws {
        let root = repositoryRoot
        page = try String(contentsOf: root.appending(path: "docs/analyse/rules.md"), encoding: .utf8)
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

    @Test func everyFeatureHasTheMeaningThatTheEditorShows() {
        let rows = page.split(separator: "\n")
        // Those of IP addresses and networks differ from a device's only in their first word.
        for feature in Feature.allCases.prefix(while: { $0 != .ipPayments }) {
            let row = rows.last { $0.hasPrefix("| `\(feature.name)` |") } ?? ""
            #expect(row.contains("| \(feature.meaning)"), "\(feature.name)")
        }
    }
}
