import Detection
import Ledger
import Postgres
import Raft

extension ApplyBatch {
    func insertOutcomes(_ connection: PostgresConnection) throws(PostgresError) {
        try copy(.outcomes, connection) { entry, encoder in
            guard case .outcomes(_, let outcomes) = entry.command else { return }
            for (position, report) in outcomes.map(\.report).enumerated() {
                encoder.beginRow(fields: 5)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(Int32(position))
                encoder.appendUUID(report.id.rawValue)
                encoder.append(report.outcome.name)
                encoder.append(report.code)
            }
        }
    }
}
