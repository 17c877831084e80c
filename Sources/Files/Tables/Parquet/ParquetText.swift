import Basics

extension ParquetType {
    /// Appends a value as the text that CSV would have. Nil for text that is not UTF-8 and a decimal of invalid length.
    func write(_ value: UnsafeRawBufferPointer, to text: inout [UInt8]) -> CellType? {
        switch meaning {
        case .text, .binary, .json:
            guard Self.isUTF8(value) else { return nil }
            text.append(contentsOf: value)
            if case .json = meaning, value.first == UInt8(ascii: "{") || value.first == UInt8(ascii: "[") {
                return .json
            }
        case .boolean: text.append(contentsOf: (value[0] == 0 ? "false" : "true").utf8)
        case .signed:
            text.add(signed: integer(value))
            return .number
        case .unsigned:
            text.add(digits: UInt(bitPattern: integer(value)) & (width == 4 ? 0xFFFF_FFFF : .max))
            return .number
        case .float:
            if width == 8 { return text.add(float: value.loadUnaligned(as: Double.self)) }
            if width == 4 { return text.add(float: value.loadUnaligned(as: Float.self)) }
            return text.add(float: value.loadUnaligned(as: Float16.self))
        case .decimal(let scale):
            guard 1...Self.maximumDecimalBytes ~= value.count else { return nil }
            if physical == .int32 || physical == .int64 {
                text.add(signed: integer(value), atLeast: scale + 1)
            } else {
                text.add(bigEndian: value, atLeast: scale + 1)
            }
            if scale > 0 { text.insert(UInt8(ascii: "."), at: text.count - scale) }
            return .number
        case .date: text.add(day: integer(value))
        case .time(let perSecond):
            // fastparquet stores durations as times, so they may be negative or longer than a day.
            let ticks = integer(value)
            guard ticks != Self.notATime else { break }
            if ticks < 0 { text.add("-") }
            text.add(clock: abs(ticks), perSecond)
        case .timestamp(let perSecond, let isUTC): text.add(time: integer(value), perSecond, after: 0, isUTC: isUTC)
        case .julian(let isUTC):
            let day = Int(value.loadUnaligned(fromByteOffset: 8, as: Int32.self)) - 2_440_588
            text.add(time: integer(value), 1_000_000_000, after: day, isUTC: isUTC)
        case .uuid:
            for place in 0..<32 {
                if place % 4 == 0, 8...20 ~= place { text.add("-") }
                let digit = place % 2 == 0 ? value[place / 2] >> 4 : value[place / 2] & 15
                text.append(digit + (digit < 10 ? 0x30 : 0x57))
            }
        }
        return .text
    }

    /// UTF-8 without control characters other than white space.
    static func isText(_ value: UnsafeRawBufferPointer) -> Bool {
        value.allSatisfy { $0 >= 0x20 || 9...13 ~= $0 } && isUTF8(value)
    }

    /// NaT of pandas, in a column that can't hold nulls.
    fileprivate static let notATime = Int.min

    private static func isUTF8(_ value: UnsafeRawBufferPointer) -> Bool {
        value.reduce(0, |) < 0x80
            || !transcode(value.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true) { _ in }
    }

    private func integer(_ value: UnsafeRawBufferPointer) -> Int {
        width == 4 ? Int(value.loadUnaligned(as: Int32.self)) : value.loadUnaligned(as: Int.self)
    }
}

private func floorDivide(_ number: Int, by divisor: Int) -> (Int, Int) {
    let (quotient, rest) = number.quotientAndRemainder(dividingBy: divisor)
    return rest < 0 ? (quotient - 1, rest + divisor) : (quotient, rest)
}

extension [UInt8] {
    fileprivate mutating func add(_ mark: Unicode.Scalar) { append(UInt8(ascii: mark)) }

    private mutating func add(_ mark: Unicode.Scalar, pair: Int) {
        add(mark)
        append(UInt8(0x30 + pair / 10))
        append(UInt8(0x30 + pair % 10))
    }

    private mutating func reverse(from start: Int) {
        withUnsafeMutableBufferPointer {
            var tail = UnsafeMutableBufferPointer(rebasing: $0[start...])
            tail.reverse()
        }
    }

    fileprivate mutating func add(digits number: UInt, atLeast length: Int = 1) {
        let start = count
        var rest = number
        while rest > 0 || count - start < length {
            append(UInt8(0x30 + rest % 10))
            rest /= 10
        }
        reverse(from: start)
    }

    fileprivate mutating func add(signed number: Int, atLeast length: Int = 1) {
        if number < 0 { add("-") }
        add(digits: number.magnitude, atLeast: length)
    }

    /// A number of 1 to 32 bytes in two's complement.
    fileprivate mutating func add(bigEndian value: UnsafeRawBufferPointer, atLeast length: Int) {
        let sign: UInt8 = value[0] < 0x80 ? 0 : 0xFF
        var (high, low): (UInt128, UInt128) = (0, 0)
        for byte in value {
            high = high << 8 | low >> 120
            low = low << 8 | UInt128(byte ^ sign)
        }
        if sign != 0 {
            add("-")
            low &+= 1
            if low == 0 { high += 1 }
        }
        if high == 0, let small = UInt(exactly: low) { return add(digits: small, atLeast: length) }
        let start = count
        while high | low != 0 || count - start < length {
            let (quotient, digit) = UInt128(10).dividingFullWidth((high % 10, low))
            (high, low) = (high / 10, quotient)
            append(0x30 + UInt8(digit))
        }
        reverse(from: start)
    }

    fileprivate mutating func add(float number: some FloatingPoint & CustomStringConvertible) -> CellType {
        guard !number.isNaN else { return .text }
        var shortest = number.description
        shortest.withUTF8 { append(contentsOf: $0) }
        return number.isFinite ? .number : .text
    }

    /// Days since 1970. Unlike `RFC3339` it writes any year: a date of birth may be earlier.
    fileprivate mutating func add(day: Int) {
        let date = CivilDate(daysSince1970: day)
        add(signed: date.year, atLeast: 4)
        add("-", pair: date.month)
        add("-", pair: date.day)
    }

    /// With a fraction of six or nine digits, unless it is zero.
    fileprivate mutating func add(clock ticks: Int, _ perSecond: Int) {
        let (seconds, fraction) = ticks.quotientAndRemainder(dividingBy: perSecond)
        add(signed: seconds / 3600, atLeast: 2)
        add(":", pair: seconds / 60 % 60)
        add(":", pair: seconds % 60)
        guard fraction > 0 else { return }
        let nanoseconds = fraction * (1_000_000_000 / perSecond)
        add(".")
        add(signed: nanoseconds, atLeast: 9)
        if nanoseconds % 1_000 == 0 { removeLast(3) }
    }

    fileprivate mutating func add(time ticks: Int, _ perSecond: Int, after day: Int, isUTC: Bool) {
        guard ticks != ParquetType.notATime else { return }
        let (days, rest) = floorDivide(ticks, by: perSecond * 86_400)
        add(day: day + days)
        add("T")
        add(clock: rest, perSecond)
        if isUTC { add("Z") }
    }
}
