import Foundation
import Tables
import Testing

@Suite("A table")
struct TableReaderTests {
    private let fixture: TableFixture

    init() throws { fixture = try TableFixture() }

    private static let expected = [["1", "Köln"], ["2", "a,b;c"], ["3", "say \"hi\""], ["4", "two\nlines"]]

    @Test(
        "is read the same however its cells are quoted and divided",
        arguments: [
            "n,text\n1,Köln\n2,\"a,b;c\"\n3,\"say \"\"hi\"\"\"\n4,\"two\nlines\"\n",
            "\"n\",\"text\"\n\"1\",\"Köln\"\n\"2\",\"a,b;c\"\n\"3\",\"say \"\"hi\"\"\"\n\"4\",\"two\nlines\"",
            "n;text\n1;Köln\n2;\"a,b;c\"\n3;\"say \"\"hi\"\"\"\n4;\"two\nlines\"\n",
            "sep=;\nn;text\n1;Köln\n2;\"a,b;c\"\n3;\"say \"\"hi\"\"\"\n4;\"two\nlines\"\n",
            "n\ttext\n1\tKöln\n2\ta,b;c\n3\tsay \"hi\"\n4\t\"two\nlines\"\n",
            "n | text\n1 | Köln\n2 | a,b;c\n3 | \"say \"\"hi\"\"\"\n4 | \"two\nlines\"\n",
            // Empty rows and an empty column.
            "\nn,text,\n\n1,Köln,\n   \n2,\"a,b;c\",\n,,\n3,\"say \"\"hi\"\"\",\n4,\"two\nlines\",\n,,\n\n",
        ])
    func forms(text: String) throws {
        let path = try fixture.write(text)
        let reader = try TableReader(path: path) { header throws(TableError) in
            guard header.starts(with: ["n", "text"]) else { throw TableError("no header") }
        }
        var rows: [[String]] = []
        while let row = try reader.next({ [$0.text(0), $0.text(1)] }) { rows.append(row) }
        #expect(rows == Self.expected)
    }

    @Test("has any line ends, also mixed ones, and none at the end", arguments: ["\n", "\r\n", "\r"])
    func lineEnds(end: String) throws {
        let text = ["a,b", "1,\"x\(end)y\"", "2,z"].joined(separator: end)
        #expect(try TableFixture.cells(fixture.write(text)) == [["1", "x\(end)y"], ["2", "z"]])
        #expect(try TableFixture.cells(fixture.write(text + "\n3,u\r\n4,v" + end)).count == 4)
    }

