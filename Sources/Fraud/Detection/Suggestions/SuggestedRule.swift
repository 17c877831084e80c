import Events
import Rules
import Yams

/// A rule in shadow mode, and how it gets into a text of rules.
package struct SuggestedRule: Sendable, Equatable {
    /// Equal conditions have equal ids.
    package let id: String
    package let when: String

    /// An id ends with so many characters of the condition's fingerprint.
    private static let fingerprintLength = 8

    package init(when: String) {
        self.when = when
        id = "suggested_" + RuleNames.fingerprintText(when.utf8).suffix(Self.fingerprintLength)
    }

    private var entries: [String] {
        let quoted = when.unicodeScalars.map { $0 == "'" ? "''" : String($0) }.joined()
        return ["id: \(id)", "when: '\(quoted)'", "decision: review", "mode: shadow"]
    }

    private var flowText: String { "{\(entries.joined(separator: ", "))}" }

    /// Compiles a program that has the declarations of `rules`, and the suggested rules as its only rules.
    static func program(of suggested: [SuggestedRule], beside rules: RuleProgram) throws -> RuleProgram {
        var root = try RuleDocument.parse(rules.text) ?? [:]
        root["rules"] = try RuleDocument.parse("[\(suggested.map(\.flowText).joined(separator: ", "))]")
        return try RuleProgram(yaml: serialize(node: root, width: -1, allowUnicode: true), source: rules.source)
    }

    /// The text with this rule, unless it has the id already. Comments and layout stay. The result is not compiled.
    package func added(to yaml: String) throws(RuleError) -> String {
        guard let root = try RuleDocument.parse(yaml), let list = root["rules"]?.sequence, let mark = list.mark,
            let newRule = try RuleDocument.parse(flowText)
        else { throw RuleError(line: 1, reason: "the section rules: is missing") }
        guard !list.contains(where: { $0["id"]?.scalar?.string == id }) else { return yaml }
        let nextSection = root.mapping?.compactMap { $0.key.mark?.line }.first { $0 > mark.line }
        // Each edited text is parsed again, and is used only if it differs in nothing but the new rule.
        for text in insertions(into: yaml, at: mark, before: nextSection) {
            guard var changed = try? RuleDocument.parse(text), let rules = changed["rules"]?.sequence,
                rules.contains(newRule), rules.filter({ $0 != newRule }).elementsEqual(list)
            else { continue }
            changed["rules"] = root["rules"]
            if changed == root { return text }
        }
        throw RuleError(line: mark.line, reason: "no rule can be added to this list; add it by hand")
    }

    /// Texts with the rule at the end or at the start of the list that begins at `mark`.
    private func insertions(into yaml: String, at mark: Mark, before nextSection: Int?) -> [String] {
        let lines = yaml.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let scalars = yaml.unicodeScalars
        guard let line = lines.dropFirst(mark.line - 1).first,
            let start = scalars[line.startIndex...].dropFirst(max(0, mark.column - 2))
                .firstIndex(where: { $0 == "-" || $0 == "[" }),
            let first = lines.last(where: { $0.startIndex <= start })
        else { return [] }
        func inserting(_ text: String, at index: String.Index) -> String {
            String(scalars[..<index]) + text + String(scalars[index...])
        }
        guard scalars[start] == "-" else { return [inserting(flowText + ", ", at: scalars.index(after: start))] }
        let indent = String(repeating: " ", count: scalars.distance(from: first.startIndex, to: start))
        let newLine = (yaml.utf8.contains(UInt8(ascii: "\r")) ? "\r\n" : "\n") + indent
        let block = "- " + entries.joined(separator: newLine + "  ")
        let last = lines.prefix((nextSection ?? .max) - 1).last { !$0.allSatisfy(\.isWhitespace) && $0.first != "#" }
        return [inserting(newLine + block, at: (last ?? first).endIndex), inserting(block + newLine, at: start)]
    }
}
