/// Countries by their codes of ISO 3166-1, and Kosovo by XK, which payments from there have.
public enum Country {
    /// The country that ends a location: "Berlin, DE" gives DE, and so do "Berlin, de" and "Berlin, Germany".
    ///
    /// Unknown unless the part after the last comma is a country; a location without a comma is one part. Also unknown if
    /// it may as well be a state or a province, as in "San Francisco, CA".
    public static func ofLocation(_ location: some StringProtocol) -> CountryTag {
        var location = String(location)
        return location.withUTF8 { utf8 in
            let part = lastPart(of: utf8)
            let comma = utf8[..<part.startIndex].lastIndex(of: UInt8(ascii: ","))
            let place = comma.map { lastPart(of: UnsafeBufferPointer(rebasing: utf8[..<$0])) }
            if let tag = code(part) { return place.map { isMeant(tag, after: $0) } ?? true ? tag : .unknown }
            // The number of a house or a district.
            if part.count < 3, part.first ?? 0 <= 0x39 { return .unknown }
            // "Gary, Ind" is not in India.
            if ["Ala", "Col", "Ind"].contains(where: { $0.utf8.elementsEqual(part) }) { return .unknown }
            // An official name may have a comma: "Iran, Islamic Republic of".
            let long = place.flatMap { meant(by: utf8[$0.startIndex...]) }
            return (part.count > 3 ? long : nil) ?? meant(by: part).flatMap { tag in
                tag != georgia || part.count == 3 || place.map { isMeant(tag, after: $0, byName: true) } == true
                    ? tag : nil
            } ?? .unknown
        }
    }

    /// The country with this code of two or three letters, this number or this name.
    package static func meant(by text: some RandomAccessCollection<UInt8>) -> CountryTag? {
        if let tag = code(text) { return tag }
        guard text.count <= longestName else { return nil }
        let name = String(decoding: text, as: UTF8.self)
        // JSON and spreadsheets drop the zeros at the front of a number.
        return byName[text.count < 3 && UInt8(name) != nil ? String(("00" + name).suffix(3)) : spelling(of: name)]
    }

    /// The location with the code at its end in capital letters: "Berlin, de" becomes "Berlin, DE".
    public static func withCapitalCode(_ location: String) -> String {
        var location = location
        let end: (count: Int, code: String)? = location.withUTF8 { utf8 in
            let part = lastPart(of: utf8)
            guard part.endIndex == utf8.count, let tag = code(part), !isCapital(part) else { return nil }
            return (part.startIndex, tag.description)
        }
        guard let end else { return location }
        return String(decoding: location.utf8.prefix(end.count), as: UTF8.self) + end.code
    }

    /// Reads a location strictly: only a code of ISO 3166-1 in capital letters counts. The fingerprints of stored
    /// payments contain the result, so it must not change.
    package static func strictlyOfLocation(_ location: String) -> CountryTag {
        var location = location
        return location.withUTF8 { utf8 in
            let part = lastPart(of: utf8)
            guard isCapital(part), let tag = code(part), tag != kosovo else { return .unknown }
            return tag
        }
    }

    public static func isAssigned(_ tag: CountryTag) -> Bool { assigned.contains(tag) }

    /// The country of a code, in any case. Throws what was meant by anything else.
    package static func named(_ code: String) throws(UnknownCode) -> CountryTag {
        if let tag = Self.code(Array(code.utf8)) { return tag }
        let meant = meant(by: Array(code.utf8)).map { "; \(names[$0]!) is \($0)" }
        throw UnknownCode(code: code, standard: "country code of ISO 3166", hint: meant ?? "")
    }

    /// The words of a name that matter, sorted: lists of countries differ in their order and in the signs between them.
    private static func spelling(of name: String) -> String {
        let words = name.lowercased().filter { !".'’".contains($0) }.split { " ,()&-".contains($0) }
        return words.count == 1
            ? String(words[0]) : words.filter { !["the", "of", "and"].contains($0) }.sorted().joined(separator: " ")
    }

    private static func lastPart(of location: UnsafeBufferPointer<UInt8>) -> Slice<UnsafeBufferPointer<UInt8>> {
        var part = location[...]
        if let comma = part.lastIndex(of: UInt8(ascii: ",")) { part = part[(comma + 1)...] }
        let space = UInt8(ascii: " ")
        while part.first == space { part.removeFirst() }
        while part.last == space { part.removeLast() }
        return part
    }

    static func isCapital(_ code: some Sequence<UInt8>) -> Bool { code.allSatisfy { $0 & 0x20 == 0 } }

    private static func code(_ text: some RandomAccessCollection<UInt8>) -> CountryTag? {
        guard text.count == 2 else { return nil }
        // Small letters differ from capitals in one bit.
        let tag = CountryTag(rawValue: text.reduce(0) { $0 << 8 | UInt16($1 & 0xDF) })
        return isAssigned(tag) ? tag : nil
    }

    private static let kosovo = CountryTag("XK")!
    static let georgia = CountryTag("GE")!
    /// In bytes.
    private static let longestName = 80

    private static let entries = table.split(separator: "; ").map { entry in
        let parts = entry.split(separator: " ", maxSplits: 3)
        return (tag: CountryTag(parts[0])!, names: (parts[3].split(separator: "/") + parts[1...2]).map(String.init))
    }
    private static let assigned = Set(entries.map(\.tag))
    private static let names = Dictionary(uniqueKeysWithValues: entries.map { ($0.tag, $0.names[0]) })

    private static let byName = Dictionary(entries.flatMap { tag, names in names.map { (spelling(of: $0), tag) } }) {
        $1
    }
}

/// A code that no payment has.
package struct UnknownCode: Error, Equatable, CustomStringConvertible {
    package let code: String
    let standard: String
    /// What was probably meant, after a semicolon; empty if that is not known.
    package let hint: String

    package var description: String { "\"\(RuleNames.excerpt(code))\" is no \(standard)\(hint)" }
}
