import Foundation
import Tables
import Testing

@Suite("Workbooks")
struct WorkbookTests {
    private static func row(_ value: String, _ attributes: String = "") -> String {
        "<row><c \(attributes)><v>\(value)</v></c></row>"
    }

    private func cell(_ value: String, _ format: String, settings: String = "") throws -> WorkbookFixture.Reading {
        try WorkbookFixture(Self.row(value, "s='1'"), formats: [format], settings: settings).read()
    }

    @Test("Numbers have no noise, and long ones can't pass as ids")
    func numbers() throws {
        for (stored, read) in [
            "19.989999999999998": "19.99", "7.0000000000000007E-2": "0.07", "-0.0": "0", "5001.0": "5001",
            "1.2e3": "1200", "99.999999999999986": "100", "999999999999999": "999999999999999", " -1.234 ": "-1.234",
            "2703186189652095": "2.70319E+15", "1E+15": "1.00000E+15", "9999999999999999": "1.00000E+16",
            "1.5E-300": "1.5E-300",
        ] {
            let reading = try cell(stored, "General")
            #expect(reading.rows == [[read]] && reading.types == [[.number]])
            #expect(reading.notices.count == (read.contains("+") ? 1 : 0))
        }
    }

    @Test("The number format makes dates, times and padded ids")
    func formats() throws {
        for (stored, format, read) in [
            ("46348", "id 14", "2026-11-22"), ("46348", "id 22", "2026-11-22T00:00:00"),
            ("46348.572916666664", "DD.MM.YYYY", "2026-11-22T13:45:00"), ("46348", "yyyy年m月d日", "2026-11-22"),
            ("46348.999999999", "yyyy-mm-ddThh:mm", "2026-11-23T00:00:00"), ("1.5", "[h]:mm", "36:00:00"),
            ("0.57291666666666663", "[$-F400]h:mm AM/PM", "13:45:00"), ("0.50000142", "mm:ss.000", "12:00:00.123"),
            ("59", "id 14", "1900-02-28"), ("61", "id 14", "1900-03-01"), ("1795355100", "id 14", "1795355100"),
            ("123", "000000", "000123"), ("12300", "000", "12300"), ("1.5", "000", "1.5"), ("0.15", "0%", "0.15"),
            ("42", #""C"\-000"#, "C-042"), ("3", #"[Red]0 "days""#, "3"), ("1200", "0.00E+00", "1200"),
            ("2703186189652095", "0000000000000000", "2.70319E+15"),
        ] {
            #expect(try cell(stored, format).rows == [[read]], "\(format)")
        }
        #expect(try cell("44886", "id 14", settings: "<workbookPr date1904='true'/>").rows == [["2026-11-22"]])
    }

    @Test("ISO times are rounded to the millisecond")
    func isoTimes() throws {
        for (stored, read) in [
            "2026-11-22": "2026-11-22", "2026-12-31T23:59:59.9999997Z": "2027-01-01T00:00:00Z",
            "13:44:59.99999999999680": "13:45:00", "2026-02-30T10:00:00": "2026-02-30T10:00:00",
        ] {
            #expect(try WorkbookFixture(Self.row(stored, "t='d'")).read().rows == [[read]])
        }
    }

    @Test("A currency in a format gets one notice")
    func currencies() throws {
        for (format, unit) in [
            "[$¥-411]#,##0": "'¥'", #"0.00\ "zł""#: "'zł'", "0 USD": "'USD'", "SGD 0.00": "'SGD'", "0 [$CHF]": "'CHF'",
            "_($* #,##0.00_)": "'$'", "id 7": "local currency",
        ] {
            let reading = try WorkbookFixture(Self.row("5", "s='1'") + Self.row("6", "s='1'"), formats: [format]).read()
            #expect(reading.rows == [["5"], ["6"]])
            #expect(reading.notices.map { $0.contains(unit) } == [true], "\(format)")
        }
        #expect(try cell("5", #"#,##0.00\ _€"#).notices.isEmpty)
    }

    @Test("Texts, gaps, booleans and errors, with or without a namespace prefix", arguments: ["", "x:"])
    func cells(prefix: String) throws {
        var book = WorkbookFixture(
            """
            <row><c t='s'><v>0</v></c><c r='C1' t='s'><v>1</v></c><c t='b'><v>1</v></c><c/></row><row><c s='0'/></row>
            <row r='7' hidden='1'><c xmlns:r='urn:r' t='inlineStr'><is> <t>A &amp; B</t> </is></c></row>
            <row><c t='e'><v>#REF!</v></c></row>
            """,
            strings: [
                "<r><rPr><b/></rPr><t>東</t></r><r><t>京</t></r><rPh><t>トウキョウ</t></rPh>",
                "<t>a_x000D__x005F_x0041__xD83D__xDE00__xD83D_</t>",
            ])
        book.parts = book.parts.mapValues {
            $0.replacingOccurrences(of: "</?", with: "$0\(prefix)", options: .regularExpression)
        }
        let reading = try book.read()
        #expect(reading.rows == [["東京", "", "a\r_x0041_😀_xD83D_", "true"], ["A & B"], ["#REF!"]])
        #expect(reading.lines == [1, 7, 8] && reading.notices.count == 2)
    }

    @Test("A formula gives its stored result, and without one its row is invalid")
    func formulas() throws {
        let good =
            "<row><c t='str'><f/><v/></c><c><f>100.1-100</f><v>9.9999999999994316E-2</v></c><c><f/><v>0</v></c></row>"
        let reading = try WorkbookFixture(good).read()
        #expect(reading.rows == [["", "0.1", "0"]] && reading.faults.isEmpty)
        for value in ["", "<v/>", "<v>0</v>"] {
            let book = WorkbookFixture(
                "<row><c r='AB1'><f>1+1</f>\(value)</c></row>", settings: "<calcPr fullCalcOnLoad='1'/>")
            #expect(try book.read().faults.first?.hasPrefix("cell AB1 has a formula without a result") == true)
        }
    }

    @Test("A damaged cell makes only its row invalid")
    func damagedCells() throws {
        let rows = ["t='s'", "t='b'", "t='q'", "s='9'", ""].map { Self.row("7", $0) }.joined()
        let reading = try WorkbookFixture(rows + "<row><c><v>1</v></c><c r='A6'><v>2</v></c></row>").read()
        #expect(reading.faults.map { $0.prefix(7) } == ["cell A1", "cell A2", "cell A3", "cell A4", "cell A6"])
    }

    @Test("A sheet is never chosen by a guess")
    func sheets() throws {
        let one = WorkbookFixture(Self.row("1"), "<row><c/></row>", Self.row("3"), hidden: 1)
        #expect(try one.read().rows == [["3"]])
        #expect(try one.read().notices == ["a.xlsx: the sheet 'S3' is read, and not the hidden 'S1'"])
        #expect(try one.read(sheet: "s1").rows == [["1"]])
        #expect(try one.read(sheet: "2").rows == [["3"]])
        for name in ["0", "4", "S4"] { #expect(one.refusal(sheet: name).contains("there is no sheet")) }
        let two = WorkbookFixture(Self.row("1"), "", Self.row("3"))
        #expect(two.refusal().hasSuffix("'S1', 'S3'; choose one with --sheet"))
        #expect(WorkbookFixture("", "").refusal().contains("no visible sheet with content"))
    }

    @Test("A zipped CSV file is not a workbook")
    func recognition() throws {
        let archives = [TableFixture.zip(WorkbookFixture("").files), TableFixture.zip([("a.csv", [0x61])]), []]
        #expect(try archives.map { try WorkbookFixture.withFile($0, WorkbookRows.isWorkbook) } == [true, false, false])
    }

    @Test("Shared strings that don't fit in memory are read from disk")
    func manyStrings() throws {
        let texts = (0..<19).map { String(repeating: "x", count: 1_000_000) + String($0) } + ["end"]
        let used = [19, 15, 16, 18, 0]
        let book = WorkbookFixture(
            used.map { Self.row("\($0)", "t='s'") }.joined(), strings: texts.map { "<t>\($0)</t>" })
        let isSame = try book.read().rows == used.map { [texts[$0]] }
        #expect(isSame)
    }

    @Test("Everything has a bound, and a DTD is refused")
    func bounds() {
        func many(_ text: String, _ count: Int) -> String { String(repeating: text, count: count) }
        for (reason, rows) in [
            "64 levels": many("<a>", 70) + many("</a>", 70), "2 MiB": "<row a='\(many("x", 3 << 20))'/>",
            "a cell has more": Self.row(many("x", 2 << 20)), "XFD": Self.row("1", "r='XFE1'"),
            "row 1 has more": "<row>\(many("<c t='s'><v>0</v></c>", 200))</row>", "entity": Self.row("&a;"),
            "XML names": (0...11_000).map { "<a\($0)/>" }.joined(),
        ] {
            let refusal = WorkbookFixture(rows, strings: ["<t>\(many("x", 10_000))</t>"]).refusal()
            #expect(refusal.contains(reason))
        }
        let repeated = WorkbookFixture(
            many("<row><c t='s'><v>0</v></c></row>", 100), strings: ["<t>\(many("x", 10_000))</t>"])
        #expect(repeated.refusal(maximumBytes: 50_000).contains("bytes of text"))
        var book = WorkbookFixture(many(" ", 100_000))
        #expect(book.refusal(maximumBytes: 50_000).contains("after unpacking"))
        book.parts["xl/texts.xml"] = "<!DOCTYPE sst [<!ENTITY a 'b'>]><sst/>"
        #expect(book.refusal().contains("has a DTD"))
    }
}
