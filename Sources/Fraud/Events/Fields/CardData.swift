package import Security

/// Finds card numbers and security codes in texts, so that a node never stores them.
///
/// A field's name says little: numbers arrive in notes, in a payee's name and in fields called `card`. So a card number is
/// recognised by its digits: the prefix and the length of a card network, and Luhn's check digit. One in thirty other
/// numbers of that length looks the same. Such an id must keep working, so a value that is only a number becomes a
/// `CardToken`, which counts and matches as the number did. Within a longer text the middle digits become asterisks.
///
/// A security code has no form of its own. It is recognised by the word before it, or by following a card number.
package enum CardData {
    package struct Finding: Equatable, Sendable {
        package enum Kind: Sendable { case number, securityCode }

        package let kind: Kind
        /// In ASCII.
        package let digits: [UInt8]
        fileprivate let places: [Range<Int>]

        /// From the first digit to the last.
        package var range: Range<Int> { places[0].lowerBound..<places[places.count - 1].upperBound }

        fileprivate init(_ kind: Kind, _ range: Range<Int>, in text: PlainDigits) {
            self.kind = kind
            let indices = range.filter { text.bytes[$0].isDigit }
            digits = indices.map { text.bytes[$0] }
            places = indices.map { text.places[$0] }
        }
    }

    private static let securityCodeLengths = 3...4
    /// The lengths of all cards. A field that is named like a card number needs no more than that.
    private static let cardLengths = 12...19
    /// A word before a security code is looked for in so many bytes.
    private static let longestName = 32
    /// Between two groups of digits that belong together.
    private static let longestGap = 3

    private static let securityCodeNames = [
        "cvv", "cvv2", "cvc", "cvc2", "cv2", "cvn", "cvn2", "cav2", "ccv", "csc", "cvd", "cardcid", "securitycode",
        "seccode", "cardcode", "cardpin", "verificationcode", "verificationvalue", "cardverification", "pruefnummer",
        "pruefziffer", "prfnummer", "prfziffer", "cccid", "cryptogramme", "codigoseguridad", "codigodeseguridad",
    ]
    /// A name of a security code may end in one of these.
    private static let nameEndings = ["", "code", "number", "no", "value", "is"]
    private static let numberNames = ["cardnumber", "cardnum", "cardno", "ccnumber", "ccnum", "ccno", "cardpan"]

    // MARK: Names

    /// The name may have any case and any separators.
    package static func namesSecurityCode(_ name: some Collection<UInt8>) -> Bool {
        let letters = squeezed(name)
        return nameEndings.contains { ending in
            letters.hasSuffix(ending) && securityCodeNames.contains(where: letters.dropLast(ending.count).hasSuffix)
        }
    }

    package static func namesNumber(_ name: some Collection<UInt8>) -> Bool {
        let letters = squeezed(name)
        return letters == "pan" || numberNames.contains(where: letters.hasSuffix)
    }

    private static func squeezed(_ name: some Collection<UInt8>) -> String {
        String(decoding: name.filter(\.isAlphanumeric), as: UTF8.self).lowercased()
    }

    // MARK: Values

    /// Whether `masked` may change a text. It allocates nothing, and is false for nearly all texts.
    package static func mayBe(in text: String) -> Bool {
        var text = text
        return text.withUTF8 { mayBe(in: UnsafeRawBufferPointer($0)) }
    }

    private static func mayBe(in text: UnsafeRawBufferPointer) -> Bool {
        var recent = RecentLetters()
        var digitsOfGroup = 0
        var digitsOfNumber = 0
        // The escapes that `PlainDigits` reads as spaces have letters.
        var hasEscapes = false
        for byte in text {
            guard byte.isDigit || PlainDigits.mayBeginDigit(byte) else {
                recent.append(byte)
                if byte < 0x80 { digitsOfGroup = 0 }
                if byte == UInt8(ascii: "\\") || byte == UInt8(ascii: "%") { hasEscapes = true }
                if byte == UInt8(ascii: ":") || byte.isAlphanumeric && !hasEscapes { digitsOfNumber = 0 }
                continue
            }
            digitsOfGroup += 1
            digitsOfNumber += 1
            if digitsOfNumber == cardLengths.lowerBound { return true }
            if digitsOfGroup == securityCodeLengths.lowerBound, recent.mayEndName { return true }
        }
        return false
    }

    /// The same for an own field.
    package static func mayBe(inField name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> Bool {
        guard securityCodeLengths ~= value.count, value.allSatisfy(\.isDigit) else { return mayBe(in: value) }
        var recent = RecentLetters()
        for byte in name { recent.append(byte) }
        return recent.mayEndName
    }

    /// The last eight letters of a text, which rule out nearly all names without an allocation.
    private struct RecentLetters {
        private typealias Ending = (letters: UInt64, mask: UInt64)

        private static let lowercaseBit: UInt8 = 0x20
        /// These bits tell the letters apart.
        private static let alphabetMask: UInt64 = 0x1F
        /// The ends of all names of a security code, by their last letter.
        private static let endings: [[Ending]] = {
            var endings = [[Ending]](repeating: [], count: Int(alphabetMask) + 1)
            for name in securityCodeNames.flatMap({ name in nameEndings.map { name + $0 } }) {
                var recent = RecentLetters()
                for byte in name.utf8 { recent.append(byte) }
                let unusedBits = recent.letters.leadingZeroBitCount / UInt8.bitWidth * UInt8.bitWidth
                endings[Int(recent.letters & alphabetMask)].append((recent.letters, .max >> unusedBits))
            }
            return endings
        }()

        private var letters: UInt64 = 0

        var mayEndName: Bool {
            Self.endings[Int(letters & Self.alphabetMask)].contains { letters & $0.mask == $0.letters }
        }

        mutating func append(_ byte: UInt8) {
            guard byte.isAlphanumeric, !byte.isDigit else { return }
            letters = letters << UInt8.bitWidth | UInt64(byte | Self.lowercaseBit)
        }
    }

    /// What is stored of an own field. Nil if it is a security code.
    package static func masked(_ field: OwnFields.Field, _ hash: SipHash) -> OwnFields.Field? {
        let value = field.value.utf8
        let digits = value.filter(\.isDigit)
        let isNumber = value.allSatisfy { $0.isDigit || $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "-") }
        if isNumber, securityCodeLengths ~= digits.count, namesSecurityCode(field.name.utf8) { return nil }
        if isNumber, cardLengths ~= digits.count, namesNumber(field.name.utf8) {
            return OwnFields.Field(field.name, CardToken.text(of: ArraySlice(value), digits: digits, hash))
        }
        let text = masked(field.value, hash)
        return text == field.value ? field : OwnFields.Field(field.name, text)
    }

    /// The text with a token for a number that stands alone, and with asterisks for all other card data.
    package static func masked(_ text: String, _ hash: SipHash) -> String {
        guard mayBe(in: text) else { return text }
        let bytes = Array(text.utf8)
        let found = findings(in: bytes)
        guard let first = found.first else { return text }
        // A spreadsheet writes a number with ".0".
        let rest = bytes[first.range.upperBound...]
        if first.kind == .number, first.range.lowerBound == 0, rest.isEmpty || rest.elementsEqual(".0".utf8) {
            return CardToken.text(of: bytes[...], digits: first.digits, hash)
        }
        return String(decoding: masking(found, in: bytes), as: UTF8.self)
    }

    /// The text with asterisks for all card data, for a value that nothing counts or matches by.
    package static func starred(_ text: String) -> String {
        guard mayBe(in: text) else { return text }
        let bytes = Array(text.utf8)
        return String(decoding: masking(findings(in: bytes), in: bytes), as: UTF8.self)
    }

    /// The ways in which people write the card number that is this text. For any other text, only the text itself.
    package static func usualSpellings(of text: String) -> [String] {
        let bytes = Array(text.utf8)
        guard let number = findings(in: bytes).first, number.kind == .number, number.range == bytes.indices else {
            return [text]
        }
        var rest = number.digits[...]
        let groups = (rest.count < 16 ? [4, 6, 5] : [4, 4, 4, 4, 3]).map { length in
            defer { rest = rest.dropFirst(length) }
            return String(decoding: rest.prefix(length), as: UTF8.self)
        }
        let printed = ["", " ", "-"].map { groups.filter { !$0.isEmpty }.joined(separator: $0) }
        return [text] + printed.filter { $0 != text }
    }

    /// The bytes with asterisks for these findings. Their number stays the same.
    package static func masking(_ findings: [Finding], in bytes: [UInt8]) -> [UInt8] {
        var masked = bytes
        for finding in findings {
            var hidden = finding.places[...]
            if finding.kind == .number {
                hidden = hidden.dropFirst(CardToken.leadingDigits).dropLast(CardToken.trailingDigits)
            }
            for index in hidden.joined() { masked[index] = UInt8(ascii: "*") }
        }
        return masked
    }

    // MARK: Searching

    /// All card data in the bytes, in their order.
    package static func findings(in original: [UInt8]) -> [Finding] {
        let text = PlainDigits(original)
        let bytes = text.bytes
        let groups = digitGroups(in: bytes)
        var findings: [Finding] = []
        var next = 0
        while next < groups.count {
            if let last = lastGroupOfNumber(beginningAt: next, of: groups, in: bytes) {
                findings.append(Finding(.number, groups[next].lowerBound..<groups[last].upperBound, in: text))
                next = last + 1
                guard let code = securityCode(afterNumberEndingAt: last, of: groups, in: bytes) else { continue }
                findings.append(Finding(.securityCode, groups[code], in: text))
                next = code + 1
                continue
            }
            let group = groups[next]
            let name = bytes[..<group.lowerBound].suffix(longestName)
            // After a card number, a vaguer word is enough.
            let isBesideNumber = findings.last?.kind == .number
            if securityCodeLengths ~= group.count, bytes[safe: group.upperBound]?.isAlphanumeric != true,
                namesSecurityCode(name) || isBesideNumber && ["code", "cid"].contains(where: squeezed(name).hasSuffix)
            {
                findings.append(Finding(.securityCode, group, in: text))
            }
            next += 1
        }
        return findings
    }

    private static func digitGroups(in bytes: [UInt8]) -> [Range<Int>] {
        var groups: [Range<Int>] = []
        var rest = bytes[...]
        while let start = rest.firstIndex(where: \.isDigit) {
            let end = rest[start...].firstIndex { !$0.isDigit } ?? rest.endIndex
            groups.append(start..<end)
            rest = rest[end...]
        }
        return groups
    }

    /// A number is one group of digits, two of eight, or is written as on a card: four digits, and then groups of three to six.
    private static func lastGroupOfNumber(beginningAt first: Int, of groups: [Range<Int>], in bytes: [UInt8]) -> Int? {
        let printedLength = 4
        let halfLength = 8
        /// Nil unless only separators are between this group and the one before.
        func gap(before index: Int) -> ArraySlice<UInt8>? {
            guard index > 0, index < groups.count else { return nil }
            let gap = bytes[groups[index - 1].upperBound..<groups[index].lowerBound]
            return gap.count <= longestGap && gap.allSatisfy(\.separatesGroups) ? gap : nil
        }
        let length = groups[first].count
        let isPrinted = length == printedLength || length == halfLength
        let laterLengths = length == halfLength ? halfLength...halfLength : 3...6
        guard isPrinted || cardLengths ~= length else { return nil }
        // These groups continue a longer number, such as an IBAN or a parcel's.
        if isPrinted, let before = gap(before: first), before == gap(before: first + 1),
            groups[first - 1].count == length || isPartOfID(groups[first - 1], in: bytes)
        {
            return nil
        }
        var digits = Array(bytes[groups[first]])
        var last = first
        while !CardNetworks.issue(digits) {
            last += 1
            guard isPrinted, gap(before: last) != nil, laterLengths ~= groups[last].count,
                digits.count < cardLengths.upperBound
            else { return nil }
            digits += bytes[groups[last]]
        }
        let start = groups[first].lowerBound
        let isFraction = bytes[safe: start - 1] == UInt8(ascii: ".") && bytes[safe: start - 2]?.isDigit == true
        let isID =
            trackData(after: last, of: groups, in: bytes) == nil
            && (isPartOfID(groups[first], in: bytes) || isPartOfID(groups[last], in: bytes))
        return isFraction || isID ? nil : last
    }

    /// Whether the digits are within a hexadecimal word, or within one that begins like an IBAN.
    private static func isPartOfID(_ group: Range<Int>, in bytes: [UInt8]) -> Bool {
        let longestWord = 128
        let before = bytes[..<group.lowerBound].suffix(longestWord).reversed().prefix(while: \.isAlphanumeric).count
        let after = bytes[group.upperBound...].prefix(longestWord).prefix(while: \.isAlphanumeric).count
        // A magnetic stripe begins with "%B".
        guard before + after > 0, bytes[safe: group.lowerBound - before - 1] != UInt8(ascii: "%") else { return false }
        let word = bytes[group.lowerBound - before..<group.upperBound + after]
        let isIBAN = word.prefix(while: \.isCapital).count == 2 && word.dropFirst(2).first?.isDigit == true
        return isIBAN || word.allSatisfy(\.isHexadecimal)
    }

    /// On a magnetic stripe, the expiry and the codes follow the number after "=", "D" or "^NAME^".
    private static func trackData(after last: Int, of groups: [Range<Int>], in bytes: [UInt8]) -> Int? {
        let shortestData = 7
        guard last + 1 < groups.count, groups[last + 1].count >= shortestData else { return nil }
        let gap = String(decoding: bytes[groups[last].upperBound..<groups[last + 1].lowerBound], as: UTF8.self)
        return gap == "=" || gap == "D" || gap.hasPrefix("^") && gap.hasSuffix("^") ? last + 1 : nil
    }

    /// Finds the code in "NUMBER|12|2029|737", "NUMBER 12/29 7370" and the like. Only punctuation may be in between.
    private static func securityCode(afterNumberEndingAt last: Int, of groups: [Range<Int>], in bytes: [UInt8]) -> Int?
    {
        if let data = trackData(after: last, of: groups, in: bytes) { return data }
        let groupsOfExpiry = 2
        for index in groups.indices[(last + 1)...].prefix(groupsOfExpiry + 1) {
            let gap = bytes[groups[index - 1].upperBound..<groups[index].lowerBound]
            let length = groups[index].count
            guard gap.count <= longestGap, !gap.contains(where: \.isAlphanumeric),
                length <= securityCodeLengths.upperBound
            else { return nil }
            // Until the expiry is over, four digits are a part of it. The code of American Express may come without one.
            let isAlone = index == last + 1 && index == groups.count - 1
            let isAfterExpiry = index > last + groupsOfExpiry || isAlone
            if length == securityCodeLengths.lowerBound || isAfterExpiry && securityCodeLengths ~= length {
                return index
            }
        }
        return nil
    }
}

