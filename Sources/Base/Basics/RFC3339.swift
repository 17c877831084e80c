/// Converts between the API's times (RFC 3339 §5.6) and microseconds since 1970 UTC. Proleptic Gregorian calendar.
public enum RFC3339 {
    /// 9999-12-31T23:59:59.999999Z, the last time with a year of four digits.
    public static let maxMicroseconds: Int64 = 253_402_300_799_999_999

    /// Parses a time with an offset: `2026-11-22T13:45:00.123456+01:00`. The letters may be lower case, a space may stand
    /// for the T, and the offset may be `+0100` or `+01`, as many programs write it. Accepts one to nine digits of a
    /// fraction and ignores those below a microsecond. Returns nil for leap seconds, which this scale can't represent, and
    /// for times before 1970 or after 9999 in UTC.
    public static func microseconds(from text: UnsafeRawBufferPointer) -> Int64? {
        guard text.count >= 20, text.count <= 35, text[4] == UInt8(ascii: "-"), text[7] == UInt8(ascii: "-"),
            text[10] | 0x20 == UInt8(ascii: "t") || text[10] == UInt8(ascii: " "), text[13] == UInt8(ascii: ":"),
            text[16] == UInt8(ascii: ":"),
            let year = number(text, 0, 4), let month = number(text, 5, 2), let day = number(text, 8, 2),
            let hour = number(text, 11, 2), let minute = number(text, 14, 2), let second = number(text, 17, 2),
            let days = CivilDate.daysSince1970(year: year, month: month, day: day),
            hour < 24, minute < 60, second < 60
        else { return nil }
        var position = 19
        var fraction: Int64 = 0
        if text[position] == UInt8(ascii: ".") {
            position += 1
            let first = position
            var unit: Int64 = 100_000
            while position < text.count, isDigit(text[position]) {
                fraction += Int64(text[position] & 15) * unit
                unit /= 10
                position += 1
            }
            guard position > first, position - first <= 9 else { return nil }
        }
        guard let offsetMinutes = offset(text, at: position) else { return nil }
        let seconds = Int64(days) * 86_400 + Int64(hour * 3600 + (minute - offsetMinutes) * 60 + second)
        let microseconds = seconds * 1_000_000 + fraction
        return (0...maxMicroseconds).contains(microseconds) ? microseconds : nil
    }

    /// Like `microseconds(from:)` for raw bytes.
    public static func microseconds(from text: some StringProtocol) -> Int64? {
        var copy = String(text)
        return copy.withUTF8 { microseconds(from: UnsafeRawBufferPointer($0)) }
    }

    /// Appends the time in UTC, with microseconds unless they are zero: `2026-11-22T12:45:00.123456Z`.
    ///
    /// A time before 1970 or after 9999, as a damaged or foreign file may hold, is written as the nearest of these ends.
    public static func append(_ microseconds: Int64, to bytes: inout [UInt8]) {
        let microseconds = min(max(0, microseconds), maxMicroseconds)
        let seconds = Int(microseconds / 1_000_000)
        let fraction = Int(microseconds % 1_000_000)
        let date = CivilDate(daysSince1970: seconds / 86_400)
        let ofDay = seconds % 86_400
        appendDigits(date.year, 4, to: &bytes)
        bytes.append(UInt8(ascii: "-"))
        appendDigits(date.month, 2, to: &bytes)
        bytes.append(UInt8(ascii: "-"))
        appendDigits(date.day, 2, to: &bytes)
        bytes.append(UInt8(ascii: "T"))
        appendDigits(ofDay / 3600, 2, to: &bytes)
        bytes.append(UInt8(ascii: ":"))
        appendDigits(ofDay / 60 % 60, 2, to: &bytes)
        bytes.append(UInt8(ascii: ":"))
        appendDigits(ofDay % 60, 2, to: &bytes)
        if fraction > 0 {
            bytes.append(UInt8(ascii: "."))
            appendDigits(fraction, 6, to: &bytes)
        }
        bytes.append(UInt8(ascii: "Z"))
    }

    public static func text(_ microseconds: Int64) -> String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(27)
        append(microseconds, to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 }

    private static func number(_ text: UnsafeRawBufferPointer, _ start: Int, _ count: Int) -> Int? {
        var value = 0
        for position in start..<start + count {
            guard isDigit(text[position]) else { return nil }
            value = value * 10 + Int(text[position] & 15)
        }
        return value
    }

    /// Minutes east of UTC; nil unless the text from `position` to the end is an offset.
    private static func offset(_ text: UnsafeRawBufferPointer, at position: Int) -> Int? {
        guard position < text.count else { return nil }
        if text[position] | 0x20 == UInt8(ascii: "z") { return position + 1 == text.count ? 0 : nil }
        let length = text.count - position
        guard text[position] == UInt8(ascii: "+") || text[position] == UInt8(ascii: "-"),
            length == 3 || length == 5 || (length == 6 && text[position + 3] == UInt8(ascii: ":")),
            let hours = number(text, position + 1, 2), hours < 24,
            let minutes = length == 3 ? 0 : number(text, text.count - 2, 2), minutes < 60
        else { return nil }
        return (text[position] == UInt8(ascii: "-") ? -1 : 1) * (hours * 60 + minutes)
    }

    @inline(__always)
    private static func appendDigits(_ value: Int, _ count: Int, to bytes: inout [UInt8]) {
        var divisor = 1
        for _ in 1..<count { divisor *= 10 }
        while divisor > 0 {
            bytes.append(UInt8(0x30 + value / divisor % 10))
            divisor /= 10
        }
    }
}
