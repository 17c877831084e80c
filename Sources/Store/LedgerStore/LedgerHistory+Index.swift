package import Ledger
import Postgres

/// The rows of which the state's index is made, page by page.
extension LedgerHistory {
    /// The rows in the table. It differs from `transactions` if somebody else has deleted or added some.
    package func countPayments() throws -> Int {
        Int(try idleConnection.query("SELECT count(*) FROM transactions").int8(0, 0))
    }

    /// With their references, by rising id.
    package func indexedPayments(from first: TransactionID, limit: Int) throws -> [StoredPaymentRow] {
        let rows = try idleConnection.query(
            """
            SELECT t.id, t.fingerprint, t.user_key, t.occurred_at, r.key
            FROM (SELECT * FROM transactions WHERE id >= $1 ORDER BY id LIMIT $2) t
            LEFT JOIN LATERAL (SELECT key FROM payment_references WHERE transaction_id = t.id OFFSET 0) r ON true
            ORDER BY t.id
            """, [.uuid(first.rawValue), .int8(Int64(limit))])
        var payments: [StoredPaymentRow] = []
        for row in 0..<rows.rowCount {
            let payment = try StoredPaymentRow(
                id: rows.id(row, 0), fingerprint: rows.bits(row, 1), userKey: rows.bits(row, 2),
                occurredAtMicroseconds: rows.timestamp(row, 3))
            if payment.id != payments.last?.id { payments.append(payment) }
            guard !rows.isNull(row, 4) else { continue }
            payments[payments.count - 1].references.append(IdempotencyKey(digest: try rows.uuid(row, 4)))
        }
        return payments
    }

    /// The Idempotency-Keys, in rising order.
    package func indexedKeys(from first: IdempotencyKey, limit: Int) throws -> [StoredKeyRow] {
        let rows = try idleConnection.query(
            """
            SELECT key, first_id, count, fingerprint, accepted_at FROM idempotency_keys WHERE key >= $1
            ORDER BY key LIMIT $2
            """, [.uuid(first.digest), .int8(Int64(limit))])
        return try rows.mapRows { row throws(PostgresError) in
            let known = try KnownKey(
                first: rows.id(row, 1), count: Int(rows.int4(row, 2)), fingerprint: rows.bits(row, 3),
                acceptedAtMicroseconds: rows.timestamp(row, 4))
            return StoredKeyRow(IdempotencyKey(digest: try rows.uuid(row, 0)), known)
        }
    }
}
