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
        let reader = try ParquetReader(path: try fixture.write(bytes)) { _ in true }
        var rows: [[String?]] = []
        while let row = try reader.next() { rows.append(row) }
        return rows
    }

    @Test("What is written is read, over pages and row groups", arguments: [0, 1, 8, 400])
    func roundTrip(count: Int) throws {
        var random = SeededRandom(seed: UInt64(count))
        let rows = rows(count, &random)
        #expect(try read(try file(rows), try TableFixture()) == rows)
    }

    @Test("A damaged file is refused or read, and a cut one is refused")
    func damage() throws {
        var random = SeededRandom(seed: 1)
        let (bytes, fixture) = (try file(rows(20, &random)), try TableFixture())
        for _ in 0..<1_000 {
            var damaged = bytes
            for _ in 0..<3 { damaged[Int(random.next() % UInt64(bytes.count))] = UInt8(random.next() & 255) }
            do { _ = try read(damaged, fixture) } catch { #expect(error is TableError) }
        }
        #expect(throws: TableError.self) { try read(Array(bytes.dropLast(5)), fixture) }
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
