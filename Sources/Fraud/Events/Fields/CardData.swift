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
        /// From the first digit to the last.
        package let range: Range<Int>
    }

    private static let securityCodeLengths = 3...4
    /// The lengths of all cards. A field that is named like a card number needs no more than that.
    private static let cardLengths = 12...19
    /// A word before a security code is looked for in so many bytes.
    private static let longestName = 32

    private static let securityCodeNames = [
        "cvv", "cvv2", "cvc", "cvc2", "cv2", "cvn", "cvn2", "cav2", "ccv", "csc", "cvd", "cardcid", "securitycode",
        "seccode", "cardcode", "cardpin", "verificationcode", "verificationvalue", "cardverification", "pruefnummer",
        "pruefziffer", "cryptogramme", "codigoseguridad", "codigodeseguridad",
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
        for byte in text {
            guard byte.isDigit else {
                recent.append(byte)
                digitsOfGroup = 0
                if !byte.separatesGroups { digitsOfNumber = 0 }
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

    /// The last three letters of a text, which rule out most names without an allocation.
    private struct RecentLetters {
        private static let mask: UInt32 = 0xFF_FFFF
        private static let lowercaseBit: UInt8 = 0x20
        /// A name of two letters has any letter before it.
        private static let shortMask: UInt32 = 0xFFFF
        private static let endings: [(letters: UInt32, mask: UInt32)] = {
            let names = securityCodeNames.flatMap { name in nameEndings.map { name + $0 } }
            let endings = Set(names.map { String($0.filter(\.isLetter).suffix(3)) })
            return endings.map { ending in
                (ending.utf8.reduce(0) { $0 << UInt8.bitWidth | UInt32($1) }, ending.count < 3 ? shortMask : mask)
            }
        }()

        private var letters: UInt32 = 0

        var mayEndName: Bool { Self.endings.contains { letters & $0.mask == $0.letters } }

        mutating func append(_ byte: UInt8) {
            guard byte.isAlphanumeric, !byte.isDigit else { return }
            letters = (letters << UInt8.bitWidth | UInt32(byte | Self.lowercaseBit)) & Self.mask
        }
    }

    /// What is stored of an own field. Nil if it is a security code.
    package static func masked(_ field: OwnFields.Field, _ hash: SipHash) -> OwnFields.Field? {
        let value = field.value.utf8
        let digits = value.filter(\.isDigit)
        let isNumber = value.allSatisfy { $0.isDigit || $0.separatesGroups }
        if isNumber, securityCodeLengths ~= digits.count, namesSecurityCode(field.name.utf8) { return nil }
        if isNumber, cardLengths ~= digits.count, namesNumber(field.name.utf8) {
            return OwnFields.Field(field.name, CardToken.text(of: ArraySlice(value), hash))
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
            return CardToken.text(of: bytes[...], hash)
        }
        return String(decoding: masking(found, in: bytes), as: UTF8.self)
    }

    /// The bytes with asterisks for these findings. Their number stays the same.
    package static func masking(_ findings: [Finding], in bytes: [UInt8]) -> [UInt8] {
        var masked = bytes
        for finding in findings {
            var hidden = finding.range.filter { bytes[$0].isDigit }[...]
            if finding.kind == .number {
                hidden = hidden.dropFirst(CardToken.leadingDigits).dropLast(CardToken.trailingDigits)
            }
            for index in hidden { masked[index] = UInt8(ascii: "*") }
        }
        return masked
    }

    // MARK: Searching

    /// All card data in the bytes, in their order.
    package static func findings(in bytes: [UInt8]) -> [Finding] {
        let groups = digitGroups(in: bytes)
        var findings: [Finding] = []
        var next = 0
        while next < groups.count {
            if let last = lastGroupOfNumber(beginningAt: next, of: groups, in: bytes) {
                findings.append(Finding(kind: .number, range: groups[next].lowerBound..<groups[last].upperBound))
                next = last + 1
                guard let code = securityCode(afterNumberEndingAt: last, of: groups, in: bytes) else { continue }
                findings.append(Finding(kind: .securityCode, range: groups[code]))
                next = code + 1
                continue
            }
            let group = groups[next]
            if securityCodeLengths ~= group.count, bytes[safe: group.upperBound]?.isAlphanumeric != true,
                namesSecurityCode(bytes[..<group.lowerBound].suffix(longestName))
            {
                findings.append(Finding(kind: .securityCode, range: group))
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

    /// A number is one group of digits, or is written as on a card: four digits, and then groups of three to six.
    private static func lastGroupOfNumber(beginningAt first: Int, of groups: [Range<Int>], in bytes: [UInt8]) -> Int? {
        let printedLength = 4
        func followsPrevious(_ index: Int) -> Bool {
            index > 0 && groups[index].lowerBound == groups[index - 1].upperBound + 1
                && bytes[groups[index - 1].upperBound].separatesGroups
        }
        let isPrinted = groups[first].count == printedLength
        guard isPrinted || cardLengths ~= groups[first].count else { return nil }
        // These groups continue a longer number, such as an IBAN or a parcel's.
        if isPrinted, followsPrevious(first),
            groups[first - 1].count == printedLength || isPartOfID(groups[first - 1], in: bytes)
        {
            return nil
        }
        var digits = Array(bytes[groups[first]])
        var last = first
        while !CardNetworks.issue(digits) {
            last += 1
            guard isPrinted, last < groups.count, followsPrevious(last), 3...6 ~= groups[last].count,
                digits.count < cardLengths.upperBound
            else { return nil }
            digits += bytes[groups[last]]
        }
        let start = groups[first].lowerBound
        let isFraction = bytes[safe: start - 1] == UInt8(ascii: ".") && bytes[safe: start - 2]?.isDigit == true
        let isID = isPartOfID(groups[first], in: bytes) || isPartOfID(groups[last], in: bytes)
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

    /// Finds the code in "NUMBER|12|2029|737", "NUMBER 12/29 7370" and the like. Only punctuation may be in between.
    private static func securityCode(afterNumberEndingAt last: Int, of groups: [Range<Int>], in bytes: [UInt8]) -> Int?
    {
        let longestGap = 3
        let groupsOfExpiry = 2
        for index in groups.indices[(last + 1)...].prefix(groupsOfExpiry + 1) {
            let gap = bytes[groups[index - 1].upperBound..<groups[index].lowerBound]
            let length = groups[index].count
            guard gap.count <= longestGap, !gap.contains(where: \.isAlphanumeric),
                length <= securityCodeLengths.upperBound
            else { return nil }
            // Until the expiry is over, four digits are a part of it.
            let isAfterExpiry = index > last + groupsOfExpiry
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
    fileprivate var separatesGroups: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "-") }
}

extension [UInt8] {
    fileprivate subscript(safe index: Int) -> UInt8? { indices ~= index ? self[index] : nil }
}
