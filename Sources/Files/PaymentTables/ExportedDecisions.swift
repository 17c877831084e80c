import Detection
import Tables

/// Finds what became of the payments in an export that has no column `course`.
struct ExportedDecisions {
    private let decision: Int
    private let reasons: Int?

    /// Nil for other tables, whose decisions may never have been enforced.
    init?(_ columns: TableColumns) {
        guard columns.isExport, let decision = columns.keys.firstIndex(of: "decision"),
            !columns.ignored.contains(decision)
        else { return nil }
        self.decision = decision
        reasons = columns.keys.firstIndex(of: "reasons")
    }

    /// The notes among the reasons say whether the decision had an effect.
    func course(of row: TableRow) -> Course? {
        guard let decided = Decision(name: row.text(decision)) else { return nil }
        let strings = reasons.map { row[$0].split(separator: UInt8(ascii: "\"")) } ?? []
        let ruling = Ruling(decided) { note in strings.contains { $0.elementsEqual(note.rawValue.utf8) } }
        return Course(ruling, nil)
    }
}
