import API
import Basics
import Foundation
import Tables
import TestSupport
import Testing

@Suite("Local times")
struct LocalTimeTests {
    private func table(_ rows: [String], in zone: String = "Europe/Berlin") throws -> CellTable {
        try CellTable(rows, CellForms(zone: LocalZone(name: zone)))
    }

    @Test(
        "come from a date, a time of day and a zone",
        arguments: [
            "2026-11-22 14:45", "46348.6145833333", "1795355100", "1795355100||PST", "2026-11-22T13:45Z||PST",
            "20261122|144500", "20261122|1445", "46348|0.6145833333", "2026-11-22 00:00:00|2:45 PM",
            "22.11.26|14.45.00",
            "2026-11-22|1899-12-30T14:45:00", "2026-11-22|1970-01-01 14:45", "2026-11-21|2026-11-22 14:45",
            "2026-11-22 14:45|soon", "11/22/2026|05:45:00|PST", "11/22/2026|54500|Pacific Time (US & Canada)",
            "2026-11-22|13:45|London", "2026-11-22|19:15|+05:30", "2026-11-22|13:45Z|Tokyo", "2026-11-22|14:45|NULL",
            "2026-11-22|08:45|US/Eastern", "2026-11-22|22:45|(GMT+09:00) Osaka", "2026-11-22 14:45 BST",
        ])
    func columns(row: String) throws { #expect(try table([row]).times() == ["2026-11-22T13:45:00Z"]) }

    @Test(
        "are refused with the cell that is at fault",
        arguments: [
            ("2026-11-22|soon", "clock 'soon' is no time of day"), ("2026-11-22|13", "clock '13'"),
            ("2026-11-22|2026-11-22", "clock '2026-11-22'"), ("2026-11-22|13:45|Mars/Base", "zone 'Mars/Base'"),
            ("2026-11-22 13:45 IST", "--time-zone"), ("2026-11-22|13:45|CST", "--time-zone"),
            ("2026-03-29 02:30", "skips"),
        ])
    func refusals(row: String, words: String) {
        let error = #expect(throws: TableError.self) { try table([row]).times() }
        #expect(error?.description.contains(words) == true)
    }

    @Test(
        "have the abbreviations of the file's zone",
        arguments: [
            ("19:15 IST", "Asia/Kolkata"), ("07:45 CST", "America/Chicago"), ("21:45 CST", "+08"),
            ("19:45 BST", "Dhaka"),
        ])
    func abbreviations(clock: String, zone: String) throws {
        #expect(try table(["2026-11-22 " + clock], in: zone).times() == ["2026-11-22T13:45:00Z"])
    }

    @Test("keep their seconds when leading zeros are lost")
    func lostZeros() throws {
        #expect(try CellTable(["20261122|1345", "20261122|134500"]).times().first == "2026-11-22T00:13:45Z")
    }

    @Test("begin a day that has no midnight")
    func skippedMidnight() throws {
        let table = try table(["2018-11-04"], in: "America/Sao_Paulo")
        #expect(try table.times() == ["2018-11-04T03:00:00Z"])
        #expect(table.cells.assumptions.contains("1 date has no time of day and is read as the start of the day"))
    }

    @Test(
        "are in the first of two hours if the order shows nothing",
        arguments: [
            ["02:40", "02:10"], ["01:00", "02:10:01", "02:10", "04:00"], ["05:00", "02:40", "02:10", "04:00"],
        ])
    func undecided(clocks: [String]) throws {
        let table = try table(clocks.map { "2026-10-25 " + $0 })
        #expect(try table.times().contains("2026-10-25T00:10:00Z"))
        #expect(table.cells.assumptions.contains { $0.hasPrefix("2 times have an hour that comes twice") })
    }

    @Test("in order are read back across any change of the clocks", arguments: seeds(12) as [UInt64])
    func changes(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let name = ["Europe/Berlin", "America/Los_Angeles", "Australia/Lord_Howe", "America/Havana"][
            random.next(below: 4)]
        let zone = try #require(TimeZone(identifier: name))
        let start = Date(timeIntervalSince1970: Double(1_300_000_000 + random.next(below: 400_000_000)))
        let change = Int(try #require(zone.nextDaylightSavingTimeTransition(after: start)).timeIntervalSince1970)
        var seconds = [change - 9_000]
        let longest = [50, 900][random.next(below: 2)]
        while let last = seconds.last, last < change + 9_000 { seconds.append(last + random.next(below: longest)) }
        if random.next(below: 2) == 0 { seconds.reverse() }
        let rows = seconds.map { second in
            let local = second + zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(second)))
            return String(RFC3339.text(Int64(local) * 1_000_000).dropLast())
        }
        #expect(try table(rows, in: name).times() == seconds.map { RFC3339.text(Int64($0) * 1_000_000) })
    }

    @Test("are read or refused when damaged", arguments: seeds(2) as [UInt64])
    func damaged(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let samples = ["2026-11-22T13:45:00Z", "Sun Nov 22 14:45:00 CET 2026", "22/11/26|1345|+01", "1.7953551e9"]
        let characters = Array("0123456789:-+.,e [(ä\u{202F}")
        let rows = (0..<500).map { _ in
            var text = Array(samples[random.next(below: samples.count)])
            for _ in 0..<2 { text[random.next(below: text.count)] = characters[random.next(below: characters.count)] }
            return String(text)
        }
        let read = try table(rows).read { cells, row throws(TableError) in
            (text: row.text(0), time: try? cells.time(row, cells.times[0]))
        }
        for (text, time) in read {
            if let standard = RFC3339.microseconds(from: text) { #expect(time == standard) }
        }
    }
}
