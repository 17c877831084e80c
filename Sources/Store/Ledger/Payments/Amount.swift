public import Detection

/// An exact sum of money, never negative: a count of minor units.
public struct Amount: Hashable, Sendable, CustomStringConvertible {
    /// 0...`maximumMinorUnits`.
    public let minorUnits: Int64
    public let currency: Currency

    public static let maximumMinorUnits = PaymentEvent.maximumAmountMinor

    /// The amount of an event that moves no money, such as a login.
    public static let noMoney = Amount(minorUnits: 0, currency: Currency(tag: .noMoney, exponent: 0))!

    /// Returns nil unless `minorUnits` is within `0...maximumMinorUnits`.
    public init?(minorUnits: Int64, currency: Currency) {
        guard 0...Self.maximumMinorUnits ~= minorUnits else { return nil }
        self.minorUnits = minorUnits
        self.currency = currency
    }

    /// Parses a decimal number as JSON writes it, also with an exponent: "1.25E7" JPY is 12,500,000 JPY. The result is
    /// exact to the minor unit, because it never becomes a floating-point number.
    ///
    /// Decimals beyond the currency's own are accepted only if they are zero: "10.500" EUR is 10.50 EUR. Throws an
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
        var digitCount = 0
        for byte in text[..<end] where byte != UInt8(ascii: ".") {
            if digitCount < wanted {
                units = units * 10 + Int64(byte & digitValueMask)
                guard units <= maximumMinorUnits else { throw tooLarge(currency) }
            } else if byte != UInt8(ascii: "0") {
                throw invalid("must have at most \(currency.exponent) decimals in \(currency.code)")
            }
            digitCount += 1
        }
        while digitCount < wanted, units > 0 {
            units *= 10
            guard units <= maximumMinorUnits else { throw tooLarge(currency) }
            digitCount += 1
        }
        return Amount(minorUnits: units, currency: currency)!
    }

    /// Whether the text is a number that may be an amount in some currency.
    package static func isNumber(_ text: UnsafeRawBufferPointer) -> Bool { measure(text) != nil }

    /// The bits of an ASCII digit that hold its value.
    private static let digitValueMask: UInt8 = 0x0F
    /// Larger exponents count as this one, so that they can't overflow. No amount has so many digits.
    private static let maximumExponent = 1 << 20

    /// Returns where the digits end, and how many of them are before the point once the exponent has moved it: 4 and 3
    /// for "1.25E2". Returns nil if the text is no number or has a sign.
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
        guard text[end] | ASCIIByte.lowercaseBit == UInt8(ascii: "e") else { return nil }
        var start = end + 1
        let isNegative = start < text.count && text[start] == UInt8(ascii: "-")
        if isNegative || (start < text.count && text[start] == UInt8(ascii: "+")) { start += 1 }
        guard start < text.count, start + digits(text, from: start) == text.count else { return nil }
        let exponent = text[start...].reduce(0) { min($0 * 10 + Int($1 & digitValueMask), maximumExponent) }
        return (end, isNegative ? whole - exponent : whole + exponent)
    }

    private static func digits(_ text: UnsafeRawBufferPointer, from start: Int) -> Int {
        var end = start
        while end < text.count, ASCIIByte.isDigit(text[end]) { end += 1 }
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

    /// The number of letters in a code.
    private static let codeLength = 3

    /// Returns nil unless `code` is a known code, in capital or small letters.
    public init?(_ code: some StringProtocol) {
        guard let currency = Array(code.utf8).withUnsafeBytes({ Currency(utf8: $0) }) else { return nil }
        self = currency
    }

    /// As `init(_:)`, from bytes.
    public init?(utf8 code: UnsafeRawBufferPointer) {
        guard code.count == Self.codeLength else { return nil }
        let capitals: UInt32 = code.reduce(0) { $0 << 8 | UInt32($1 & ~ASCIIByte.lowercaseBit) }
        self.init(tag: CurrencyTag(rawValue: capitals))
    }

    fileprivate init(tag: CurrencyTag, exponent: UInt8) {
        self.tag = tag
        self.exponent = exponent
    }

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
