import Detection
import Ledger
import Postgres
import Raft

extension ApplyBatch {
    func insertOutcomes(_ connection: PostgresConnection) throws(PostgresError) {
        try copy(.outcomes, connection) { entry, encoder in
            for (position, outcome) in entry.outcomes {
                let report = outcome.report
                encoder.beginRow(fields: 5)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(position)
                encoder.appendUUID(report.id.rawValue)
                encoder.append(report.outcome.name)
                encoder.append(report.code)
            }
        }
        guard entries.contains(where: { $0.outcomes.contains { $0.outcome.amendment != nil } }) else { return }
        try insertAmendments(connection)
        try insertLateReferences(connection)
    }

    private func insertAmendments(_ connection: PostgresConnection) throws(PostgresError) {
        try copy(.amendments, connection) { entry, encoder in
            for (position, outcome) in entry.outcomes {
                guard let amendment = outcome.amendment else { continue }
                encoder.beginRow(fields: 4)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(position)
                encoder.appendUUID(outcome.report.id.rawValue)
                encoder.append(amendment.body)
            }
        }
    }

    /// The references that outcomes bring.
    var lateReferences: [ReferenceRow] {
        entries.flatMap(\.outcomes).compactMap { _, outcome in
            guard let amendment = outcome.amendment, let key = amendment.reference else { return nil }
            return (key, outcome.report.id, amendment.fingerprint)
        }
    }

    private func insertLateReferences(_ connection: PostgresConnection) throws(PostgresError) {
        let rows = lateReferences
        guard !rows.isEmpty else { return }
        try connection.query(
            "INSERT INTO payment_references SELECT * FROM unnest($1::uuid[], $2::uuid[], $3::int8[]) ON CONFLICT DO NOTHING",
            Self.columns(of: rows))
    }
}
