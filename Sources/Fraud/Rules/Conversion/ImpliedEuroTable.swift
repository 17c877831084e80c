/// Replaces `amounts.euro`, which a stored text may use without declaring it, by `1 EUR`.
enum ImpliedEuroTable {
    /// Leaves the name alone where it is only text: between the quotes of a condition, and outside the braces of a reason.
    ///
    /// - Parameters:
    ///   - written: an expression or a reason as the YAML text has it, with its quotes and line breaks.
    ///   - value: what the YAML parser makes of that. It has the name as often, and in the same order.
    static func replace(in written: String, whoseValueIs value: String, isReason: Bool) -> String {
        // A factor before the name becomes the amount, unless that number is a divisor or the end of another name.
        let pattern = /([\/%]\s*|[A-Za-z_.])?(?:([0-9][0-9_.]*) *\* *)?amounts\.euro(?![A-Za-z0-9_])/
        var areCode = value.matches(of: pattern).map { match in
            let before = value[..<match.range.upperBound]
            return isReason ? endsWithinBraces(before) : !endsWithinQuotes(before)
        }[...]
        return written.replacing(pattern) { match in
            let (whole, before, factor) = match.output
            guard areCode.popFirst() == true else { return String(whole) }
            guard let factor else { return "\(before ?? "")1 EUR" }
            return before.map { "\($0)\(factor) * 1 EUR" } ?? "\(factor) EUR"
        }
    }

    private static func endsWithinBraces(_ text: Substring) -> Bool {
        text.replacing("{{", with: "").last { $0 == "{" || $0 == "}" } == "{"
    }

    /// The lexer refuses a text whose last quote is not closed.
    private static func endsWithinQuotes(_ text: Substring) -> Bool {
        (try? RuleLexer.tokens(of: String(text).utf8)) == nil
    }
}
