import Events
package import Yams

/// Parts of a document, checked one by one.
extension RuleDocument {
    static func line(_ node: Node) -> Int { max(1, node.mark?.line ?? 1) }

    static func error(_ node: Node, _ reason: String) -> RuleError {
        RuleError(line: line(node), column: node.mark.map { max(1, $0.column) }, reason: reason)
    }

    /// Adds the position in the document. It is exact for expressions on one line. In a literal block only the line is
    /// exact, and in other texts it is the first line.
    static func error(_ scalar: Scalar, _ error: ExpressionError) -> RuleError {
        let start = line(scalar.node)
        guard let node = scalar.node.scalar else { return RuleError(line: start, reason: error.reason) }
        let before = scalar.text.utf8.prefix(error.offset)
        switch node.style {
        case .literal:
            return RuleError(line: start + 1 + before.count { $0 == UInt8(ascii: "\n") }, reason: error.reason)
        case .plain, .singleQuoted, .doubleQuoted, .any:
            guard let column = node.mark?.column, !scalar.text.utf8.contains(UInt8(ascii: "\n")) else { break }
            let quote = node.style == .plain || node.style == .any ? 0 : 1
            let characters = String(decoding: Array(before), as: UTF8.self).unicodeScalars.count
            return RuleError(line: start, column: column + quote + characters, reason: error.reason)
        case .folded: break
        }
        return RuleError(line: start, reason: error.reason)
    }

    static func scalar(_ node: Node, _ what: String) throws(RuleError) -> String {
        guard let scalar = node.scalar else { throw error(node, "\(RuleNames.excerpt(what)) must be a single value") }
        return scalar.string
    }

    static func expression(_ node: Node, _ what: String) throws(RuleError) -> Scalar {
        let text = try scalar(node, what)
        guard text.utf8.count <= RuleExpressionParser.maximumLength else {
            throw error(node, "\(what) has \(text.utf8.count) bytes, at most \(RuleExpressionParser.maximumLength)")
        }
        return Scalar(text: text, node: node)
    }

    /// One line of text without control characters.
    package static func text(_ node: Node, _ what: String, atMost limit: Int) throws(RuleError) -> String {
        var text = try scalar(node, what)
        // A block has an unintended line break at its end.
        if text.last == "\n" { text.removeLast() }
        guard text.utf8.count <= limit else {
            throw error(node, "\(what) has \(text.utf8.count) bytes, at most \(limit)")
        }
        guard !text.unicodeScalars.contains(where: { isUnprintable($0) }) else {
            throw error(node, "\(what) must be one line without control or other invisible characters")
        }
        return text
    }

    /// Control characters, line separators, and characters that change the direction of text.
    static func isUnprintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator: true
        default: false
        }
    }

    static func number(
        _ node: Node, _ what: String, in range: ClosedRange<Double>
    ) throws(RuleError) -> Double {
        let text = try scalar(node, what)
        let isPlain = text.utf8.allSatisfy {
            UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 || "._-".utf8.contains($0)
        }
        guard isPlain, let value = Double(String(text.filter { $0 != "_" })), range.contains(value) else {
            let bounds = "\(RuleText.plain(range.lowerBound)) to \(RuleText.plain(range.upperBound))"
            throw error(
                node, "\(RuleNames.excerpt(what)) must be a number from \(bounds) and is \"\(RuleNames.excerpt(text))\""
            )
        }
        return value
    }

    static func integer(_ node: Node, _ what: String) throws(RuleError) -> Int {
        let text = try scalar(node, what)
        guard let value = Int(text), RuleProgram.priorities.contains(value) else {
            throw error(
                node,
                "\(what) must be a whole number from -1000 to 1000 and is \"\(RuleNames.excerpt(text))\""
            )
        }
        return value
    }

    static func oneOf<Choice>(
        _ choices: [Choice], _ text: String, _ node: Node, _ what: String, name: (Choice) -> String
    ) throws(RuleError) -> Choice {
        if let choice = choices.first(where: { name($0) == text }) { return choice }
        throw error(
            node,
            "\(what) must be one of \(choices.map(name).joined(separator: ", ")) and is \"\(RuleNames.excerpt(text))\"")
    }

    static func checkName(_ name: String, _ node: Node, _ what: String) throws(RuleError) {
        guard RuleNames.isValid(name) else {
            throw error(
                node,
                "the name of \(what) must be 1 to 64 of a-z, 0-9 and _, beginning with a letter, and is \"\(RuleNames.excerpt(name))\""
            )
        }
    }

    /// The pairs of a mapping, in order.
    static func pairs(
        of node: Node, _ what: String, atMost limit: Int
    ) throws(RuleError) -> [(name: String, value: Node)] {
        guard let mapping = node.mapping else { throw error(node, "\(what) must hold pairs of name: value") }
        guard mapping.count <= limit else { throw error(node, "\(mapping.count) entries in \(what), at most \(limit)") }
        var pairs: [(String, Node)] = []
        for (key, value) in mapping { pairs.append((try scalar(key, "a name"), value)) }
        return pairs
    }
}
