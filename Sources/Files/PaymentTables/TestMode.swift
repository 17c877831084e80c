import Tables

/// The column that marks the rows of a provider's or a shop's test mode. No money has moved for those.
struct TestMode {
    static let yes: Set<String> = ["true", "t", "yes", "1"]
    static let no: Set<String> = ["false", "f", "no", "0"]
    /// By the column's key.
    private static let marks: [String: Set<String>] = [
        "livemode": no, "islive": no, "islivemode": no, "testtransaction": yes, "testpayment": yes, "testorder": yes,
        "istesttransaction": yes, "istestpayment": yes, "istestorder": yes, "istest": yes, "testmode": yes,
        "istestmode": yes, "sandbox": yes, "issandbox": yes,
        "mode": ["test", "sandbox"], "environment": ["test", "sandbox"],
    ]

    let column: Int
    private let words: Set<String>

    /// Nil if there is no such column, or the mapping names it.
    init?(_ columns: TableColumns, _ mapping: ColumnMapping) {
        var marks = Self.marks
        // In a shop's own table that may be an experiment.
        if columns.provider != nil { marks["test"] = Self.yes }
        let names = mapping.ignored + mapping.fields.values.joined() + mapping.columns.values.joined()
        let named = Set(names.flatMap(columns.places))
        guard let column = columns.keys.indices.first(where: { marks[columns.keys[$0]] != nil && !named.contains($0) })
        else { return nil }
        self.column = column
        words = marks[columns.keys[column]] ?? []
    }

    func marks(_ row: TableRow) -> Bool { words.contains(row.cleaned(column).lowercased()) }
}
