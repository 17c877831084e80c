import API
import Basics
import Tables
import Testing

@Suite("Parquet files and lines of text") struct ParquetTests {
    private func rows(_ count: Int, _ random: inout SeededRandom) -> [[String?]] {
        (0..<count).map { _ in
            let texts = ["a", "say \"hi\", please", " Café ", String(random.next())]
            let row = [
                texts[Int(random.next() % 4)], RFC3339.text(Int64(random.next() >> 12)),
                "\(random.next() % 1_000_000_000_000_000).\(1_000 + random.next() % 9_000)",
            ]
            return row.map { random.next() % 3 == 0 ? nil : $0 }
        }
    }

    private func file(_ rows: [[String?]]) throws -> [UInt8] {
        var writer = ParquetWriter([("t", .text), ("at", .time), ("amount", .amount)], bytesPerGroup: 500)
        var bytes: [UInt8] = []
        for start in stride(from: 0, to: rows.count, by: 7) {
            let lines = rows[start...].prefix(7).map { row in
                row.map { $0.map { "\"" + $0.replacing("\"", with: "\"\"") + "\"" } ?? "" }.joined(separator: ",")
                    + "\n"
            }
            bytes += try writer.add(csv: Array(lines.joined().utf8))
        }
        return bytes + writer.finish()
    }

    private func read(_ bytes: [UInt8], _ fixture: TableFixture) throws -> [[String?]] {
        try cells(try fixture.write(bytes, "a.parquet")).dropFirst().map { $0.map { $0.isEmpty ? nil : $0 } }
    }

    @Test func typedCellsAndMetadataSurviveCompression() throws {
        var writer = ParquetWriter([("t", .text), ("x", .float)], bytesPerGroup: 100, compresses: true)
        var bytes: [UInt8] = []
        var expected: [[String]] = [["t", "x"]]
        for number in 1...600 {
            let isNumber = number.isMultiple(of: 7)
            writer.append(.text(isNumber ? nil : "the same text"), to: 0)
            writer.append(.float(isNumber ? Float(number) + 0.5 : .nan), to: 1)
            expected.append(isNumber ? ["", "\(number).5"] : ["the same text", ""])
            if number.isMultiple(of: 100) { bytes += writer.closePage(rows: 100) }
        }
        #expect(1..<2_000 ~= bytes.count)
        let fixture = try TableFixture()
        defer { withExtendedLifetime(fixture) {} }
        let path = try fixture.write(bytes + writer.finish(metadata: ["a": "1", "b": "é"]), "a.parquet")
        #expect(try cells(path) == expected)
        #expect(try ParquetMetadata.value(of: "b", inFile: path) == "é")
        #expect(try ParquetMetadata.value(of: "c", inFile: path) == nil)
    }

    /// The header and the rows.
    private func cells(_ path: String) throws -> [[String]] {
        let reader = try TableReader(path: path) { _ throws(TableError) in }
        var rows = [reader.header]
        while let row = try reader.next({ row in (0..<row.count).map { String(decoding: row[$0], as: UTF8.self) } }) {
            rows.append(row)
        }
        return rows
    }

    @Test("What is written is read, over pages and row groups", arguments: [0, 1, 8, 400])
    func roundTrip(count: Int) throws {
        var random = SeededRandom(seed: UInt64(count))
        let rows = rows(count, &random)
        #expect(try read(try file(rows), try TableFixture()) == rows)
    }

    @Test("The encodings, codecs and types of another writer are read", arguments: ParquetSample.all.indices)
    func samples(index: Int) throws {
        let (sample, fixture) = (ParquetSample.all[index], try TableFixture())
        let lines = try cells(try fixture.write(sample.bytes, "a.parquet")).map { $0.joined(separator: ",") }
        let rows = [sample.first, sample.names.filter { $0 == "," }, sample.last]
        let expected = [[sample.names], rows, rows, rows].flatMap { $0 }
        #expect(lines == expected)
        #expect(throws: TableError.self) { try read(Array(sample.bytes.dropLast(5)), fixture) }
    }

    @Test("Lines keep their numbers across pieces of the file", arguments: [false, true])
    func lines(isPacked: Bool) throws {
        var random = SeededRandom(seed: 2)
        let lines = (0..<300).map { String(repeating: "é", count: $0 % 5 == 1 ? 0 : Int(1 + random.next() % 2_000)) }
        let (text, fixture) = (Array(lines.joined(separator: "\n").utf8), try TableFixture())
        let reader = try LineReader(path: try fixture.write(isPacked ? TableFixture.gzip(text) : text))
        var count = 0
        while let line = try reader.next() {
            #expect(line == Array(lines[reader.line - 1].utf8))
            count += 1
        }
        #expect(count == 240)
    }
}
