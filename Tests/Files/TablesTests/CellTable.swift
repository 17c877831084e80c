import API
import Basics
import Foundation
import Tables

/// A file with the columns x, clock and zone.
struct CellTable {
    private static let columns = TimeColumns(0, clock: 1, zone: 2)
    private let fixture: TableFixture
    private let reader: TableReader
    let cells: CellReader

    /// - Parameter rows: with bars between their cells.
    init(_ rows: [String], _ forms: CellForms = CellForms()) throws {
        fixture = try TableFixture()
        let lines = rows.map { "\"" + $0.replacingOccurrences(of: "\"", with: "\"\"") + "\"\n" }.joined()
        let path = try fixture.write("x,clock,zone\n" + lines.replacingOccurrences(of: "|", with: "\",\""))
        reader = try TableReader(path: path, isHeader: { _ in })
        cells = CellReader(reader, forms: forms)
        cells.numbers = [0]
        cells.times = [Self.columns]
    }

    func read<Value>(_ body: (CellReader, TableRow) throws(TableError) -> Value) throws -> [Value] {
        defer { withExtendedLifetime(fixture) {} }
        var values: [Value] = []
        while let value = try reader.next({ row throws(TableError) in try body(cells, row) }) { values.append(value) }
        return values
    }

    func times() throws -> [String] {
        try read { cells, row throws(TableError) in RFC3339.text(try cells.time(row, Self.columns)) }
    }
}
