import Tables

/// The different words of a column, in small letters. They show what a word means that has several meanings.
struct ColumnWords {
    /// A column with more is no column of kinds or statuses.
    static let mostWords = 1_000

    private var words: [Int: Set<String>] = [:]

    /// Reads the file once for each column. A query or a pipe can't be read ahead, so it has only the words so far.
    mutating func all(in column: Int, at row: TableRow, _ cells: CellReader) throws(TableError) -> Set<String> {
        if words[column] == nil {
            words[column] = []
            try cells.forAllRows { add($0, column) }
        }
        add(row, column)
        return words[column] ?? []
    }

    /// Whether the row has shown that the column holds payments' statuses. Only a new word can show that.
    mutating func showStatuses(in column: Int, at row: TableRow, _ cells: CellReader) throws(TableError) -> Bool {
        let known = words[column]?.count
        let all = try all(in: column, at: row, cells)
        return all.count != known && StatusWords.describePayments(all)
    }

    private mutating func add(_ row: TableRow, _ column: Int) {
        guard words[column]?.count ?? 0 < Self.mostWords, !row.isMissing(column) else { return }
        words[column]?.insert(row.cleaned(column).lowercased())
    }
}
