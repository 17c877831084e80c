/// Resolves the escapes of a string that a `JSONCursor` has passed.
///
/// In the mode `typedText` an escape may be unknown or cut short, and then stays as it is written. A lone surrogate becomes
/// the three bytes of its number, which are not valid UTF-8.
package enum JSONUnescape {
    static func hexadecimalDigit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
        default: nil
        }
    }

    package static func bytes(of text: UnsafeBufferPointer<UInt8>) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var position = 0
        while position < text.count {
            let byte = text[position]
            guard byte == UInt8(ascii: "\\"), position + 1 < text.count else {
                bytes.append(byte)
                position += 1
                continue
            }
            position += 2
            switch text[position - 1] {
            case UInt8(ascii: "b"): bytes.append(0x08)
            case UInt8(ascii: "f"): bytes.append(0x0C)
            case UInt8(ascii: "n"): bytes.append(0x0A)
            case UInt8(ascii: "r"): bytes.append(0x0D)
            case UInt8(ascii: "t"): bytes.append(0x09)
            case UInt8(ascii: "u"): appendScalar(text, &position, to: &bytes)
            case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): bytes.append(text[position - 1])
            default: bytes += text[position - 2..<position]
            }
        }
        return bytes
    }

    /// `position` is after `\u`.
    private static func appendScalar(
        _ text: UnsafeBufferPointer<UInt8>, _ position: inout Int, to bytes: inout [UInt8]
    ) {
        guard var value = unit(text, at: position) else { return bytes += "\\u".utf8 }
        position += 4
        if value & 0xFC00 == 0xD800, text[position...].starts(with: "\\u".utf8), let low = unit(text, at: position + 2),
            low & 0xFC00 == 0xDC00
        {
            value = 0x10000 + (value & 0x3FF) << 10 + (low & 0x3FF)
            position += 6
        }
        guard let scalar = Unicode.Scalar(value) else {
            return bytes += [0xED, 0x80 | UInt8(value >> 6 & 0x3F), 0x80 | UInt8(value & 0x3F)]
        }
        bytes.append(contentsOf: UTF8.encode(scalar)!)
    }

    /// Nil unless four hexadecimal digits begin there.
    private static func unit(_ text: UnsafeBufferPointer<UInt8>, at position: Int) -> UInt32? {
        guard position + 4 <= text.count else { return nil }
        var value: UInt32 = 0
        for place in position..<position + 4 {
            guard let digit = hexadecimalDigit(text[place]) else { return nil }
            value = value << 4 | UInt32(digit)
        }
        return value
    }
}
