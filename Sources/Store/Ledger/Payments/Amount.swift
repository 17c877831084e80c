public import Detection

/// An exact sum of money, never negative: a count of minor units.
public struct Amount: Hashable, Sendable, CustomStringConvertible {
    /// 0...`maximumMinorUnits`.
    public let minorUnits: Int64
    public let currency: Currency

    public static let maximumMinorUnits = PaymentEvent.maximumAmountMinor

    /// That of an event such as a login.
    public static let noMoney = Amount(minorUnits: 0, currency: Currency(tag: .noMoney, exponent: 0))!

    /// Nil outside the range.
    public init?(minorUnits: Int64, currency: Currency) {
        guard 0...Self.maximumMinorUnits ~= minorUnits else { return nil }
        self.minorUnits = minorUnits
        self.currency = currency
    }

    /// A decimal number as JSON writes it, also with an exponent: "1.25E7" JPY is 12,500,000 JPY. Exact to the minor
    /// unit, because it never becomes a binary number.
    ///
    /// Decimals beyond the currency's own are taken only where they are zero: "10.500" EUR is 10.50 EUR. Throws an
    /// `InvalidField` of field "amount": for a sign, other characters, decimals that the currency does not have, or a
    /// sum beyond the maximum.
    public static func parse(
        decimal text: UnsafeRawBufferPointer, currency: Currency
    ) throws(InvalidField) -> Amount {
        guard text.first != UInt8(ascii: "-") else { throw invalid("must not be negative") }
        guard let (end, whole) = measure(text) else { throw invalid("must be a plain decimal number") }
        // So many digits make up the minor units. Zeros follow if the number has fewer.
        let wanted = whole + Int(currency.exponent)
        // A value within the maximum times ten plus nine fits an Int64, so checking after each digit never overflows.
        var units: Int64 = 0
        var place = 0
        for byte in text[..<end] where byte != UInt8(ascii: ".") {
            if place < wanted {
                units = units * 10 + Int64(byte & 15)
                guard units <= maximumMinorUnits else { throw tooLarge(currency) }
            } else if byte != UInt8(ascii: "0") {
                throw invalid("must have at most \(currency.exponent) decimals in \(currency.code)")
            }
            place += 1
        }
        while place < wanted, units > 0 {
            units *= 10
            guard units <= maximumMinorUnits else { throw tooLarge(currency) }
            place += 1
        }
        return Amount(minorUnits: units, currency: currency)!
    }

    /// Whether the text is a number that may be an amount in some currency.
    package static func isNumber(_ text: UnsafeRawBufferPointer) -> Bool { measure(text) != nil }

    /// Where the digits end, and how many of them stand before the point where the exponent puts it: 4 and 3 for
    /// "1.25E2". Nil: not a number, or one with a sign.
    private static func measure(_ text: UnsafeRawBufferPointer) -> (end: Int, whole: Int)? {
        let whole = digits(text, from: 0)
        guard whole > 0 else { return nil }
        var end = whole
        if end < text.count, text[end] == UInt8(ascii: ".") {
            let decimals = digits(text, from: end + 1)
            guard decimals > 0 else { return nil }
            end += 1 + decimals
        }
        guard end < text.count else { return (end, whole) }
        guard text[end] | 0x20 == UInt8(ascii: "e") else { return nil }
        var start = end + 1
        let isNegative = start < text.count && text[start] == UInt8(ascii: "-")
        if isNegative || (start < text.count && text[start] == UInt8(ascii: "+")) { start += 1 }
        guard start < text.count, start + digits(text, from: start) == text.count else { return nil }
        // No amount has so many digits.
        let exponent = text[start...].reduce(0) { min($0 * 10 + Int($1 & 15), 1 << 20) }
        return (end, isNegative ? whole - exponent : whole + exponent)
    }

    private static func digits(_ text: UnsafeRawBufferPointer, from start: Int) -> Int {
        var end = start
        while end < text.count, text[end] &- 0x30 < 10 { end += 1 }
        return end - start
    }

    /// As `parse(decimal:currency:)` for bytes.
    public static func parse(decimal text: some StringProtocol, currency: Currency) throws(InvalidField) -> Amount {
        try Array(text.utf8).withUnsafeBufferPointer { utf8 throws(InvalidField) in
            try parse(decimal: UnsafeRawBufferPointer(utf8), currency: currency)
        }
    }

    /// The number alone, with all decimals of the currency: "4210.00".
    public var decimalText: String {
        MinorUnits.text(minorUnits, exponent: currency.exponent, grouped: false)
    }

    public var description: String { "\(decimalText) \(currency.code)" }

    private static func invalid(_ reason: String) -> InvalidField { InvalidField(field: "amount", reason: reason) }

    private static func tooLarge(_ currency: Currency) -> InvalidField {
        let maximum = MinorUnits.text(maximumMinorUnits, exponent: currency.exponent, grouped: true)
        return invalid("exceeds the maximum of \(maximum) \(currency.code)")
    }
}

/// A currency of ISO 4217 that has a minor unit, or had one: its code and how many decimals an amount in it has.
public struct Currency: Hashable, Sendable, CustomStringConvertible {
    public let tag: CurrencyTag
    /// Decimals of the minor unit: 0 (JPY), 2 (EUR), 3 (KWD) or 4 (CLF).
    public let exponent: UInt8

    /// Nil unless `code` is a known code, in capital or small letters.
    public init?(_ code: some StringProtocol) {
        guard let currency = Array(code.utf8).withUnsafeBytes({ Currency(utf8: $0) }) else { return nil }
        self = currency
    }

    /// As `init(_:)`, from bytes.
    public init?(utf8 code: UnsafeRawBufferPointer) {
        guard code.count == 3 else { return nil }
        // Small letters differ from capitals in one bit.
        self.init(tag: CurrencyTag(rawValue: code.reduce(0) { $0 << 8 | UInt32($1 & 0xDF) }))
    }

    fileprivate init(tag: CurrencyTag, exponent: UInt8) { (self.tag, self.exponent) = (tag, exponent) }

    public init?(tag: CurrencyTag) {
        guard let exponent = tag.exponent else { return nil }
        self.tag = tag
        self.exponent = exponent
    }

    public var code: String { tag.description }
    public var description: String { code }

    /// Every known currency, by code.
    public static let all = CurrencyTag.all.map { Currency(tag: $0)! }
}