/// The numbers that card networks issue.
private enum CardNetworks {
    /// By the number's length, the ranges of its first four digits. Thirteen digits are left out: no network issues them
    /// any more, and every article number has as many.
    private static let prefixes: [Int: [ClosedRange<Int>]] = [
        14: [3000...3059, 3600...3699, 3800...3999],
        15: [3400...3499, 3700...3799],
        16: [2200...2204, 2221...2720, 3000...3059, 3528...3589, 3600...3699, 4000...6999, 8100...8299, 9792...9792],
        19: [4000...5099, 5600...6999],
    ]

    static func issue(_ digits: [UInt8]) -> Bool {
        guard let ranges = prefixes[digits.count] else { return false }
        let values = digits.map { Int($0 - UInt8(ascii: "0")) }
        let prefix = values.prefix(4).reduce(0) { 10 * $0 + $1 }
        return ranges.contains { $0 ~= prefix } && hasCheckDigit(values)
    }

    /// Luhn's algorithm.
    private static func hasCheckDigit(_ values: [Int]) -> Bool {
        let sum = values.reversed().enumerated().reduce(0) { sum, digit in
            let weighted = digit.offset.isMultiple(of: 2) ? digit.element : 2 * digit.element
            return sum + weighted / 10 + weighted % 10
        }
        return sum.isMultiple(of: 10)
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { UInt8(ascii: "0")...UInt8(ascii: "9") ~= self }
    fileprivate var isCapital: Bool { UInt8(ascii: "A")...UInt8(ascii: "Z") ~= self }
    fileprivate var isAlphanumeric: Bool { isDigit || isCapital || UInt8(ascii: "a")...UInt8(ascii: "z") ~= self }
    fileprivate var isHexadecimal: Bool { Character(Unicode.Scalar(self)).isHexDigit }
    fileprivate var separatesGroups: Bool { " -./_+\t\r\n".utf8.contains(self) }
}

extension [UInt8] {
    fileprivate subscript(safe index: Int) -> UInt8? { indices ~= index ? self[index] : nil }
}
