import Basics
import Events

extension TextOperand {
    private var isDomain: Bool { if case .domain = source { true } else { false } }
    fileprivate var isAddress: Bool { isDomain || type == .email }

    /// An international domain has two spellings, and a comparison knows only those that it is given.
    func doubt(aboutSpellingsAmong literals: [String]) -> String? {
        guard isAddress else { return nil }
        let given = literals.map { $0.inNormalForm.lowercased() }
        for literal in given where literal.contains(".") {
            let start = literal.prefix { "*.".contains($0) }
            let spellings = ListKind.email.spellings(of: String(literal.dropFirst(start.count))).map {
                String(start) + $0
            }
            guard let other = spellings.first(where: { !given.contains($0) }) else { continue }
            return
                "\"\(RuleNames.excerpt(literal))\" is also spelt \"\(RuleNames.excerpt(other))\"; name both, or use a "
                + "list, which finds both"
        }
        return nil
    }

    /// Why a comparison with a text in quotes can't do what it seems to; nil if it can.
    ///
    /// Names on card statements have stars and brackets, as in "SQ *CAFE (2)", so those alone are no reason.
    func doubt(_ comparison: TextTest.Comparison, _ literal: String) -> String? {
        guard type != .ip, comparison != .mentions else { return nil }
        let shown = "\"\(RuleNames.excerpt(literal))\""
        let isWhole = comparison == .equals || comparison == .matches && !literal.contains("*")
        if Self.looksLikeRegex(literal, comparison, isAddress: isAddress) {
            return
                "\(shown) looks like a regular expression, which \(comparison.rawValue) does not read; use matches_regex"
        }
        if isDomain, let sign = literal.first(where: "@/ ,".contains) {
            return "a domain never has \"\(sign)\", so \(shown) never matches"
        }
        if comparison != .matches, Self.hasWildcard(literal, comparison, isAddress: isAddress) {
            return "the * in \(shown) is an ordinary character for \(comparison.rawValue); leave it out, or use matches"
        }
        if isAddress, literal.count > 1, literal.first == "%" || literal.last == "%" {
            return "the % in \(shown) is an ordinary character; use matches with *"
        }
        let fixesStart = comparison != .contains && comparison != .endsWith
        if fixesStart, isDomain, literal.first == "." { return "a domain never begins with a dot; use ends_with" }
        switch source {
        case .prefix(_, let count), .suffix(_, let count):
            if literal.count(where: { $0 != "*" || comparison != .matches }) > count {
                return "\(shown) is longer than the \(count) characters that it is compared with"
            }
        case .field where type == .email:
            if fixesStart && literal.first == "@" || isWhole && literal.contains(".") && !literal.contains("@") {
                return "\(shown) is only the end of an e-mail address; use ends_with or domain(…)"
            }
            if isWhole, literal.contains("<") { return "\(shown) has more than the e-mail address" }
        default: break
        }
        return nil
    }

    private static func looksLikeRegex(_ text: String, _ comparison: TextTest.Comparison, isAddress: Bool) -> Bool {
        if [#"\d"#, #"\w"#, #"\."#, "0-9]", "a-z]", "A-Z]", "(?"].contains(where: { text.contains($0) }) {
            return true
        }
        guard text.count > 1 else { return false }
        if text.first == "^" || text.hasPrefix(".*") || text.hasPrefix(".+") { return true }
        if isAddress { return text.last == "$" || text.contains(where: "[(|".contains) || text.contains("@.*") }
        // A pattern without a star is only another way to write ==.
        return comparison == .matches && !text.contains("*") && text.contains(where: "[|${\\".contains)
    }

    private static func hasWildcard(_ text: String, _ comparison: TextTest.Comparison, isAddress: Bool) -> Bool {
        // Several stars in a row mask a value.
        guard text.count > 1, text.contains("*"), !text.contains("**") else { return false }
        if isAddress || text.hasPrefix("*.") || text.first == "*" && text.last == "*" { return true }
        if text.last == "*", text.dropLast().allSatisfy(\.isNumber) { return true }
        return comparison == .equals && (text.first == "*" || text.last == "*")
    }
}

extension RulePattern {
    /// Why it matches more or less in this text than it seems to.
    func doubt(about subject: TextOperand) -> String? {
        if let foreignHabit { return foreignHabit }
        let plain = text.replacing(#"\\"#, with: "")
        if subject.type.ignoresCase, !plain.contains("(?-i"), !plain.contains("(?i"), Self.asksForCase(plain) {
            return
                "capitals and small letters are equal here; begin the expression with (?-i) to tell them apart, or with "
                + "(?i) to keep that"
        }
        if let slip = slip(in: plain, isAddress: subject.isAddress) { return slip }
        guard subject.type == .text, !subject.isAddress,
            let sign = [#"\w"#, #"\W"#, #"\b"#, #"\B"#, "[^a-z", "[^A-Z"].first(where: { plain.contains($0) })
        else { return nil }
        return #"\#(sign) knows only the letters of ASCII, so not the é of José; \p{L} stands for all letters"#
    }

    /// Mistakes that are valid syntax.
    private func slip(in plain: String, isAddress: Bool) -> String? {
        if plain.contains("{,") { return "{,n} is ordinary text here; write {0,n}" }
        if ["", "x", "0", " \n-"].allSatisfy({ occurs(in: ArraySlice($0.utf8)) }) {
            return
                "this expression matches every text, because all its parts may be empty; use + or anchor it with ^ and $"
        }
        let classes = plain.replacing(#"\["#, with: "").split(separator: "[", omittingEmptySubsequences: false)
        let words = classes.dropFirst().map { $0.prefix { $0 != "]" }.split(separator: "|") }
        if words.contains(where: { $0.count > 1 && $0.allSatisfy { $0.count > 1 && $0.allSatisfy(\.isLetter) } }) {
            return "[…] matches one character; write (…|…) to choose between words"
        }
        guard isAddress else { return nil }
        let outside = classes.enumerated().flatMap { $0 == 0 ? $1 : $1.drop { $0 != "]" } }
        let hasBareDot = outside.indices.dropFirst().dropLast().contains { index in
            outside[index] == "." && outside[index - 1] != "\\" && outside[index + 1].isLetter
        }
        return hasBareDot ? #"a dot matches any character; write \. for the dot of a domain"# : nil
    }

    /// Whether it has a class with capitals and no small letters, or one that names a case.
    private static func asksForCase(_ text: String) -> Bool {
        if ["{Lu}", "{Ll}", "[:upper:]", "[:lower:]"].contains(where: { text.contains($0) }) { return true }
        let classes = text.split(separator: "[", omittingEmptySubsequences: false).dropFirst()
        return classes.map { $0.prefix { $0 != "]" } }.contains { $0.contains("A-Z") && !$0.contains("a-z") }
    }

    /// Habits of other languages that change the meaning here.
    private var foreignHabit: String? {
        if text.hasPrefix("/^") || text.hasSuffix("$/") || text.first == "/" && text.hasSuffix("/i") {
            return "a regular expression is written without slashes around it"
        }
        guard [#"\\d"#, #"\\w"#, #"\\."#].contains(where: { text.contains($0) }) else { return nil }
        return #"\\ matches a backslash; write a single one, as in \d"#
    }
}
