/// Gives the rows of a file in one format, or of a query.
public protocol RowSource: AnyObject {
    /// The names of the columns; nil if one of the first rows has them. In JSON a row may add names at the end.
    var names: [String]? { get }
    /// Bytes read from the file, as they are in it.
    var consumedBytes: Int { get }

    /// Fills an empty buffer with the next row. False at the end. After an error nothing more can be read.
    func next(into row: inout RowBuffer) throws(TableError) -> Bool
}

/// What a format says about a cell beside its text.
public enum CellType: UInt8, Sendable {
    /// Also times, as 2026-11-22T13:45:00 with a Z if the format says UTC, and booleans, as true and false.
    case text
    /// It has a decimal point, whatever the texts in the file have.
    case number
    /// An array or an object, as JSON.
    case json
}

/// A row while a `RowSource` puts it together.
public struct RowBuffer {
    var text: [UInt8] = []
    var cells: [TableRow.Cell] = []
    /// The number of the line or row in its file.
    public var line = 0
    /// Why this row alone can't be read.
    public var fault: String?

    public init() {}

    /// Cells may come in any order. Those that are not set are empty.
    public mutating func set(_ column: Int, _ content: some Sequence<UInt8>, as type: CellType = .text) {
        while cells.count <= column { cells.append(TableRow.Cell(start: 0, end: 0)) }
        let start = text.count
        text.append(contentsOf: content)
        cells[column] = TableRow.Cell(start: start, end: text.count, type: type)
    }

    public mutating func clear() {
        text.removeAll(keepingCapacity: true)
        cells.removeAll(keepingCapacity: true)
        fault = nil
    }
}
