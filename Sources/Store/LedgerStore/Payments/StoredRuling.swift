import Detection
import Postgres

extension LedgerStore {
    /// The `Ruling` of the transaction `t`, for `PostgresResult.ruling`: its raw value, so the reasons need not travel.
    static let ruling: String = {
        let decisions = Decision.allCases.map { "WHEN '\($0.name)' THEN \($0.rawValue)" }
        let notes = Ruling.Note.allCases.map { "\(hasNote($0))::int4 * \(Ruling.approve.with($0).rawValue)" }
        return "(CASE t.decision::text \(decisions.joined(separator: " ")) END + \(notes.joined(separator: " + ")))"
    }()

    /// Whether the transaction `t` has this note.
    static func hasNote(_ note: Ruling.Note) -> String { #"(t.reasons @> '[{"code":"\#(note.rawValue)"}]')"# }
}

extension PostgresResult {
    func ruling(_ row: Int, _ column: Int) throws(PostgresError) -> Ruling {
        let number = try int4(row, column)
        guard let ruling = UInt16(exactly: number).flatMap(Ruling.init(rawValue:)) else {
            throw PostgresError(.unexpectedResult, "the database gives the unknown ruling \(number)")
        }
        return ruling
    }
}
