import CRegex
import Events

/// A regular expression of RE2, which searches in time proportional to the text and in bounded memory.
///
/// Nodes may have different versions of the library, and all must compile the same rules and count the same events. So
/// new rules are held to what every version reads alike, and to a size far below the one at which compiling fails.
package final class RulePattern: @unchecked Sendable {
    /// In one text of rules.
    static let maximumCount = 100
    private static let maximumInstructions = 10_000
    private static let maximumBytes = 1 << 20
    private static let scripts = [
        "Arabic", "Armenian", "Bengali", "Cyrillic", "Devanagari", "Georgian", "Greek", "Han", "Hangul", "Hebrew",
        "Hiragana", "Katakana", "Latin", "Tamil", "Thai",
    ]

    package let text: String
    private let compiled: OpaquePointer

    init(_ text: String, ignoresCase: Bool) {
        self.text = text
        compiled = redoubt_regex_new(text, text.utf8.count, ignoresCase, Self.maximumBytes)
    }

    deinit { redoubt_regex_free(compiled) }

    func occurs(in text: ArraySlice<UInt8>) -> Bool {
        text.withUnsafeBytes { redoubt_regex_search(compiled, $0.baseAddress, $0.count) }
    }

    private var sizeFault: String {
        guard text.contains(#"\p"#) || text.contains(#"\P"#) else { return "is too large; use smaller repetitions" }
        return #"is too large, because a class such as \p{L} is copied for each repetition; repeat it with + and "#
            + "test length(…) beside it"
    }

    /// Why it can't be used in this scope; nil if it can.
    func fault(in scope: RuleScope) -> String? {
        if let error = redoubt_regex_error(compiled) {
            let reason = String(cString: error)
            if (1...9).contains(where: { reason.hasSuffix(#"\\#($0)"#) }) {
                return "has a backreference, which can't be searched in linear time; write the cases out with |"
            }
            return reason.contains("too large") ? sizeFault : "is not valid: \(RuleNames.excerpt(reason))"
        }
        guard scope.checksCodes else { return nil }
        if redoubt_regex_size(compiled) > Self.maximumInstructions { return sizeFault }
        let plain = text.replacing(#"\\"#, with: "").replacing(#"\P"#, with: #"\p"#)
        if plain.contains("(?<") || plain.contains("(?P<") { return "has a named group; write (…) instead" }
        if scope.isCounter, plain.contains(#"\p"#) || plain.contains(#"\x{"#) || !plain.allSatisfy(\.isASCII) {
            return #"of a counter must be ASCII without \p and \x{…}, because nodes may have different Unicode tables"#
        }
        for rest in plain.split(separator: #"\p{"#, omittingEmptySubsequences: false).dropFirst() {
            let name = String(rest.drop { $0 == "^" }.prefix { $0 != "}" })
            if name.count > 2, !Self.scripts.contains(name) {
                return "may name only these scripts: \(Self.scripts.joined(separator: ", "))"
            }
        }
        return nil
    }
}
