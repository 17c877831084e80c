/// A text as a reader sees its numbers, so that `CardData` needs to know only ASCII.
///
/// Full-width and Arabic digits become ASCII digits. Other kinds of spaces and dashes, and their escapes in URLs and JSON,
/// become spaces. The zero bytes of UTF-16 and UTF-32 are left out.
struct PlainDigits {
    /// The bytes of each script's zero in UTF-8. The other digits differ in the last byte.
    private static let zeros: [[UInt8]] = ["０", "٠", "۰"].map { Array($0.utf8) }
    private static let spaces: [[UInt8]] = [
        "\u{A0}", "\u{2009}", "\u{200B}", "\u{2010}", "\u{2011}", "\u{2012}", "\u{2013}", "\u{2014}", "\u{202F}",
        "\u{3000}", "\u{FF0D}", "%20", "%2D", #"\u00a0"#, #"\u00A0"#, #"\u2013"#, #"\n"#, #"\r"#, #"\t"#,
    ].map { Array($0.utf8) }
    private static let firstBytes = Set((zeros + spaces).map { $0[0] })

    private(set) var bytes: [UInt8] = []
    /// Where each of `bytes` is in the original.
    private(set) var places: [Range<Int>] = []

    init(_ original: [UInt8]) {
        var rest = original[...]
        while let first = rest.first {
            let (byte, length) = Self.firstBytes.contains(first) ? Self.character(beginning: rest) : (first, 1)
            if byte != 0 {
                bytes.append(byte)
                places.append(rest.startIndex..<rest.startIndex + length)
            }
            rest = rest.dropFirst(length)
        }
    }

    /// Whether one of the other scripts' digits may begin with this byte.
    static func mayBeginDigit(_ byte: UInt8) -> Bool { byte == 0xEF || byte == 0xD9 || byte == 0xDB }

    private static func character(beginning text: ArraySlice<UInt8>) -> (byte: UInt8, length: Int) {
        if let space = spaces.first(where: { text.starts(with: $0) }) { return (UInt8(ascii: " "), space.count) }
        for zero in zeros where text.count >= zero.count && text.starts(with: zero.dropLast()) {
            let value = text[text.startIndex + zero.count - 1] &- zero[zero.count - 1]
            if value < 10 { return (UInt8(ascii: "0") + value, zero.count) }
        }
        return (text[text.startIndex], 1)
    }
}
