import Yams

/// A YAML text of which single values can be changed, while all else stays as it was typed.
///
/// Writing a parsed document out again would lose its comments and its layout. So each change replaces only the characters
/// of one value. The parser says where a node begins, and `end(of:)` finds where it ends. A change makes a new text, which
/// must be parsed again for the next one.
struct YAMLText {
    let root: Node
    private let characters: [Unicode.Scalar]
    private let lineStarts: [Int]
    private let lineBreak: String

    init(_ text: String) throws(RuleError) {
        guard let root = try RuleDocument.parse(text) else { throw RuleError(line: 1, reason: "there is nothing here") }
        let characters = Array(text.unicodeScalars)
        var starts = [0]
        for (index, character) in characters.enumerated() where character.isLineBreak {
            let beginsPair = character == "\r" && characters.dropFirst(index + 1).first == "\n"
            if !beginsPair { starts.append(index + 1) }
        }
        self.root = root
        self.characters = characters
        lineStarts = starts
        lineBreak = characters.contains("\r") ? "\r\n" : "\n"
    }

    // MARK: Changes

    /// Replaces the value of a key, or adds the key at the end of the mapping.
    func setting(_ key: String, to value: String, in mapping: Node) -> String {
        let written = Self.scalar(value, inFlow: isFlow(mapping))
        guard let old = mapping.mapping?[key] else {
            return appending("\(Self.scalar(key, inFlow: isFlow(mapping))): \(written)", to: mapping)
        }
        // An empty value begins directly behind its colon.
        let space = character(at: start(of: old) - 1) == ":" ? " " : ""
        return replacing(start(of: old)..<end(of: old), with: space + written + commentInHeader(of: old))
    }

    func removing(_ key: String, from mapping: Node) -> String {
        guard let pair = mapping.mapping?.first(where: { $0.key.scalar?.string == key }) else {
            return replacing(0..<0, with: "")
        }
        var from = start(of: pair.key)
        var to = end(of: pair.value)
        let comment = commentInHeader(of: pair.value)
        let before = characters[..<from].lastIndex { $0 != " " } ?? 0
        let after = index(from: to) { $0 != " " }
        if character(at: after) == "," {
            to = index(from: after + 1) { $0 != " " }
        } else if character(at: after) == "}", characters[before] == "," {
            from = before
        } else if characters[before].isLineBreak, after == endOfLine(at: to), comment.isEmpty {
            from = characters[before] == "\n" && character(at: before - 1) == "\r" ? before - 1 : before
            to = after
        }
        return replacing(from..<to, with: comment)
    }

    /// Adds a mapping to the end of a sequence.
    func appending(_ pairs: [(key: String, value: String)], to sequence: Node) -> String {
        let lines = pairs.map { "\($0.key): \(Self.scalar($0.value, inFlow: isFlow(sequence)))" }
        guard !isFlow(sequence) else { return appending("{\(lines.joined(separator: ", "))}", to: sequence) }
        let item = "- " + lines.joined(separator: newLine(in: sequence) + "  ")
        return inserting(lineBreak + newLine(in: sequence) + item, at: endOfLine(at: end(of: sequence)))
    }

    /// Replaces each of these values by what `rewrite` makes of its characters, quotes and line breaks included.
    func rewriting(_ values: [Node], by rewrite: (Node, String) -> String) -> String {
        var changed = characters
        // From the end, so that the earlier positions stay.
        for value in values.filter({ $0.scalar != nil }).sorted(by: { start(of: $0) > start(of: $1) }) {
            let range = (start(of: value)..<end(of: value)).clamped(to: characters.indices)
            let written = String(String.UnicodeScalarView(characters[range]))
            changed.replaceSubrange(range, with: rewrite(value, written).unicodeScalars)
        }
        return String(String.UnicodeScalarView(changed))
    }

    /// Adds an entry such as `version: 2` to the top level, before all others.
    func prepending(_ entry: String) -> String {
        if isFlow(root) { return inserting("\(entry), ", at: start(of: root) + 1) }
        return inserting(entry + newLine(in: root), at: start(of: root))
    }

    /// Adds a section with one pair to the top level, before the section `next`.
    func addingSection(_ name: String, with key: String, _ value: String, before next: String) -> String {
        let pair = "\(Self.scalar(key, inFlow: isFlow(root))): \(Self.scalar(value, inFlow: isFlow(root)))"
        let section = "\(name):\(newLine(in: root))  \(pair)"
        let earlier = Array(root.mapping ?? [:]).prefix { $0.key.scalar?.string != next }.last
        if isFlow(root) { return inserting("\(name): {\(pair)}, ", at: start(of: root) + 1) }
        guard let earlier else { return inserting(section + lineBreak + newLine(in: root), at: start(of: root)) }
        // The comments above the next section stay with it.
        return inserting(lineBreak + newLine(in: root) + section, at: endOfLine(at: end(of: earlier.value)))
    }

