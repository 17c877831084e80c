import Basics
import Foundation
import Tables
import TestSupport
import Testing

@Suite("A table in JSON")
struct JSONTableTests {
    private let fixture: TableFixture

    init() throws { fixture = try TableFixture() }

    private func open(_ text: String) throws -> TableReader {
        try TableReader(path: fixture.write(text)) { _ throws(TableError) in }
    }

    private func layouts(_ objects: [String]) -> [String] {
        let list = objects.joined(separator: ",")
        return ["\n", "\r", "\r\n\r\n", ""].map { objects.joined(separator: $0) } + [
            "[\(list)]", "[]\n[\n\(objects.joined(separator: " ,\n"))\n]\n",
            #"{"object":"list","data":[\#(list)],"has_more":false}"#, objects.map { #"{"data":[\#($0)]}"# }.joined(),
            #"{"orders":[\#(list)]}{"orders":[]}"#, #"{"syncToken":"1","prefixes":[\#(list)],"region":"eu"}"#,
            #"{"errors":[],"links":[{"rel":"self"}],"orders":[\#(list)]}"# + "\n",
        ]
    }

    @Test func `has its rows in an object that is no row`() throws {
        let rows = (0..<40_000).map { #"{"range": "10.0.0.\#($0)", "use": "COMPUTE"}"# }.joined(separator: ",\n")
        let large = try TableFixture.cells(fixture.write("{\n\"customer\": 1,\n\"prefixes\": [\(rows)]\n}"))
        #expect(large.count == 40_000 && large.last == ["10.0.0.39999", "COMPUTE"])
        #expect(try open(#"{"amount": 5, "lines": [{"sku": 1}]}"#).header == ["amount", "lines"])
        let second = #expect(throws: TableError.self) { try open(#"{"v4": [{"a": 1}], "v6": [{"a": 2}]}"#) }
        #expect(second?.description.contains("'v6' follows the rows") == true)
    }

    @Test func `says when its only object has arrays that are not read`() throws {
        let nested = try ReadPayments(#"{"result": {"orders": [{"amount": 5}]}}"# + "\n")
        #expect(nested.report.contains("is read as one row"))
    }

    @Test func `takes Python's words for what is no finite number as missing`() throws {
        for text in layouts([#"{"a":-Infinity,"b":Infinity,"c":NaN,"d":-1}"#]) {
            #expect(try TableFixture.cells(fixture.write(text)) == [["", "", "", "-1"]])
        }
        #expect(throws: TableError.self) { try TableFixture.cells(fixture.write(#"{"a":-Inf}"#)) }
    }

    @Test("reads the same in every layout, and survives any change")
    func random() throws {
        for seed: UInt64 in seeds(30) {
            var random = SeededRandom(seed: seed)
            let letters = Array("a ä💳\"\\/{}[],:\n\t\u{1}")
            let rows = (0...random.next(below: 5)).map { _ in
                (0..<2).map { _ in String(letters.shuffled(using: &random).prefix(random.next(below: 9))) }
            }
            let encoder = JSONEncoder()
            encoder.outputFormatting = seed % 2 == 0 ? [.sortedKeys] : [.sortedKeys, .prettyPrinted]
            let objects = try rows.map {
                String(decoding: try encoder.encode(["a": $0[0], "b": $0[1]]), as: UTF8.self)
            }
            for text in layouts(objects) {
                #expect(try TableFixture.cells(fixture.write(text)) == rows, "seed \(seed): \(text)")
                var bytes = Array(text.utf8)
                bytes[random.next(below: bytes.count)] = bytes[random.next(below: bytes.count)]
                _ = fixture.refusal(of: bytes.dropLast(random.next(below: 4)))
            }
        }
    }

    @Test("may be longer than the longest row, and gain columns late")
    func long() throws {
        let objects =
            Array(repeating: #"{"a":"\#(String(repeating: "x", count: 1_200))"}"#, count: 1_200) + [#"{"b":1}"#]
        for text in [layouts(objects)[0], layouts(objects)[6]] {
            let cells = try TableFixture.cells(fixture.write(text))
            #expect(cells.count == 1_201 && cells[0].count == 1 && cells.last == ["", "1"])
        }
    }

    @Test("has columns for nested objects, and keeps arrays, fields and digits")
    func values() throws {
        let reader = try open(
            #"{"items":[{"n":1}],"n":12.50,"s":{"b":"\ud83d\udcb3","c":{"d":true}},"fields":{"x":1},"z":null}"#)
        #expect(reader.header == ["items", "n", "s.b", "s.c.d", "fields", "z"] && reader.format == .ndjson)
        let row = try reader.next { row in ((0..<6).map(row.text), (0..<6).map(row.type)) }
        #expect(row?.0 == [#"[{"n":1}]"#, "12.50", "💳", "true", #"{"x":1}"#, ""])
        #expect(row?.1 == [.json, .number, .text, .text, .json, .text])
        #expect(try TableFixture.cells(fixture.write(" [ ]\n")).isEmpty)
    }

    @Test(
        "goes on after a faulty line",
        arguments: [
            #"{"x":1,"x":2}"#, #"{"x":"cut"#, #"{"x":"#, #"{"x":01}"#, #"{"x":1} more"#, #"{"x":"\ud83d"}"#,
            #"{"x":"# + String(repeating: "[", count: 100) + String(repeating: "]", count: 100) + "}",
        ])
    func faults(line: String) throws {
        let reader = try open("\(line)\n{\"a\":1}\n\(line)\n{\"a\":2}")
        var (faulty, lines): ([String], [Int]) = ([], [])
        reader.onInvalidRow = { row, _ throws(TableError) in faulty.append(row.text(0)) }
        while let line = try reader.next({ $0.line }) { lines.append(line) }
        #expect(faulty == [line, line] && lines == [2, 4] && reader.header == ["a"])
    }

    @Test(
        "is refused if it is cut or has no objects",
        arguments: [
            #"[{"a":1}"#, #"[{"a":1},{"a""#, #"[{"a":1}] x"#, #"[{"a":1}{"a":1}]"#, #"{"data":[{"a":1}]"#, #"["a"]"#,
        ])
    func refusals(text: String) { #expect(fixture.refusal(of: Array(text.utf8)).contains("JSON")) }

    @Test("reports keys over the limit, and pages that are missing")
    func notices() throws {
        let wide = "{\"m\":{\((0..<2_500).map { "\"k\($0)\":1" }.joined(separator: ","))},\"a\":1}"
        #expect(try open(wide).header.suffix(2) == ["m.k998", "a"])
        for text in [wide, #"{"data":[{"a":1}],"has_more":true}"#] {
            #expect(try TableFixture.notices(fixture.write(text)).count == 1)
        }
    }
}
