import Detection
import Postgres

extension LedgerStore {
    /// The `Ruling` of the transaction `t`, for `PostgresResult.ruling`: its raw value. A row from before
    /// version 0.6 may have only its decision, and the notes among its reasons.
    static let ruling: String = {
        let decisions = Decision.allCases.map { "WHEN '\($0.name)' THEN \($0.rawValue)" }
        let notes = Ruling.Note.allCases.map { "\(hasNote($0))::int4 * \(Ruling.approve.with($0).rawValue)" }
        let earlier =
            "CASE t.decision::text \(decisions.joined(separator: " ")) END + \(notes.joined(separator: " + "))"
        return "coalesce(t.ruling, \(earlier))"
    }()

    /// The `StoredReasons` of the transaction `t`.
    static let reasons = "coalesce(t.sealed_reasons, convert_to(t.reasons::text, 'UTF8'))"

    private static func hasNote(_ note: Ruling.Note) -> String { #"(t.reasons @> '[{"code":"\#(note.rawValue)"}]')"# }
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
