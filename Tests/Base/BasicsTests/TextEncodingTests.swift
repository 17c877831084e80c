import Basics
import Testing

@Suite("Text of any usual encoding becomes UTF-8")
struct TextEncodingTests {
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
        // Estonian for the edge of the ice. Five such letters in a row would be Cyrillic.
        ([0x6A, 0xE4, 0xE4, 0xE4, 0xE4, 0x72], "jäääär"),
        // By chance, two letters of Windows-1252 can be a character of UTF-8.
        ([0xC9, 0xA0, 0x21, 0x20, 0xE0, 0x20, 0xE9], "É\u{A0}! à é"),
    ]

    @Test("in one piece", arguments: encoded.indices)
    func whole(index: Int) throws {
        let (bytes, text) = Self.encoded[index]
        #expect(String(decoding: try TextEncoding.utf8(of: bytes), as: UTF8.self) == text)
    }

    @Test("and in pieces, wherever they are cut", arguments: encoded.indices.dropLast())
    func pieces(index: Int) throws {
        let (bytes, text) = Self.encoded[index]
        for length in 1...5 {
            var decoder = TextDecoder()
            var decoded = Array("before".utf8)
            var position = 0
            repeat {
                let piece = bytes[position...].prefix(length)
                position += piece.count
                let start = decoded.count
                decoded += piece
                try decoder.decode(&decoded, from: start, isLast: position == bytes.count)
            } while position < bytes.count
            #expect(String(decoding: decoded, as: UTF8.self) == "before" + text, "pieces of \(length) bytes")
        }
    }

    @Test(
        "What is in another encoding, or in several, is refused with its line",
        arguments: [
            // UTF-8, and then a line of Latin-1.
            (Array("Köln\nLübeck\n".utf8) + [0x4B, 0xF6, 0x6C, 0x6E], 3),
            // A mark of UTF-8 before Latin-1.
            ([0xEF, 0xBB, 0xBF, 0x4B, 0xF6, 0x6C, 0x6E], 1),
            // "Мария" in Windows-1251.
            ([0x0A, 0xCC, 0xE0, 0xF0, 0xE8, 0xFF], 2),
            // A byte without a character in Windows-1252.
            ([0x61, 0x81, 0x61], 1),
            // Half a surrogate pair, and half a unit.
            ([0xFF, 0xFE, 0x3D, 0xD8, 0x61, 0x00], 1),
            ([0xFF, 0xFE, 0x61, 0x00, 0x0A, 0x00, 0x61], 2),
        ] as [([UInt8], Int)])
    func unreadable(bytes: [UInt8], line: Int) {
        let error = #expect(throws: UnreadableText.self) { try TextEncoding.utf8(of: bytes) }
        #expect(error?.line == line)
    }
}