    @Test("may be in a gzip file, also in one with several parts, or in a zip archive")
    func packed() throws {
        let (head, tail) = (Array("a,b\n1,2\n".utf8), Array("3,4\n".utf8))
        let extras: [(name: String, bytes: [UInt8])] = [
            ("__MACOSX/._t.csv", [UInt8](repeating: 1, count: 9)), ("data/", []), ("data/t.csv", head + tail),
        ]
        let files = [
            TableFixture.gzip(head) + TableFixture.gzip(tail), TableFixture.zip([("t.csv", head + tail)]),
            TableFixture.zip([("t.csv", head + tail)], method: 0), TableFixture.zip(extras),
        ]
        for file in files { #expect(try TableFixture.cells(fixture.write(file)) == [["1", "2"], ["3", "4"]]) }
    }

    @Test("of many pieces is whole")
    func long() throws {
        let note = String(repeating: "x\n", count: 5_000)
        let rows = (0..<100).map { "\($0),\"\(note)\"\r\n" }
        let bytes = Array(("n,note\r\n" + rows.joined()).utf8)
        for file in [bytes, TableFixture.gzip(bytes), TableFixture.zip([("t.csv", bytes)])] {
            let cells = try TableFixture.cells(fixture.write(file))
            #expect(cells.map { $0[0] } == (0..<100).map { String($0) })
            #expect(cells.allSatisfy { $0[1] == note })
        }
    }

    @Test("hands over rows with faults, and can be read again meanwhile")
    func invalidRows() throws {
        let path = try fixture.write("a,\"b\"\n1,2,3\nx,2\n4,5\n")
        let reader = try TableReader(path: path) { _ throws(TableError) in }
        var faults: [String] = []
        reader.onInvalidRow = { _, error throws(TableError) in faults.append(error.description) }
        let header = try reader.next { row throws(TableError) -> [String] in
            guard row.text(0) == "4" else { throw TableError("no number") }
            return try reader.reopened()?.header ?? []
        }
        #expect(header == ["a", "b"] && reader.quotedNames == [1] && reader.consumedBytes == reader.totalBytes)
        #expect(faults == ["\(path): line 2: 3 fields where the header has 2", "\(path): line 3: no number"])
    }

    @Test("is read in the encoding that is given, and a guess is reported")
    func encodings() throws {
        var options = FileOptions()
        let texts: [(String, [UInt8], String)] = [
            ("windows-1251", [0xCC, 0xE8, 0xF0], "Мир"), ("latin-1", [0xE4], "ä"), ("cp1258", [0x61], "a"),
            // A character lies across two pieces.
            (
                "shift_jis", [0x5C] + repeatElement([0x93, 0x8C], count: 140_000).joined(),
                "\\" + String(repeating: "東", count: 140_000)
            ),
        ]
        for (name, bytes, text) in texts {
            options.encoding = name
            #expect(try TableFixture.cells(fixture.write([0x61, 0x0A] + bytes), options: options) == [[text]])
        }
        #expect(fixture.refusal(of: [0x61, 0x0A, 0x93], options: options).contains("line 2 is not valid shift_jis"))
        options.encoding = "utf-8//IGNORE"
        #expect(fixture.refusal(of: [0x61], options: options).contains("is no encoding"))
        #expect(
            try TableFixture.notices(fixture.write([0x61, 0x0A, 0xE4])).map { $0.contains("--encoding") } == [true])
        #expect(try TableFixture.notices(fixture.write("a\nä")).isEmpty)
    }

    private static let damaged: [(bytes: [UInt8], message: String)] = [
        ([], "the file is empty"),
        (Array(TableFixture.gzip(Array("a,b\n1,2\n".utf8)).dropLast(6)), "ends early"),
        (Array(TableFixture.zip([("t.csv", Array("a,b\n1,2\n".utf8))]).dropLast(30)), "the zip archive is cut"),
        (TableFixture.zip([("a.csv", [0x61]), ("b.csv", [0x61])]), "2 files, not one: a.csv, b.csv"),
        (TableFixture.zip([("[Content_Types].xml", [0x61])]), "workbook"),
        (TableFixture.zip([("mimetype", [0x61]), ("content.xml", [0x61])]), ".ods"),
        (TableFixture.zip([("Index/Document.iwa", [0x61])]), ".numbers"),
        ([0xD0, 0xCF, 0x11, 0xE0, 0xA1, 0xB1, 0x1A, 0xE1], ".xls"),
        (TableFixture.gzip(Array("%PDF-1.7".utf8)), "PDF"),
        (Array("ARROW1\0\0".utf8), "Arrow"),
        (Array("Salted__12345678".utf8), "encrypted"),
        (TableFixture.zip([("t.csv", [UInt8](repeating: 0x2C, count: 1_500_000))]), "line 1 is longer than"),
        (Array("a,b\n1,2\n\"3,4\n5,6\n".utf8), "line 3: a quote opens here"),
        (Array("a,b\n\"x\ny\",2\n1,2,3\n".utf8), "line 4: 3 fields where the header has 2"),
        (Array("a,b\nKöln,1\n".utf8) + [0x4B, 0xF6, 0x6C, 0x6E], "line 3"),
        (Array("a,b\n".utf8) + [UInt8](repeating: 0x61, count: 1_500_000), "line 2: the row is longer than"),
    ]

    @Test("that is damaged is refused, with the line", arguments: damaged.indices)
    func refusals(index: Int) throws {
        let path = try fixture.write(Self.damaged[index].bytes)
        let error = #expect(throws: TableError.self) { try TableFixture.cells(path) }
        #expect(error?.description.hasPrefix(path) == true)
        #expect(error?.description.contains(Self.damaged[index].message) == true, "\(error?.description ?? "")")
    }
}
