import Foundation
import Tables
import Testing

/// What cells mean depends on others, so each test has a whole column.
@Suite("The cells of a column")
struct WrittenCellTests {
    private func numbers(_ cells: [String], mark: DecimalMark? = nil) throws -> [Double] {
        try CellTable(cells, CellForms(decimalMark: mark)).read { cells, row throws(TableError) in
            try cells.number(row, 0).value
        }
    }

    @Test(
        "are numbers in the way of their country",
        arguments: [
            (["12.50", "1234", "-0.5", ".25"], [12.5, 1234, -0.5, 0.25]),
            (["12,50", "1.234", "1.234.567,5"], [12.5, 1234, 1_234_567.5]),
            (["1,234", "12.50", "1,234,567.5"], [1234, 12.5, 1_234_567.5]),
            (["1 234,56", "1\u{A0}234", "1\u{202F}234\u{202F}567"], [1234.56, 1234, 1_234_567]),
            (["1'234.56", "1’234"], [1234.56, 1234]),
            (["12,34,567.8"], [1_234_567.8]),
            (["1.25E+03", "5e-1", "1.5"], [1250, 0.5, 1.5]),
            (["(12.50)", "12.50-", "\u{2212}12.50", "+12.50"], [-12.5, -12.5, -12.5, 12.5]),
            // A leading zero and a fourth digit cannot be before a separator of thousands.
            (["1.234", "0.234"], [1.234, 0.234]), (["1,234", "1234,567"], [1.234, 1234.567]),
            (["-1.3598071336738", "0.0000000123456789012345"], [-1.3598071336738, 0.0000000123456789012345]),
        ] as [([String], [Double])])
    func numbers(cells: [String], values: [Double]) throws {
        for (read, value) in zip(try numbers(cells), values) { #expect(abs(read - value) <= abs(value) * 1e-14) }
    }

    @Test("can be numbers in two ways, which an option settles")
    func ambiguousNumbers() throws {
        let error = #expect(throws: TableError.self) { try numbers(["12", "1.234"]) }
        #expect(error?.description.contains("line 3: x '1.234'") == true)
        #expect(error?.description.contains("--decimal point or --decimal comma") == true)
        #expect(try numbers(["12", "1.234"], mark: .point) == [12, 1.234])
        #expect(try numbers(["12", "1.234"], mark: .comma) == [12, 1234])
    }

    @Test(
        "are no numbers",
        arguments: [
            "n/a", "NaN", "inf", "#DIV/0!", "about 12", "12 kg", "1.2.3", "1,23,4.5,6", "12-11", "0x1F", "1 2",
            "Rs.50", "1e5e5", "--1", "12.5.", "1e-9223372036854775808",
        ])
    func noNumbers(cell: String) { #expect(throws: TableError.self) { try numbers(["7", cell]) } }

    @Test("must not have two decimal marks")
    func mixedNumbers() throws {
        let error = #expect(throws: TableError.self) { try numbers(["1.234", "12.50", "12,50"]) }
        #expect(error?.description.contains("a decimal point in line 3 and a decimal comma in line 4") == true)
        let other = #expect(throws: TableError.self) { try numbers(["12,50"], mark: .point) }
        #expect(other?.description.contains("line 2: x '12,50' has a decimal comma") == true)
    }

    private func times(_ cells: [String], order: DateOrder? = nil) throws -> [String] {
        try CellTable(cells, CellForms(dateOrder: order)).times()
    }

    @Test(
        "are the same time in many spellings",
        arguments: [
            "2026-11-22T13:45:00Z", "2026-11-22 13:45:00", "2026-11-22t13:45:00z", "2026-11-22 13:45",
            "2026-11-22T13:45:00.000", "2026-11-22 14:45:00+01:00", "2026-11-22 14:45:00 +0100", "2026-11-22T14:45+01",
            "2026-11-22 13:45:00 UTC", "2026-11-22 08:45:00-05:00", "2026/11/22 13:45", "2026-11-22 1:45 PM",
            "22.11.2026 13:45", "22.11.2026, 13:45:00", "22/11/2026 13:45:00", "22-11-2026 13:45", "11/22/2026 1:45 PM",
            "11/22/2026 13:45", "11/22/2026 01:45:00 p.m.", "22 Nov 2026 13:45", "22-Nov-2026 13:45:00",
            "Nov 22, 2026 1:45 PM", "November 22, 2026, 13:45", "1795355100", "1795355100.0", "1795355100000",
            "1795355100000000", "46348.5729166667", "46348,5729166667", "\u{A0}2026-11-22\u{A0}13:45 ",
            "22.11.26 13:45", "11/22/26 1:45\u{202F}PM", "20261122134500", "202611221345", "20261122134500000",
            "20261122T134500Z",
            "20261122T1445+0100", "Sun, 22 Nov 2026 14:45:00 +0100", "Sunday, November 22nd, 2026 at 1:45 PM",
            "Sun Nov 22 2026 14:45:00 GMT+0100 (Central European Standard Time)", "Sun Nov 22 14:45:00 CET 2026",
            "Sun Nov 22 01:45:00 PM UTC 2026", "Sun Nov 22 13:45:00 2026", "Sun Nov 22 10:45:00 -03 2026",
            "So 22. Nov 14:45:00 CET 2026",
            "2026-11-22T14:45+01:00[Europe/Berlin]", "2026-11-22T14:45[Europe/Berlin]",
            "2026-11-22 08:45 America/New_York",
            "2026-11-22 14:45:00 +0100 CET", "22-NOV-26 01.45.00 PM", "22-NOV-26 02.45.00.000000 PM EUROPE/BERLIN",
            "2026-11-22-13.45.00.000000", "22/Nov/2026:13:45:00 +0000", "22NOV2026:13:45:00", "1.7953551e9",
            "1.7953551E+18",
            "22. November 2026 um 13:45 Uhr", "22 de noviembre de 2026, 1:45 p. m.", "dim. 22 nov. 2026 13h45",
            "=\"20261122134500\"",
        ])
    func times(cell: String) throws { #expect(try times([cell]) == ["2026-11-22T13:45:00Z"]) }

    @Test("are times with fractions, at midnight, and at noon")
    func otherTimes() throws {
        let cells = [
            "2026-11-22 13:45:00.25", "2026-11-22", "22.11.2026", "11/22/2026 12:05 AM", "11/22/2026 12:05 PM",
        ]
        #expect(
            try times(cells) == [
                "2026-11-22T13:45:00.250000Z", "2026-11-22T00:00:00Z", "2026-11-22T00:00:00Z", "2026-11-22T00:05:00Z",
                "2026-11-22T12:05:00Z",
            ])
    }

    @Test("show by one date how the others are meant")
    func dateOrder() throws {
        #expect(try times(["03/04/2026", "22/11/2026"]) == ["2026-04-03T00:00:00Z", "2026-11-22T00:00:00Z"])
        #expect(try times(["03/04/2026", "11/22/2026"]) == ["2026-03-04T00:00:00Z", "2026-11-22T00:00:00Z"])
        #expect(try times(["03.04.2026", "05/05/2026"]) == ["2026-04-03T00:00:00Z", "2026-05-05T00:00:00Z"])
        let error = #expect(throws: TableError.self) { try times(["03/04/2026", "05/06/2026"]) }
        #expect(error?.description.contains("line 2: x '03/04/2026'") == true)
        #expect(error?.description.contains("--date-format day-first or --date-format month-first") == true)
        #expect(try times(["03/04/2026"], order: .dayFirst) == ["2026-04-03T00:00:00Z"])
        #expect(try times(["03/04/2026"], order: .monthFirst) == ["2026-03-04T00:00:00Z"])
        let mixed = #expect(throws: TableError.self) { try times(["03/04/2026", "22/11/2026", "11/22/2026"]) }
        #expect(mixed?.description.contains("the day first in line 3 and the month first in line 4") == true)
    }

    @Test(
        "are no times",
        arguments: [
            "yesterday", "2026-02-30T10:00:00Z", "30.02.2026", "2026-13-01", "32/12/2026", "2026-11-22 25:00",
            "2026-11-22 13:45 PM", "2026-11-22 13", "13:45", "22/11/26", "1795355", "2026-11-22 13:45:00 XYZ",
            "2026-11-22 13:45:00Z!", "marketing 5, 2026", "1.79536E+12", "22112026", "22 jui 2026", "Nov 22 13:45",
            "2026-11-22-05:00", "2026-11-22 01:45 +01 PM", "1969-12-31", "9999999999999999999", "2026-11-22 13:45+25",
        ])
    func noTimes(cell: String) { #expect(throws: TableError.self) { try times([cell]) } }

    @Test("show where a year of two digits is")
    func shortYears() throws {
        #expect(try times(["22/11/26", "03/12/26"]) == ["2026-11-22T00:00:00Z", "2026-12-03T00:00:00Z"])
        #expect(try times(["22/11/26"], order: .dayFirst) == ["2026-11-22T00:00:00Z"])
        #expect(try times(["1. MÄRZ 99", "20261122"]) == ["1999-03-01T00:00:00Z", "2026-11-22T00:00:00Z"])
        #expect(throws: TableError.self) { try times(["26/11/22", "26/11/23", "26/11/26"]) }
    }

    @Test(
        "are amounts with the decimals of their currency",
        arguments: [
            (["12,000|0", "12,50|2"], ["12000", "12.50"]), (["250.000|0", "12.50|2"], ["250000", "12.50"]),
            (["12,000|0", "250.000|0"], ["12000", "250000"]), (["12,000|0"], ["12000"]),
            (["1,234|2", "1.250.000|0", "12.50|2"], ["1234", "1250000", "12.50"]),
            (["500.000|0", "1200.000|0", "12.500|2"], ["500.000", "1200.000", "12.500"]), (["1.250|3"], ["1.250"]),
            (["500.000|0", "12.500|3"], nil), (["1.250|3", "1.250.000|0"], nil), (["1,250|2", "1.250.000|0"], nil),
        ] as [([String], [String]?)])
    func amounts(rows: [String], texts: [String]?) throws {
        let table = try CellTable(rows)
        let read = try? table.read { cells, row throws(TableError) in
            try cells.amount(row, 0, places: Int(row.text(1))).text
        }
        #expect(read == texts)
    }

    @Test("lose the noise of floats and nothing else")
    func noise() throws {
        let cases = [
            ("9896.800000000001", "9896.80"), ("0.30000000000000004", "0.30"), ("12.4999999999999", "12.50"),
            ("57.15999984741211", "57.16"), ("-5.5e-17", "0.00"), ("1.2345", "1.2345"), ("12.500001", "12.500001"),
            ("33.333333333333336", "33.333333333333336"),
        ]
        let read = try CellTable(cases.map(\.0)).read { cells, row throws(TableError) in
            try cells.number(row, 0).withoutFloatNoise(places: 2).text
        }
        #expect(read == cases.map(\.1))
        #expect(DecimalNumber(units: -1250, decimals: 2).magnitude.text == "12.50")
        #expect(DecimalNumber(units: .min, decimals: 2).isRounded)
    }

    @Test("are ids or gaps")
    func ids() throws {
        let gaps = ["NULL", "\\N", "NaN", "None", "NA", "#N/A", "<NA>", "NaT", "undefined", "\u{A0}", "=\"\""]
        let kept = ["Nan", "Na", "Null", "12e45", "007.0", "5.000", "1.10", "10.0.0.0", "12345678901234567890"]
        let changed = [
            ("5001.0", "5001"), ("=\"000123\"", "000123"), ("\u{200B}a\u{A0}b", "a b"), ("1.2345678E7", "12345678"),
        ]
        let cells = gaps + kept + changed.map(\.0)
        let read = try CellTable(cells).read { _, row throws(TableError) in row.isMissing(0) ? "gap" : try row.id(0) }
        let expected = gaps.map { _ in "gap" } + kept + changed.map(\.1)
        #expect(read == expected)
        #expect(try cells.map { try WrittenID.read($0) ?? "gap" } == expected)
        for id in ["1.2e+15", "2,70319E+15", "1E+20", "9007199254740994.0"] {
            #expect(throws: TableError.self) { try WrittenID.read(id) }
        }
    }

    @Test("are flags")
    func flags() {
        for word in ["1.0", "Sí", "WAHR", "chargeback"] { #expect(TableRow.flag(word, isAnswer: false) == true) }
        for word in ["0,00", "NÃO", "not_fraud", "legit"] { #expect(TableRow.flag(word, isAnswer: false) == false) }
        for word in ["-1", "-1.0", "0.5", "f", ""] { #expect(TableRow.flag(word, isAnswer: false) == nil) }
    }
}
