import Basics
import Testing

@Suite struct `Text that people write` {
    private static let text = "id: café\nnext: 5 €\n\nlast"

    private static func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { unit in
            let (high, low) = (UInt8(unit >> 8), UInt8(unit & 0xFF))
            return isBigEndian ? [high, low] : [low, high]
        }
    }

    @Test(arguments: ["\n", "\r\n", "\r"]) func `is the same with any line ends and in any encoding`(end: String) throws
    {
        let written = Self.text.replacing("\n", with: end)
        let forms: [[UInt8]] = [
            Array(written.utf8), [0xEF, 0xBB, 0xBF] + Array(written.utf8),
            [0xFF, 0xFE] + Self.utf16(written, isBigEndian: false), Self.utf16(written, isBigEndian: true),
            written.unicodeScalars.map { $0 == "€" ? 0x80 : UInt8($0.value) },
        ]
        for form in forms { #expect(try TypedText.string(of: form) == Self.text) }
    }

    @Test func `keeps a carriage return and a line feed apart only as one line end`() throws {
        #expect(try TypedText.string(of: Array("a\r\r\n\nb\r".utf8)) == "a\n\n\nb\n")
    }

    @Test func `has ordinary spaces and nothing invisible as YAML`() throws {
        let pasted = "a:\u{A0}1\u{200B}\n\u{FEFF}\u{202F}\u{A0}b: \u{200E}two\u{AD}fold\n"
        #expect(try TypedText.yaml(of: Array(pasted.utf8)) == "a: 1\n  b: twofold\n")
        #expect(try TypedText.yaml(of: Array("a: 1 \t\r\n\t\n b".utf8)) == "a: 1\n\n b")
        #expect(try TypedText.yaml(of: Array("👩\u{200D}🔬".utf8)) == "👩\u{200D}🔬")
    }

    @Test func `is refused with its line if no encoding fits`() {
        #expect(throws: UnreadableText.self) {
            try TypedText.string(of: Array("a\n".utf8) + [0xCC, 0xE0, 0xF0, 0xE8, 0xFF])
        }
    }
}
