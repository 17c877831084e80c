package import Security

/// Why no payment can match an entry.
package struct UnmatchableEntry: Error, Equatable {
    /// Continues a sentence that begins with the entry.
    package let reason: String
}

/// People paste entries as other programs show them: an address with its name, a BIN with its mask, a range of BINs. A
/// list compares hashes, so such an entry would never match. It is rewritten where its meaning is clear, and else refused.
extension ListKind {
    /// What a list keeps for a text.
    package func entries(for text: String, _ hash: SipHash) throws(UnmatchableEntry) -> [String] {
        try meanings(of: text).map { meaning throws(UnmatchableEntry) in
            guard let entry = entry(spellings(of: meaning)[0], hash) else {
                throw UnmatchableEntry(reason: "is not \(expectation)")
            }
            return entry.text
        }
    }

    /// What a text stands for, as payments spell it.
    package func meanings(of text: String) throws(UnmatchableEntry) -> [String] {
        switch self {
        case .email: return [try Self.address(in: text.lowercased())]
        case .prefix: return try Self.prefixes(in: text.lowercased())
        case .domain:
            guard !text.contains(where: "<>()[]\"'|^#?\\".contains) else {
                throw UnmatchableEntry(reason: "is not \(expectation)")
            }
            return [text]
        default: return [text]
        }
    }

    /// The spellings of an entry with an international domain, that in Unicode first. Any other entry has one.
    package func spellings(of text: String) -> [String] {
        guard self == .email || self == .domain else { return [text] }
        let bytes = ArraySlice(text.lowercased().drop { self == .domain && "*@.".contains($0) }.utf8)
        guard DomainSpelling.isInternational(bytes) else { return [text] }
        let ascii = bytes.contains { $0 >= 0x80 } ? DomainSpelling.ascii(bytes) ?? bytes : bytes
        return [DomainSpelling.unicode(ascii) ?? bytes, ascii].map { String(decoding: $0, as: UTF8.self) }
    }

    private static func address(in text: String) throws(UnmatchableEntry) -> String {
        var address = text[...]
        while let last = address.last, ",;. ".contains(last) { address.removeLast() }
        if address.last == ">", let start = address.firstIndex(of: "<") {
            let name = address[..<start]
            address = address[start...].dropFirst().dropLast()
            if name.contains("@"), !name.contains(address) { throw UnmatchableEntry(reason: "has several addresses") }
        }
        if let quote = address.first, "\"'".contains(quote), address.last == quote {
            address = address.dropFirst().dropLast()
        }
        address = address.trimmingPrefix("mailto:")
        guard !address.contains("*") else {
            throw UnmatchableEntry(
                reason: "has a *; a list of the kind domain holds domains, and matches takes patterns")
        }
        guard address.count(where: { $0 == "@" }) <= 1, !address.contains(where: "<>(),;:? ".contains) else {
            throw UnmatchableEntry(reason: "is not a single e-mail address")
        }
        return String(address)
    }

    private static func prefixes(in text: String) throws(UnmatchableEntry) -> [String] {
        if let range = try range(in: text) { return range }
        let compact = text.filter { $0 != " " && $0 != "-" }
        let digits = compact.prefix(while: isDigit)
        let mask = compact.dropFirst(digits.count).prefix(while: "x*#•●?_.…%".contains)
        let rest = compact.dropFirst(digits.count + mask.count)
        let isMasked =
            digits.count >= 4 && mask.count >= 2 || !digits.isEmpty && mask.count >= 4
            || digits.count >= 5 && rest.isEmpty && mask.contains(where: "x%…".contains)
        if isMasked, rest.allSatisfy(isDigit) {
            guard rest.isEmpty else {
                throw UnmatchableEntry(
                    reason: "is one masked card; write \(digits) for its BIN, or use a list of the kind text")
            }
            return [String(digits)]
        }
        guard text.first != "*", text.first != "^" else {
            throw UnmatchableEntry(
                reason: "is not a prefix but a pattern; write only the characters that a text begins with")
        }
        // In groups, as on a card. A phone number may be sent with such a space, so both spellings count.
        let isGrouped = digits.count == compact.count && digits.count >= 6 && text.prefix(while: isDigit).count == 4
        return isGrouped && "23456".contains(text.prefix(1)) && text.contains(" ") ? [compact, text] : [text]
    }

    /// The fewest prefixes that cover a range such as 455555-455559. Nil if the text is no range.
    private static func range(in text: String) throws(UnmatchableEntry) -> [String]? {
        let ends = text.replacing("..", with: "-").replacing(" to ", with: "-").filter { $0 != " " }
            .split(omittingEmptySubsequences: false, whereSeparator: "-–—".contains)
        guard ends.count == 2, ends.allSatisfy({ $0.count >= 4 && $0.allSatisfy(isDigit) }) else { return nil }
        let width = ends[0].count
        // Such as the postcode 12345-6789.
        if width < 6, ends[1].count != width { return nil }
        guard ends[1].count == width, 5...19 ~= width, var low = UInt128(ends[0]), let high = UInt128(ends[1]),
            low <= high
        else {
            throw UnmatchableEntry(
                reason:
                    "is not a range of two rising numbers with the same 5 to 19 digits; end it with * if it is one prefix"
            )
        }
        var prefixes: [String] = []
        while low <= high {
            var prefix = String(repeating: "0", count: width - String(low).count) + String(low)
            var step: UInt128 = 1
            while prefix.count > 1, prefix.last == "0", low + 10 * step - 1 <= high {
                prefix.removeLast()
                step *= 10
            }
            prefixes.append(prefix)
            low += step
        }
        return prefixes
    }

    private static func isDigit(_ character: Character) -> Bool { character.isASCII && character.isNumber }
}
