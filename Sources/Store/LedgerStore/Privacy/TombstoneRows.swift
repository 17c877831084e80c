import Detection
package import Ledger
import Postgres

/// The table `tombstones`, which has what the state's index keeps of erasures: see `LedgerState.wasErased`.
///
/// Without it, erased payments could be stored again by a node that has computed its state from its tables.
extension PostgresConnection {
    /// In the applier's transaction.
    func insertTombstones(ofUsers userKeys: [UInt64], at time: Int64) throws(PostgresError) {
        try query(
            """
            INSERT INTO tombstones SELECT DISTINCT key, $2::smallint, $3::timestamptz FROM unnest($1::uuid[]) key
            ON CONFLICT (key, kind) DO UPDATE SET erased_at = excluded.erased_at
            """,
            [.uuidArray(userKeys.map { RecordKey(tombstoneOf: $0).bits }), .kind(.tombstone), .timestamp(time)])
    }

    /// In the applier's transaction, before the payments and their references are deleted.
    func insertTombstones(ofPayments ids: [TransactionID], at time: Int64) throws(PostgresError) {
        try query(
            """
            INSERT INTO tombstones
            SELECT id, $2::smallint, $4::timestamptz FROM unnest($1::uuid[]) id
            UNION ALL SELECT key, $3::smallint, $4::timestamptz FROM payment_references WHERE transaction_id = ANY($1)
            ON CONFLICT DO NOTHING
            """, [.uuidArray(ids.map(\.rawValue)), .kind(.id), .kind(.key), .timestamp(time)])
    }
}

extension LedgerHistory {
    /// In rising order of their keys' bits.
    package func tombstones(from first: UInt128, limit: Int) throws -> [StoredTombstone] {
        let rows = try idleConnection.query(
            "SELECT key, kind::int4, erased_at FROM tombstones WHERE key >= $1 ORDER BY key, kind LIMIT $2",
            [.uuid(first), .int8(Int64(limit))])
        return try rows.mapRows { row throws(PostgresError) in
            guard let kind = RecordKey.Kind(rawValue: UInt8(clamping: try rows.int4(row, 1))), kind.isOfIndex else {
                throw PostgresError(.unexpectedResult, "the database holds a tombstone of an unknown kind")
            }
            let key = RecordKey(kind, bits: try rows.uuid(row, 0))
            return StoredTombstone(key, erasedAtMicroseconds: try rows.timestamp(row, 2))
        }
    }
}

extension PostgresParameter {
    fileprivate static func kind(_ kind: RecordKey.Kind) -> PostgresParameter { .int4(Int32(kind.rawValue)) }
}
