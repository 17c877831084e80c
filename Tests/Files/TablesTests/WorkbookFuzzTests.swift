import Basics
import Foundation
import Tables
import TestSupport
import Testing

@Suite("Any workbook")
struct WorkbookFuzzTests {
    private static let book = WorkbookFixture(
        """
        <row r='1'><c r='A1' t='s'><v>0</v></c><c t='s'><v>1</v></c><c t='inlineStr'><is><t>a_x000A_</t></is></c></row>
        <row hidden='1'><c s='1'><v>46348.5</v></c><c s='2'><v>123</v></c><c s='3'><v>19.989999999999998</v></c></row>
        <row><c t='d' s='1'><v>2026-11-22T13:45:00.25Z</v></c><c t='b'><v>1</v></c><c t='e'><v>#N/A</v></c></row>
        <row><c><f>A1</f><v>9.9999999999994316E-2</v></c><c s='4'><v>0.75</v></c><c><v>2703186189652095</v></c></row>
        """, "", strings: ["<t>é_xD83D__xDE00_</t>", "<r><t>a</t></r><rPh><t>b</t></rPh>"],
        formats: ["yyyy-mm-dd", #""C"\-0000"#, "[$€-407]#,##0.00_);[Red]0", "[h]:mm"],
        settings: "<workbookPr date1904='0'/>")

    private static let pieces = [
        "", "0", "1", "-", ".", "60", "9999999999", "99999999999999999999", "E308", "E-9999999999", "E9999999999",
        "NaN",
        "XFD", "s", "d", "str", "_x", "_xD800_", "[", "\"", "\\", ";", "../", "&#10;", "\u{301}", "<c/>", "<row/>",
        "<f/>",
        "<v>1</v>", "<is/>", "<![CDATA[1]]>", "<!DOCTYPE a>",
    ]

    private func damage(_ bytes: inout [UInt8], _ random: inout SeededRandom) {
        guard !bytes.isEmpty else { return }
        let start = random.next(below: bytes.count)
        let range = start..<min(bytes.count, start + 1 + random.next(below: 8))
        switch random.next(below: 10) {
        case 0: bytes.removeSubrange(start...)
        case 1: bytes.removeSubrange(range)
        case 2: bytes.insert(contentsOf: Array(bytes[range]), at: random.next(below: bytes.count))
        case 3: for index in range { bytes[index] = 0xFF }
        case 4: for index in range { bytes[index] = 0 }
        default: bytes[start] ^= 1 << random.next(below: 8)
        }
    }

    /// Changes a text or an attribute, which mostly leaves the XML well-formed.
    private func changeValue(_ xml: inout [UInt8], _ random: inout SeededRandom) {
        let starts = xml.indices.dropFirst(2).filter { xml[$0 - 1] == 0x3E && xml[$0] != 0x3C || xml[$0 - 2] == 0x3D }
        guard let start = starts.randomElement(using: &random) else { return }
        let length = xml[start...].prefix { $0 != 0x3C && $0 != 0x27 }.count
        let ends = (0..<2).map { _ in start + random.next(below: length + 1) }.sorted()
        xml.replaceSubrange(ends[0]..<ends[1], with: Self.pieces[random.next(below: Self.pieces.count)].utf8)
    }

    @Test(
        "Damage gives rows or an error, and a damaged archive never gives wrong rows", arguments: seeds(1) as [UInt64])
    func fuzz(seed: UInt64) throws {
        let seconds = ProcessInfo.processInfo.environment["REDOUBT_FUZZ_SECONDS"].flatMap { Double($0) } ?? 1
        let end = ContinuousClock.now + .seconds(seconds)
        let original = try Self.book.read().rows
        for round in UInt64(0)... {
            guard round < 100 || ContinuousClock.now < end else { break }
            var random = SeededRandom(seed: seed, stream: round)
            var files = Self.book.files
            let keepsXML = round.isMultiple(of: 3)
            for _ in 0...random.next(below: 3) where !keepsXML {
                // The second file is the sheet.
                let index = random.next(below: 2) == 0 ? 1 : random.next(below: files.count)
                (random.next(below: 5) == 0 ? damage : changeValue)(&files[index].bytes, &random)
            }
            var archive = TableFixture.zip(files, method: 8 * random.next(below: 2))
            for _ in 0...random.next(below: 3) where keepsXML { damage(&archive, &random) }
            do {
                let reading = try WorkbookFixture.read(archive)
                if keepsXML, reading.faults.isEmpty { #expect(reading.rows == original, "round \(round)") }
            } catch let error as TableError {
                #expect(error.description.hasPrefix("a.xlsx: "), "round \(round)")
            }
        }
    }

    @Test("Amounts and times come back from their binary form", arguments: seeds(1) as [UInt64])
    func roundTrip(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var rows = ""
        var expected: [[String]] = []
        for _ in 0..<1_000 {
            let cents = random.next(below: 2 << random.next(below: 42)) * 100 + 11 * (1 + random.next(below: 9))
            let seconds = Double(random.next(below: 4_000_000_000))
            let row = "<row><c><v>%.17g</v></c><c s='1'><v>%.15g</v></c></row>"
            rows += String(format: row, Double(cents) / 100, seconds / 86_400 + 25_569)
            let time = Date(timeIntervalSince1970: seconds).ISO8601Format().dropLast()
            expected.append(["\(cents / 100).\(cents % 100)", String(time)])
        }
        #expect(try WorkbookFixture(rows, formats: ["id 22"]).read().rows == expected)
    }
}
