import Ledger
import Postgres

/// The table `payment_references` has the references of each payment. Only the state finds a payment by its reference, and
/// keeps references unique: in an index by their keyed hashes, each payment would change another page.
extension ApplyBatch {
    typealias ReferenceRow = (key: IdempotencyKey, id: TransactionID, fingerprint: UInt64)

    func insertReferences(_ way: Way, _ connection: PostgresConnection) throws(PostgresError) {
        var rows: [ReferenceRow] = []
        for group in entries.lazy.flatMap(\.groups) {
            let records = group.records
            for place in records.indices {
                for key in records[place].references {
                    rows.append((key, records[place].id, records[place].fingerprint))
                }
            }
        }
        guard !rows.isEmpty else { return }
        guard way == .copy else { return try insert(missing: rows, connection) }
        var rest = rows.makeIterator()
        try connection.copyIn("COPY payment_references FROM STDIN (FORMAT binary)") { encoder in
            guard let row = rest.next() else { return false }
            encoder.beginRow(fields: 3)
            encoder.appendUUID(row.key.digest)
            encoder.appendUUID(row.id.rawValue)
            encoder.append(bits: row.fingerprint)
            return true
        }
    }

    /// Leaves out the rows that are there already, and those of payments that staging has left out. Before schema 7 a
    /// reference that another payment has also stays with that.
    private func insert(missing rows: [ReferenceRow], _ connection: PostgresConnection) throws(PostgresError) {
        try connection.query(
            """
            INSERT INTO payment_references SELECT DISTINCT ON (r.key) r.key, r.id, r.fingerprint
            FROM unnest($1::uuid[], $2::uuid[], $3::int8[]) WITH ORDINALITY AS r (key, id, fingerprint, place)
            WHERE EXISTS (SELECT FROM transactions t WHERE (t.id, t.fingerprint) = (r.id, r.fingerprint))
                AND NOT EXISTS (SELECT FROM payment_references p WHERE (p.transaction_id, p.key) = (r.id, r.key) OFFSET 0)
            ORDER BY r.key, r.place ON CONFLICT DO NOTHING
            """, Self.columns(of: rows))
    }

    /// The parameters of `unnest($1::uuid[], $2::uuid[], $3::int8[])`.
    static func columns(of rows: [ReferenceRow]) -> [PostgresParameter] {
        [
            .uuidArray(rows.map(\.key.digest)), .uuidArray(rows.map(\.id.rawValue)),
            .int8Array(rows.map { Int64(bitPattern: $0.fingerprint) }),
        ]
    }
}
