import Ledger
import Postgres

extension ApplyBatch {
    /// A reference that is there already stays with its payment, on every node alike: the copy fails, and staging follows.
    func insertReferences(_ way: Way, _ connection: PostgresConnection) throws(PostgresError) {
        var (keys, ids, fingerprints) = ([UInt128](), [UInt128](), [Int64]())
        for group in entries.lazy.flatMap(\.groups) {
            for place in group.records.indices {
                for reference in group.records[place].references {
                    keys.append(reference.digest)
                    ids.append(group.records[place].id.rawValue)
                    fingerprints.append(Int64(bitPattern: group.records[place].fingerprint))
                }
            }
        }
        guard !keys.isEmpty else { return }
        guard way == .staging else {
            // The index takes keys faster in their order.
            var rest = ArraySlice(keys.indices.sorted { keys[$0] < keys[$1] })
            try connection.copyIn("COPY payment_references FROM STDIN (FORMAT binary)") { encoder in
                guard let row = rest.popFirst() else { return false }
                encoder.beginRow(fields: 3)
                encoder.appendUUID(keys[row])
                encoder.appendUUID(ids[row])
                encoder.append(fingerprints[row])
                return true
            }
            return
        }
        // Staging may have left a payment out.
        try connection.query(
            """
            INSERT INTO payment_references SELECT r.key, r.id, r.fingerprint
            FROM unnest($1::uuid[], $2::uuid[], $3::int8[]) WITH ORDINALITY AS r (key, id, fingerprint, place)
            WHERE EXISTS (SELECT FROM transactions t WHERE (t.id, t.fingerprint) = (r.id, r.fingerprint))
            ORDER BY r.key, r.place ON CONFLICT DO NOTHING
            """, [.uuidArray(keys), .uuidArray(ids), .int8Array(fingerprints)])
    }
}
