/// Tries the first rows of a table as its header, and remembers why the widest one was refused.
struct HeaderSearch {
    /// One of the first lines must be the header.
    static let lines = 50
    /// A little more than a spreadsheet has.
    private static let maximumColumns = 20_000

    private let isHeader: ([String]) throws(TableError) -> Void
    private var closest: (columns: Int, refusal: TableError)?

    init(_ isHeader: @escaping ([String]) throws(TableError) -> Void) { self.isHeader = isHeader }

    /// Nil if the cells are not the header.
    mutating func names(_ cells: [TableRow.Cell], in text: [UInt8]) throws(TableError) -> [String]? {
        do throws(TableError) {
            guard cells.count <= Self.maximumColumns else {
                throw TableError("the table has more than \(Self.maximumColumns) columns")
            }
            guard cells.contains(where: { !$0.isEmpty }) else { return nil }
            let names = cells.map { cell in
                // A longer cell is no name, and would take long to compare.
                String(decoding: text[cell.start..<cell.end].prefix(4_096), as: UTF8.self)
                    .split(whereSeparator: \.isWhitespace).joined(separator: " ")
            }
            try isHeader(names)
            return names
        } catch {
            try refuse(columns: cells.count, error)
            return nil
        }
    }

    /// An error with a place ends the search.
    mutating func refuse(columns: Int, _ error: TableError) throws(TableError) {
        guard !error.isLocated else { throw error }
        if columns > closest?.columns ?? -1 { closest = (columns, error) }
    }

    func refusal(_ path: String, isAtEnd: Bool) -> TableError {
        closest?.refusal.located(path)
            ?? TableError(isAtEnd ? "the file is empty" : "the first \(Self.lines) lines are empty", in: path)
    }
}
