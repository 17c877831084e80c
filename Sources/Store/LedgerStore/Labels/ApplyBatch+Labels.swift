import Basics
import Detection
import Ledger
import Postgres
import Raft

extension ApplyBatch {
    func insertLabels(schema: Int, _ connection: PostgresConnection) throws(PostgresError) {
        let mark = schema >= LedgerSchema.countersVersion ? ImportPosition.mark : 0
        try copy(.labels, connection) { entry, encoder in
            for (position, label) in entry.labels.enumerated() {
                encoder.beginRow(fields: 7)
                encoder.appendUUID(label.id.rawValue)
                encoder.append(bits: entry.index.rawValue)
                let imported = entry.imported.map { ImportPosition.ofLabel(position, after: $0.labels[position].after) }
                encoder.append(imported.map { $0 | mark } ?? Int32(position))
                encoder.append(label.verdict?.name)
                encoder.append(label.previous?.name)
                encoder.append(label.source)
                encoder.appendTimestamp(label.labelledAtMicroseconds)
            }
        }
    }
}
