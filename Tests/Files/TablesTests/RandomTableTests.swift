import API
import Basics
import Foundation
import Tables
import Testing

@Suite("Any table")
struct RandomTableTests {
    private struct Row: Equatable {
        var text: String
        var cents: Int64
        var microseconds: Int64
    }

    /// The ways in which a program may write a table.
    private struct Writer {
        var random: SeededRandom
        let delimiter: String
        let lineEnd: String
        let quotesAll: Bool
        let encoding: Int
        let packing: Int
        let mark: String
        let thousands: String
        let date: Int

        init(seed: UInt64) {
            var random = SeededRandom(seed: seed)
            func pick<Value>(_ values: [Value]) -> Value { values[random.next(below: values.count)] }
            delimiter = pick([",", ";", "\t", "|"])
            lineEnd = pick(["\n", "\r\n", "\r"])
            quotesAll = pick([true, false])
            encoding = pick([0, 1, 2, 3, 4])
            packing = pick([0, 1, 2])
            mark = pick([".", ","])
            thousands = pick(["", " ", "'", mark == "." ? "," : "."])
            date = pick(Array(0..<8))
            self.random = random
        }

        mutating func text() -> String {
            let letters = ["a", "Z", "7", " ", "ä", "é", "ß", "\"", "'", ",", ";", "\t", "|", "\n", "\r\n", "#", "\\"]
            // Windows-1252 has no emoji.
            let all = letters + (encoding == 4 ? [] : ["💳", "東"])
            return "x" + (0..<random.next(below: 12)).map { _ in all[random.next(below: all.count)] }.joined() + "x"
        }

        func amount(_ cents: Int64) -> String {
            var whole = String(cents / 100)
            for place in stride(from: whole.count - 3, to: 0, by: -3) {
                whole.insert(contentsOf: thousands, at: whole.index(whole.startIndex, offsetBy: place))
            }
            return whole + mark + String(String(cents % 100 + 100).suffix(2))
        }

        func time(_ microseconds: Int64) -> String {
            let text = RFC3339.text(microseconds)
            let (year, month, day) = (text.prefix(4), text.dropFirst(5).prefix(2), text.dropFirst(8).prefix(2))
            let clock = text.dropFirst(11).prefix(8)
            switch date {
            case 0: return text
            case 1: return "\(year)-\(month)-\(day) \(clock)"
            case 2: return "\(day).\(month).\(year) \(clock)"
            case 3: return "\(day)/\(month)/\(year) \(clock)"
            case 4:
                let hour = Int(clock.prefix(2)) ?? 0
                return "\(month)/\(day)/\(year) \((hour + 11) % 12 + 1)\(clock.dropFirst(2)) \(hour < 12 ? "AM" : "PM")"
            case 5: return String(microseconds / 1_000_000)
            case 6: return String(microseconds / 1_000)
            default:
                return RFC3339.text(microseconds + 19_800_000_000).replacing("Z", with: "+05:30")
            }
        }

        func cell(_ text: String) -> String {
            let needsQuotes = text.utf8.contains { (delimiter + "\"\n\r").utf8.contains($0) }
            return quotesAll || needsQuotes ? "\"" + text.replacing("\"", with: "\"\"") + "\"" : text
        }

        mutating func file(_ rows: [Row]) -> [UInt8] {
            var lines = [["text", "amount", "time"]] + rows.map { [$0.text, amount($0.cents), time($0.microseconds)] }
            for _ in 0..<random.next(below: 3) { lines.insert(["Report"], at: 0) }
            for _ in 0..<random.next(below: 3) { lines.insert([], at: random.next(below: lines.count + 1)) }
            var text = lines.map { line in line.map { cell($0) }.joined(separator: delimiter) }.joined(
                separator: lineEnd)
            if random.next(below: 2) == 0 { text += lineEnd }
            if random.next(below: 3) == 0 { text = "sep=" + delimiter + lineEnd + text }
            let bytes = encoded(text)
            return packing == 0
                ? bytes : packing == 1 ? TableFixture.gzip(bytes) : TableFixture.zip([("table.csv", bytes)])
        }

        private func encoded(_ text: String) -> [UInt8] {
            switch encoding {
            case 0: return Array(text.utf8)
            case 1: return [0xEF, 0xBB, 0xBF] + Array(text.utf8)
            case 2: return [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            case 3: return [0xFE, 0xFF] + text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
            default: return text.unicodeScalars.map { UInt8($0.value) }
            }
        }
    }

    @Test("in any combination of the forms of tables reads as it was written")
    func roundTrip() throws {
        let fixture = try TableFixture()
        for seed in UInt64(0)..<400 {
            var writer = Writer(seed: seed)
            // One day after the twelfth shows which number is the day.
            var rows = [Row(text: "first", cents: 1_234_567, microseconds: 1_795_355_100_000_000)]
            for _ in 0..<writer.random.next(below: 6) {
                rows.append(
                    Row(
                        text: writer.text(), cents: Int64(writer.random.next(below: 300_000_000)),
                        microseconds: Int64(1_700_000_000 + writer.random.next(below: 200_000_000)) * 1_000_000))
            }
            rows.shuffle(using: &writer.random)
            let path = try fixture.write(writer.file(rows))
            var read: [Row] = []
            do {
                let reader = try TableReader(path: path) { header throws(TableError) in
                    guard header == ["text", "amount", "time"] else { throw TableError("no header") }
                }
                let cells = CellReader(reader, forms: CellForms())
                (cells.numbers, cells.times) = ([1], [TimeColumns(2)])
                while let row = try reader.next({ row throws(TableError) in
                    Row(
                        text: String(decoding: row[0], as: UTF8.self),
                        cents: try cells.number(row, 1).units(decimals: 2) ?? -1,
                        microseconds: try cells.time(row, TimeColumns(2)))
                }) {
                    read.append(row)
                }
            } catch {
                Issue.record("seed \(seed): \(error)")
            }
            #expect(read == rows, "seed \(seed)")
        }
    }
}
