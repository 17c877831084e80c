import Glibc

/// A number as it is written: 12.50 has the digits 1250, two of them decimals.
public struct DecimalNumber: Sendable, Equatable {
    public private(set) var isNegative = false
    /// At most 18 digits.
    public private(set) var digits: Int64 = 0
    /// How many of them are decimals. Negative for zeros that are left out.
    public private(set) var places = 0
    /// Further digits are left out, and not all of them are zero.
    public private(set) var isRounded = false
    /// What is written before or after the number, such as € or EUR.
    public private(set) var unit = ""

    /// Zero.
    public init() {}

    /// A count of 10^-`decimals`: 1250 with two decimals is 12.50.
    public init(units: Int64, decimals: Int) {
        isNegative = units < 0
        digits = Int64(units.magnitude / 10)
        places = decimals
        append(Int64(units.magnitude % 10), isDecimal: false)
    }

    /// Without the sign.
    public var magnitude: DecimalNumber {
        var number = self
        number.isNegative = false
        return number
    }

    var hasCurrencySign: Bool { ["€", "$", "£", "¥"].contains(unit) }

    private static let mostDigits: Int64 = 1_000_000_000_000_000_000

    private mutating func append(_ digit: Int64, isDecimal: Bool) {
        if digits < Self.mostDigits / 10 {
            digits = digits * 10 + digit
            if isDecimal { places += 1 }
        } else {
            isRounded = isRounded || digit != 0
            if !isDecimal { places -= 1 }
        }
    }

    /// The number as a count of 10^-`decimals`. Nil if it has more decimals, or 10^15 or more.
    public func units(decimals: Int) -> Int64? {
        guard !isRounded else { return nil }
        var units = digits
        for _ in 0..<max(0, places - decimals) {
            guard units.isMultiple(of: 10) else { return nil }
            units /= 10
        }
        for _ in 0..<max(0, decimals - places) where units != 0 {
            guard units < 100_000_000_000_000 else { return nil }
            units *= 10
        }
        return units < 1_000_000_000_000_000 ? units : nil
    }

    /// Without the decimals after the first `count`; half goes up.
    public func rounded(places count: Int) -> DecimalNumber {
        guard places > count else { return self }
        var number = self
        number.isRounded = false
        for _ in count..<places {
            number.digits = (number.digits + (number.places == count + 1 ? 5 : 0)) / 10
            number.places -= 1
        }
        return number
    }

    /// Rounded to `count` decimals if the others are only the error of a binary float, as in 0.30000000000000004.
    public func withoutFloatNoise(places count: Int) -> DecimalNumber {
        guard places >= count + 3 else { return self }
        let short = rounded(places: count)
        let step = pow(10, -Double(count))
        let lastBits = abs(value) * 1e-14
        // A difference keeps the error of the larger numbers that it came from.
        let isDouble = abs(value - short.value) <= min(max(lastBits, step * 1e-8), step / 100)
        // A float of 32 bits counts only while it can tell neighbouring amounts apart.
        let single = Float(short.value)
        let isSingle =
            digits >= 100_000_000 && Double(single.ulp) < step
            && abs(value - Double(single)) <= max(lastBits, pow(10, -Double(places)) * 0.51)
        guard isDouble || isSingle else { return self }
        return short.digits == 0 ? short.magnitude : short
    }

    public var value: Double {
        let scale = pow(10, Double(abs(places)))
        let size = places < 0 ? Double(digits) * scale : Double(digits) / scale
        return isNegative ? -size : size
    }

    /// With a decimal point and the decimals that were written.
    public var text: String {
        let (zeros, decimals) = (max(0, -places), max(0, places))
        return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 22 + zeros + decimals) { bytes in
            var (start, rest, count) = (bytes.count, digits, 0)
            func prepend(_ byte: UInt8) {
                start -= 1
                bytes[start] = byte
            }
            for _ in 0..<zeros { prepend(0x30) }
            while rest > 0 || count <= decimals {
                prepend(0x30 + UInt8(rest % 10))
                (rest, count) = (rest / 10, count + 1)
                if count == decimals { prepend(UInt8(ascii: ".")) }
            }
            if isNegative { prepend(UInt8(ascii: "-")) }
            return String(decoding: bytes[start...], as: UTF8.self)
        }
    }
}

extension DecimalNumber {
    /// Reads a cell without regard to its currency. Nil if it is no number, or can mean two.
    /// `RowSpelling` makes the ids of stored payments from the result, so the value of a cell must not change.
    public static func asWritten(_ cell: UnsafeRawBufferPointer, mark: DecimalMark?) -> DecimalNumber? {
        guard case .value(let number, _) = read(cell, mark: mark) else { return nil }
        return number
    }

    /// - Parameter mark: the file's decimal mark; nil if it is not known.
    static func read(_ cell: UnsafeRawBufferPointer, mark: DecimalMark?) -> CellReading<DecimalNumber, DecimalMark> {
        plain(cell, mark) ?? grouped(cell, mark)
    }

