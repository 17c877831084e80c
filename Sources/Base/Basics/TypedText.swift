/// Small files that people write: configurations, rules, lists.
package enum TypedText {
    /// The text as UTF-8, with "\n" for every line end.
    package static func utf8(of text: [UInt8]) throws(UnreadableText) -> [UInt8] {
        let text = try TextDecoder.utf8(of: text)
        let (newline, carriageReturn) = (UInt8(ascii: "\n"), UInt8(ascii: "\r"))
        guard text.contains(carriageReturn) else { return text }
        var plain: [UInt8] = []
        plain.reserveCapacity(text.count)
        var previous = newline
        for byte in text {
            // "\r\n" is one line end.
            if byte != newline || previous != carriageReturn { plain.append(byte == carriageReturn ? newline : byte) }
            previous = byte
        }
        return plain
    }

    package static func string(of text: [UInt8]) throws(UnreadableText) -> String {
        String(decoding: try utf8(of: text), as: UTF8.self)
    }

    /// YAML, with ordinary spaces and without the invisible characters that text from web pages and chats has. YAML
    /// would take both for parts of names and values. Spaces and tabs at line ends go too.
    package static func yaml(of text: [UInt8]) throws(UnreadableText) -> String {
        var plain = String.UnicodeScalarView()
        for scalar in try string(of: text).unicodeScalars {
            switch scalar {
            case "\n":
                while let last = plain.last, last == " " || last == "\t" { plain.removeLast() }
                plain.append(scalar)
            // No-break spaces.
            case "\u{A0}", "\u{2007}", "\u{202F}": plain.append(" ")
            // A soft hyphen, spaces of no width, marks of direction and of byte order.
            case "\u{AD}", "\u{200B}", "\u{200E}", "\u{200F}", "\u{2060}", "\u{FEFF}": break
            default: plain.append(scalar)
            }
        }
        return String(plain)
    }
}
