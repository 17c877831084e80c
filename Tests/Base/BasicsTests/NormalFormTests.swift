import Basics
import TestSupport
import Testing

@Suite("Names and ids have one normal form")
struct NormalFormTests {
    @Test(
        "Accents, white space and invisible characters are brought into it",
        arguments: [
            ("Cafe\u{301} Mu\u{308}ller", "Café Müller"), ("  USER-2\u{A0}", "USER-2"), ("USER-2\r\n", "USER-2"),
            ("\u{FEFF}USER-1", "USER-1"), ("\u{202A}USER-1\u{202C}", "USER-1"), ("\u{200B}a\u{200B}b", "a\u{200B}b"),
            ("Corner  Books", "Corner Books"), ("Corner\u{2003}\u{A0}Books", "Corner Books"), ("\u{212B}", "Å"),
            ("\u{AC00}\u{11A8}", "각"), (" \t\u{3000} ", ""), ("", ""), ("a\tb", "a\tb"), ("MÜLLER", "MÜLLER"),
            ("नमस्ते", "नमस्ते"), ("東京", "東京"), ("🏴\u{E0067}\u{E0062}\u{E007F}", "🏴\u{E0067}\u{E0062}\u{E007F}"),
        ])
    func examples(text: String, normal: String) {
        #expect(Array(text.inNormalForm.utf8) == Array(normal.utf8))
    }

    @Test("Equal texts have equal bytes, and what is in the form stays", arguments: seeds(3) as [UInt64])
    func properties(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let pieces = [
            "a", "Z", "0", " ", "  ", "\u{A0}", "\u{2003}", "é", "e\u{301}", "\u{301}", "\u{323}", "ö", "o\u{308}", "ß",
            "Ω", "\u{2126}", "京", "각", "\u{1100}\u{1161}\u{11A8}", "\u{FEFF}", "\u{200D}", "👩🏽‍💻", "\u{1E9B}\u{323}",
        ]
        for _ in 0..<3_000 {
            let text = (0..<random.next(below: 8)).map { _ in pieces[random.next(below: pieces.count)] }.joined()
            let normal = text.inNormalForm
            #expect(Array(normal.inNormalForm.utf8) == Array(normal.utf8), "\(text.debugDescription)")
            // The marks of a character in another order, and characters taken apart.
            let apart = String(text.flatMap { $0 == "é" ? "e\u{301}" : $0 == "ö" ? "o\u{308}" : "\($0)" })
            #expect(Array(apart.inNormalForm.utf8) == Array(normal.utf8), "\(text.debugDescription)")
            var copy = text
            if copy.withUTF8({ NormalForm.holds(for: $0) }) { #expect(Array(text.utf8) == Array(normal.utf8)) }
        }
    }
}
