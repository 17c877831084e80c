import Glibc

/// A number with the 15 digits that a spreadsheet keeps. Further digits in a file are the noise of binary fractions.
struct SheetNumber {
    private var isNegative = false
    /// The number is `digits` × 10^`exponent`. The last digit is not 0.
    private var digits = 0
    private var exponent = 0
    private var count = 0

    init?(_ text: ArraySlice<UInt8>) {
        var rest = text
        isNegative = Self.takeSign(&rest)
        var (hasPoint, hasDigit) = (false, false)
        while let byte = rest.popFirst() {
            if byte &- 0x30 < 10 {
                hasDigit = true
                if hasPoint { exponent -= 1 }
                if count == 18 {
                    exponent += 1
                } else {
                    digits = digits * 10 + Int(byte & 15)
                    if digits > 0 { count += 1 }
                }
            } else if byte == UInt8(ascii: "."), !hasPoint {
                hasPoint = true
            } else {
                let isDown = Self.takeSign(&rest)
                guard byte | 0x20 == UInt8(ascii: "e"), let power = XMLCursor.number(rest) else { return nil }
                exponent += isDown ? -power : power
                break
            }
        }
        guard hasDigit else { return nil }
        if digits == 0 { (isNegative, exponent) = (false, 0) }
        round(to: 15)
    }

    private static func takeSign(_ text: inout ArraySlice<UInt8>) -> Bool {
        guard text.first == UInt8(ascii: "-") || text.first == UInt8(ascii: "+") else { return false }
        return text.removeFirst() == UInt8(ascii: "-")
    }

    private mutating func round(to wanted: Int) {
        while count > wanted || digits > 0 && digits.isMultiple(of: 10) {
            digits = (digits + (count == wanted + 1 ? 5 : 0)) / 10
            exponent += 1
            // 999.5 becomes 1000, which has one more zero to drop.
            count = max(1, count - 1)
        }
    }

    /// A subtraction moves the noise into the 15 digits: 100.1 - 100 is 0.0999999999999943. A long result that is
    /// within half a billionth of a number with at most four decimals becomes that number.
    mutating func removeNoiseOfFormula() {
        guard count >= 12, count + exponent > -5 else { return }
        var rounded = self
        rounded.round(to: count + exponent + 9)
        if rounded.exponent >= -4 { self = rounded }
    }

    /// It has 16 or more digits before the point, so a spreadsheet may have replaced its end by zeros.
    var isTooLong: Bool { count + exponent > 15 }

    var value: Double { Double(isNegative ? -digits : digits) * pow(10, Double(exponent)) }

    /// Writes 12.5, or 2.70319E+15 for a number that is too long.
    func write(to text: inout [UInt8]) {
        if isNegative { text.append(UInt8(ascii: "-")) }
        guard isTooLong || exponent < -40 else {
            text.appendDigits(digits, width: 1 - exponent)
            if exponent > 0 { text.appendDigits(0, width: exponent) }
            if exponent < 0 { text.insert(UInt8(ascii: "."), at: text.count + exponent) }
            return
        }
        var number = self
        if isTooLong { number.round(to: 6) }
        let point = text.count + 1
        text.appendDigits(number.digits)
        if isTooLong { text += repeatElement(0x30, count: 6 - number.count) }
        if text.count > point { text.insert(UInt8(ascii: "."), at: point) }
        text += (isTooLong ? "E+" : "E-").utf8
        text.appendDigits(abs(number.count + number.exponent - 1))
    }

    /// Fills an empty array with a pattern of `SheetFormat.padded`. False if the pattern would hide part of the number.
    func write(to text: inout [UInt8], pattern: [UInt8]) -> Bool {
        guard !isNegative, exponent >= 0, !isTooLong, let first = pattern.firstIndex(of: 0) else { return false }
        var rest = (0..<exponent).reduce(digits) { number, _ in number * 10 }
        text += pattern
        for index in pattern.indices.reversed() where pattern[index] == 0 {
            text[index] = 0x30 + UInt8(rest % 10)
            rest /= 10
        }
        if rest > 0 { text.insert(contentsOf: String(rest).utf8, at: first) }
        return true
    }
}

extension [UInt8] {
    /// Appends a number that is not negative, with leading zeros up to `width`.
    mutating func appendDigits(_ number: Int, width: Int = 1, after separator: Unicode.Scalar? = nil) {
        if let separator { append(UInt8(ascii: separator)) }
        if number >= 10 || width > 1 { appendDigits(number / 10, width: width - 1) }
        append(0x30 + UInt8(number % 10))
    }
}