    private func appending(_ entry: String, to collection: Node) -> String {
        guard isFlow(collection) else {
            return inserting(newLine(in: collection) + entry, at: endOfLine(at: end(of: collection)))
        }
        guard let last = lastChild(of: collection) else { return inserting(entry, at: start(of: collection) + 1) }
        return inserting(", " + entry, at: end(of: last))
    }

    private func inserting(_ text: String, at index: Int) -> String { replacing(index..<index, with: text) }

    private func replacing(_ range: Range<Int>, with text: String) -> String {
        var changed = characters
        changed.replaceSubrange(range.clamped(to: characters.indices), with: text.unicodeScalars)
        return String(String.UnicodeScalarView(changed))
    }

    private func newLine(in collection: Node) -> String {
        lineBreak + String(repeating: " ", count: max(0, (collection.mark?.column ?? 1) - 1))
    }

    /// The text as a value, with quotes only if it needs them.
    private static func scalar(_ text: String, inFlow: Bool) -> String {
        let all = text.unicodeScalars
        let needsEscapes = all.contains { RuleDocument.isUnprintable($0) }
        let special = (inFlow ? ":#,[]{}?" : ":#").unicodeScalars
        let beginsPlainly = all.first.map { $0.properties.isAlphabetic || "0123456789(".unicodeScalars.contains($0) }
        if beginsPlainly == true, all.last != " ", !needsEscapes, !all.contains(where: special.contains) { return text }
        if all.contains("\""), !all.contains("'"), !needsEscapes { return "'\(text)'" }
        let escaped = all.map { character -> String in
            guard RuleDocument.isUnprintable(character) else {
                return (character == "\"" || character == "\\" ? "\\" : "") + String(character)
            }
            let digits = String(character.value, radix: 16)
            return "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
        }
        return "\"\(escaped.joined())\""
    }

    // MARK: Positions

    private func start(of node: Node) -> Int {
        guard let mark = node.mark, lineStarts.indices.contains(mark.line - 1) else { return characters.count }
        return min(lineStarts[mark.line - 1] + mark.column - 1, characters.count)
    }

    private func end(of node: Node) -> Int {
        let first = start(of: node)
        guard let text = node.scalar?.string else {
            let last = lastChild(of: node).map(end) ?? first
            return isFlow(node) ? closingBracket(from: last) + 1 : last
        }
        switch character(at: first) {
        case "\"", "'": return closingQuote(from: first) + 1
        case "|", ">": return end(ofUnquoted: text, from: endOfLine(at: first))
        default: return end(ofUnquoted: text, from: first)
        }
    }

    /// Without quotes a value has no escapes, so it differs from its source only in white space.
    private func end(ofUnquoted text: String, from first: Int) -> Int {
        var end = first
        for character in text.unicodeScalars where !character.isYAMLSpace {
            end = index(from: end) { !$0.isYAMLSpace } + 1
        }
        return end
    }

    private func closingQuote(from first: Int) -> Int {
        let quote = characters[first]
        var index = first + 1
        while let current = character(at: index) {
            let isEscape = quote == "\"" ? current == "\\" : current == quote && character(at: index + 1) == quote
            if current == quote, !isEscape { break }
            index += isEscape ? 2 : 1
        }
        return index
    }

    private func closingBracket(from first: Int) -> Int {
        var found = first
        while true {
            found = index(from: found) { "]}#".unicodeScalars.contains($0) }
            guard character(at: found) == "#" else { return found }
            found = endOfLine(at: found)
        }
    }

    /// A value of several lines may have a comment behind its `>` or `|`. Empty if there is none.
    private func commentInHeader(of node: Node) -> String {
        let first = start(of: node)
        guard character(at: first) == ">" || character(at: first) == "|" else { return "" }
        let comment = characters[first..<endOfLine(at: first)].drop { $0 != "#" }
        return comment.isEmpty ? "" : "  " + String(String.UnicodeScalarView(comment))
    }

    private func lastChild(of node: Node) -> Node? { node.mapping?.map(\.value).last ?? node.sequence?.last }

    private func isFlow(_ collection: Node) -> Bool {
        let first = character(at: start(of: collection))
        return first == "{" || first == "["
    }

    private func endOfLine(at first: Int) -> Int { index(from: first, where: \.isLineBreak) }

    /// The end of the text if no character fits.
    private func index(from first: Int, where fits: (Unicode.Scalar) -> Bool) -> Int {
        characters.dropFirst(first).firstIndex(where: fits) ?? characters.count
    }

    private func character(at index: Int) -> Unicode.Scalar? {
        characters.indices.contains(index) ? characters[index] : nil
    }
}

extension Unicode.Scalar {
    /// As the parser counts lines.
    fileprivate var isLineBreak: Bool { "\n\r\u{85}\u{2028}\u{2029}".unicodeScalars.contains(self) }
    fileprivate var isYAMLSpace: Bool { self == " " || self == "\t" || isLineBreak }
}