    /// Reads digits with at most one mark, which is what programs write. Nil if it is something else.
    private static func plain(
        _ cell: UnsafeRawBufferPointer, _ mark: DecimalMark?
    ) -> CellReading<DecimalNumber, DecimalMark>? {
        var number = DecimalNumber()
        var count = 0
        var point: Int?
        var shown = DecimalMark.point
        for byte in cell {
            if byte &- 0x30 < 10 {
                number.append(Int64(byte & 15), isDecimal: point != nil)
                count += 1
            } else if byte == UInt8(ascii: ".") || byte == UInt8(ascii: ","), point == nil {
                shown = byte == UInt8(ascii: ".") ? .point : .comma
                guard mark == nil || mark == shown else { return nil }
                point = count
            } else if byte == UInt8(ascii: "-"), count == 0, point == nil, !number.isNegative {
                number.isNegative = true
            } else {
                return nil
            }
        }
        guard count > 0 else { return nil }
        guard let point else { return .value(number, shows: nil) }
        // 1.234 can be a thousand and more, 0.234 and 1234.567 cannot.
        let first = cell[number.isNegative ? 1 : 0]
        if mark == nil, count - point == 3, 1...3 ~= point, first != UInt8(ascii: "0") { return .ambiguous }
        return .value(number, shows: shown)
    }

    /// Reads what people write: 1.234,56 and 1 234,56 € and (12.50) and 1.2E+3.
    private static func grouped(
        _ cell: UnsafeRawBufferPointer, _ mark: DecimalMark?
    ) -> CellReading<DecimalNumber, DecimalMark> {
        guard cell.count <= 100 else { return .invalid }
        let text = String(decoding: cell, as: UTF8.self).map(plainCharacter)
        guard var first = text.firstIndex(where: isDigit), let last = text.lastIndex(where: isDigit) else {
            return .invalid
        }
        var number = DecimalNumber()
        guard number.readSurroundings(before: text[..<first], after: text[(last + 1)...]) else { return .invalid }
        // The point of .50 belongs to the number, that of Rs.50 does not.
        if first > 0, ".,".contains(text[first - 1]), first == 1 || !text[first - 2].isLetter { first -= 1 }
        let parts = text[first...last].split(maxSplits: 1, omittingEmptySubsequences: false) { $0 == "e" || $0 == "E" }
        guard let exponent = parts.count == 1 ? 0 : Int(String(parts[1])), exponent.magnitude <= 30 else {
            return .invalid
        }

        let groups = parts[0].split(omittingEmptySubsequences: false) { !isDigit($0) }
        let marks = parts[0].filter { !isDigit($0) }
        guard marks.allSatisfy({ ".,' ".contains($0) }) else { return .invalid }
        let decimal: DecimalMark? = marks.last == "." ? .point : marks.last == "," ? .comma : nil
        // Either the last mark is before the decimals, or all marks separate thousands.
        var isDecimal =
            decimal != nil && !marks.dropLast().contains(marks.last!)
            && (marks.count == 1 || areGroups(groups.dropLast(), marks.dropLast()))
        var isWhole = areGroups(groups[...], marks[...]) && (marks.isEmpty || parts.count == 1)
        if let mark {
            isDecimal = isDecimal && decimal == mark
            isWhole = isWhole && marks.first != mark.character
        }
        if isDecimal, isWhole { return .ambiguous }
        guard isDecimal || isWhole else { return .invalid }
        for (index, group) in groups.enumerated() {
            for digit in group {
                number.append(Int64(digit.wholeNumberValue ?? 0), isDecimal: isDecimal && index == groups.count - 1)
            }
        }
        number.places -= exponent
        return .value(number, shows: isDecimal ? decimal : decimal?.other)
    }

    /// Whether the marks separate thousands: 1,234,567, or in India 12,34,567.
    private static func areGroups(_ groups: ArraySlice<ArraySlice<Character>>, _ marks: ArraySlice<Character>) -> Bool {
        guard let first = groups.first, let last = groups.last, Set(marks).count <= 1 else { return false }
        return marks.isEmpty
            || (1...3 ~= first.count && first.first != "0" && last.count == 3
                && groups.dropFirst().dropLast().allSatisfy { 2...3 ~= $0.count })
    }

    /// Takes a sign, brackets and a unit. False if there is more.
    private mutating func readSurroundings(before: ArraySlice<Character>, after: ArraySlice<Character>) -> Bool {
        let hasBrackets = before.contains("(") && after.contains(")")
        var units: [String] = []
        for (part, isBefore) in [(before, true), (after, false)] {
            var rest = String(part.filter { $0 != " " })
            if hasBrackets { rest.removeAll { $0 == "(" || $0 == ")" } }
            if isBefore, let last = rest.last, ".,".contains(last) { rest.removeLast() }
            if rest.contains("-") {
                guard !isNegative, !hasBrackets else { return false }
                isNegative = true
                rest.remove(at: rest.firstIndex(of: "-")!)
            }
            if isBefore, rest.first == "+" { rest.removeFirst() }
            if !rest.isEmpty { units.append(rest) }
        }
        isNegative = isNegative || hasBrackets
        unit = units.first ?? ""
        return units.count <= 1
    }

    private static func isDigit(_ character: Character) -> Bool { character.isASCII && character.isWholeNumber }

    /// Typographic spaces, apostrophes and minus signs as plain ones.
    private static func plainCharacter(_ character: Character) -> Character {
        switch character {
        case "\u{A0}", "\u{2007}", "\u{2009}", "\u{202F}", "\t": " "
        case "\u{2019}": "'"
        case "\u{2212}": "-"
        default: character
        }
    }
}
