import Basics
import Testing

@Suite("Text of any usual encoding becomes UTF-8")
struct TextDecoderTests {
    private static let text = "Köln, “Café” – 5 €\nÆrø\n"
    private static let emoji = "Zürich 👩🏽‍💻\r\n東京\r\n"

    private static func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { unit in
            let bytes = [UInt8(unit >> 8), UInt8(unit & 0xFF)]
            return isBigEndian ? bytes : bytes.reversed()
        }
    }

    /// `text` in Windows-1252.
    private static let windows1252: [UInt8] =
        [0x4B, 0xF6, 0x6C, 0x6E, 0x2C, 0x20, 0x93, 0x43, 0x61, 0x66, 0xE9, 0x94, 0x20, 0x96, 0x20, 0x35, 0x20, 0x80]
        + [0x0A, 0xC6, 0x72, 0xF8, 0x0A]

    private static let encoded: [(bytes: [UInt8], text: String)] = [
        ([], ""),
        ([0x61], "a"),
        (Array(text.utf8), text),
        ([0xEF, 0xBB, 0xBF] + Array(emoji.utf8), emoji),
        ([0xEF, 0xBB, 0xBF], ""),
        (windows1252, text),
        ([0xFF, 0xFE] + utf16(emoji, isBigEndian: false), emoji),
        ([0xFE, 0xFF] + utf16(emoji, isBigEndian: true), emoji),
        (utf16(emoji, isBigEndian: false), emoji),
        (utf16(emoji, isBigEndian: true), emoji),
        (bytes(header + "£12.50;Café\n", "\u{A3}\u{E9}"), header + "£12.50;Café\n"),
        (bytes(header + polish, "\u{EA}\u{A3}\u{F3}\u{9F}"), header + polish),
    ]

    private static let header = "occurred_at;user_id;amount;currency;merchant;status\n"
    private static let polish = "2026-12-01;u1;12,50;PLN;Księgarnia Łódź;paid\n"

    /// The text with these bytes for its characters beyond ASCII.
    private static func bytes(_ text: String, _ beyondASCII: String) -> [UInt8] {
        var others = beyondASCII.unicodeScalars.makeIterator()
        return text.unicodeScalars.map { UInt8($0.isASCII ? $0.value : others.next()!.value) }
    }

    @Test("in one piece", arguments: encoded.indices)
    func whole(index: Int) throws {
        let (bytes, text) = Self.encoded[index]
        #expect(String(decoding: try TextDecoder.utf8(of: bytes), as: UTF8.self) == text)
    }

    @Test("and in pieces, wherever they are cut")
    func pieces() throws {
        let text = String(repeating: "plain ", count: 5) + Self.emoji
        for bytes in [Array(text.utf8), [0xFF, 0xFE] + Self.utf16(text, isBigEndian: false)] {
            for length in 4...40 {
                let decoder = TextDecoder()
                var decoded: [UInt8] = []
                for start in stride(from: 0, through: bytes.count, by: length) {
                    let piece = bytes[start...].prefix(length)
                    try decoder.decode(piece, isLast: piece.count < length, into: &decoded)
                }
                #expect(String(decoding: decoded, as: UTF8.self) == text, "pieces of \(length) bytes")
            }
        }
    }

    @Test(
        "What is not valid, or not certain, is refused with its line",
        arguments: [
            // UTF-8, and then a line of Latin-1.
            (Array(String(repeating: "Köln\n", count: 20).utf8) + [0x4B, 0xF6, 0x6C, 0x6E], 21),
            // A mark of UTF-8 before Latin-1.
            ([0xEF, 0xBB, 0xBF, 0x4B, 0xF6, 0x6C, 0x6E], 1),
            // Windows-1251 and Windows-1250.
            (bytes(header + "Мария", "\u{CC}\u{E0}\u{F0}\u{E8}\u{FF}"), 2),
            (bytes(header + "Jiří Černý;Plzeň", "\u{F8}\u{ED}\u{C8}\u{FD}\u{F2}"), 2),
            // Code page 850, and Windows-1257.
            (Array((header + "J").utf8) + [0x94] + "rg;Bonn".utf8, 2),
            (Array((header + "Gra").utf8) + [0xFE] + "ina;Kaunas".utf8, 2),
            // Half a surrogate pair, and half a unit.
            ([0xFF, 0xFE, 0x3D, 0xD8, 0x61, 0x00], 1),
            ([0xFF, 0xFE, 0x61, 0x00, 0x0A, 0x00, 0x61], 2),
        ] as [([UInt8], Int)])
    func unreadable(bytes: [UInt8], line: Int) {
        let error = #expect(throws: UnreadableText.self) { try TextDecoder.utf8(of: bytes) }
        #expect(error?.line == line)
    }
}
