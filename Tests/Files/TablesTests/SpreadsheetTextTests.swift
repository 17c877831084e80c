import Basics
import Tables
import TestSupport
import Testing

@Suite struct `Text for spreadsheets` {
    @Test(arguments: [
        ("=1+1", "'=1+1"), ("'=1", "''=1"), (" -1", "\"' -1\""), ("\u{FF20}a", "'\u{FF20}a"), ("a;@b", "\"a;'@b\""),
        ("\t+1", "\"\t'+1\""), ("'t Hoekje", "'t Hoekje"), ("a-b", "a-b"), ("", ""),
    ]) func `has an apostrophe before a formula`(text: String, cell: String) {
        #expect(SpreadsheetText.cell(text) == cell)
    }

    @Test(arguments: seeds(2) as [UInt64]) func `is safe and can be restored`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let alphabet = Array("=-@'' \",;\t\na1é\u{A0}\u{FF1D}")
        func content(_ cell: String) -> String {
            cell.first == "\"" ? String(cell.dropFirst().dropLast()).replacing("\"\"", with: "\"") : cell
        }
        for _ in 0..<500 {
            let text = String((0..<random.next(below: 8)).map { _ in alphabet[random.next(below: alphabet.count)] })
            let cell = SpreadsheetText.cell(text)
            #expect(SpreadsheetText.unescaped(content(cell)) == text)
            for part in cell.split(whereSeparator: { ";\t\n".contains($0) }) {
                let first: Character = part.first { $0 != "\"" && !$0.isWhitespace } ?? "a"
                #expect(!"=-@\u{FF1D}".contains(first))
            }
            let row = ",\"\(text.replacing("\"", with: "\"\""))\",=\n"
            let written = String(decoding: SpreadsheetText.escaped(csv: Array(row.utf8)), as: UTF8.self)
            #expect(written.hasSuffix(",'=\n") && content(String(written.dropFirst().dropLast(4))) == content(cell))
        }
    }

    @Test func `is recognised by the header`() {
        let names = """
            transaction_id occurred_at user_id amount currency merchant merchant_id location device_id ip channel \
            accepted_at decision score reasons model rules_score forest_score transformer_score probability label \
            label_source labelled_at reference country kind outcome outcome_code fields
            """.split(separator: " ").map { String($0) }
        for (count, expected) in [(29, [true, false, true]), (23, [false, true, false]), (9, [false, false, false])] {
            let header = Array(names.prefix(count))
            let quoted: [Set<Int>] = [[], [count - 1], Set(0..<count)]
            #expect(quoted.map { SpreadsheetText.isEscaped(header: header, quotedNames: $0) } == expected)
            #expect(SpreadsheetText.header(header).hasSuffix("\"\n") == (count == 23))
        }
    }
}
