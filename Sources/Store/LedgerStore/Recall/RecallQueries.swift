import Detection
package import Ledger
import Postgres
import Raft
package import Security

extension LedgerStore {
    /// A step reads at most so many rows, and so a profile is made of at most the latest so many events of its customer.
    /// It keeps the details of 32 payments, and its means follow about the last 100.
    package static let maximumRecallRows = 2_000

    /// Reads the stretch at which `blank` begins: up to `limit` rows, or one customer who has more.
    ///
    /// - Parameter look: gives a new blank step and `Profiles.paymentCounts`, both of the same state.
    /// - Returns: nil if the recall has moved on meanwhile.
    package func recall(
        _ blank: RecallStep, limit: Int, sealer: Sealer,
        look: (_ users: [UInt64]) async throws -> (RecallStep?, [UInt64: Int64])
    ) async throws -> (step: RecallStep, rows: Int)? {
        let limit = min(limit, Self.maximumRecallRows)
        guard case .profiles(let first) = blank.from else {
            let step = try await read(for: blank) { connection throws(PostgresError) in
                try connection.readIndex(for: blank, limit: limit)
            }
            return (step, step.payments.count + step.keys.count)
        }
        let (range, users) = try await read(for: blank) { connection throws(PostgresError) in
            try connection.users(from: first, limit: limit)
        }
        guard case (var step?, let known) = try await look(users), step.from == blank.from else { return nil }
        let stretch = RecallStretch(userKeys: range, index: step.index)
        let payments = try await read(for: step) { connection throws(PostgresError) in
            try connection.payments(of: stretch)
        }
        step.add(try payments.customers(beyond: known, sealer), through: range.upperBound)
        return (step, payments.count)
    }

    private func read<Value: Sendable>(
        for step: RecallStep, _ body: @escaping @Sendable (PostgresConnection) throws(PostgresError) -> Value
    ) async throws -> Value {
        try await read(atLeast: step.index, deadline: .now + .seconds(5)) { connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            return (try body(connection), applied)
        }
    }
}

// MARK: - The index

extension PostgresConnection {
    fileprivate func readIndex(for blank: RecallStep, limit: Int) throws(PostgresError) -> RecallStep {
        var step = blank
        if case .payments(let id) = step.from { step.add(try payments(through: id, limit: limit + 1), limit: limit) }
        if case .keys(let key) = step.from { step.add(try keys(from: key, limit: limit + 1), limit: limit) }
        return step
    }

    private func payments(through last: TransactionID, limit: Int) throws(PostgresError) -> [RecalledPayment] {
        let rows = try query(
            """
            SELECT t.id, t.fingerprint, t.user_key, t.occurred_at, r.key
            FROM (SELECT * FROM transactions WHERE id <= $1 ORDER BY id DESC LIMIT $2) t
            LEFT JOIN LATERAL (SELECT key FROM payment_references WHERE transaction_id = t.id OFFSET 0) r ON true
            ORDER BY t.id DESC
            """, [.uuid(last.rawValue), .int8(Int64(limit))])
        var payments: [RecalledPayment] = []
        for row in 0..<rows.rowCount {
            let payment = try RecalledPayment(
                id: rows.id(row, 0), fingerprint: rows.bits(row, 1), userKey: rows.bits(row, 2),
                occurredAtMicroseconds: rows.timestamp(row, 3))
            if payment.id != payments.last?.id { payments.append(payment) }
            guard !rows.isNull(row, 4) else { continue }
            payments[payments.count - 1].references.append(IdempotencyKey(digest: try rows.uuid(row, 4)))
        }
        return payments
    }

    private func keys(from first: IdempotencyKey, limit: Int) throws(PostgresError) -> [RecalledKey] {
        let rows = try query(
            """
            SELECT key, first_id, count, fingerprint, accepted_at FROM idempotency_keys WHERE key >= $1
            ORDER BY key LIMIT $2
            """, [.uuid(first.digest), .int8(Int64(limit))])
        return try rows.mapRows { row throws(PostgresError) in
            let known = try KnownKey(
                first: rows.id(row, 1), count: Int(rows.int4(row, 2)), fingerprint: rows.bits(row, 3),
                acceptedAtMicroseconds: rows.timestamp(row, 4))
            return RecalledKey(IdempotencyKey(digest: try rows.uuid(row, 0)), known)
        }
    }
}

// MARK: - Customers

/// The `UserIndex` goes by the day first, so every search costs one descent for each day. A stretch is therefore a range
/// of customers' keys, which share those descents.
extension PostgresConnection {
    /// A range that has at most `limit` rows or only one customer, and its customers.
    fileprivate func users(from first: Int64, limit: Int) throws(PostgresError) -> (ClosedRange<Int64>, [UInt64]) {
        // Keys are hashes, so this width has three quarters of the limit on average.
        let stored = try query("SELECT transactions FROM ledger").int8(0, 0)
        var last = Int64(clamping: Int128(first) + (3 << 62) * Int128(limit) / Int128(max(stored, 1)))
        while first < last {
            let rows = try query(
                "SELECT user_key FROM (\(try selection(ofRangeUpTo: "$3"))) t ORDER BY user_key",
                [.int8(first), .int8(last), .int8(Int64(limit + 1))])
            guard rows.rowCount > limit else {
                let users = try rows.mapRows { row throws(PostgresError) in try rows.bits(row, 0) }
                return (first...last, Array(Set(users)))
            }
            last = max(try rows.int8(limit / 2, 0), first + 1) - 1
        }
        return (first...first, [UInt64(bitPattern: first)])
    }

    /// Selects rows of the customers from `$1` through `$2`.
    private func selection(ofRangeUpTo limit: String) throws(PostgresError) -> String {
        let rows = "SELECT * FROM transactions WHERE user_key BETWEEN $1 AND $2"
        guard try UserIndex.isBuilt(self) else { return "\(rows) LIMIT \(limit) OFFSET 0" }
        return """
            SELECT p.* FROM payment_days d, LATERAL (
                \(rows) AND \(UserIndex.day) = d.day AND id BETWEEN d.first_id AND d.last_id
                ORDER BY user_key LIMIT \(limit)
            ) p LIMIT \(limit) OFFSET 0
            """
    }

    /// Selects the latest rows of the customer `$1`, who is also `$2`, before the entry `$3`.
    private func selectionOfOneUser() throws(PostgresError) -> String {
        let condition = "user_key = $1 AND user_key = $2 AND log_index + 0 < $3"
        let limit = "LIMIT \(LedgerStore.maximumRecallRows)"
        return try UserIndex.isBuilt(self)
            ? UserIndex.payments(on: UserIndex.days(), where: [condition], limit)
            : "SELECT * FROM transactions WHERE \(condition) ORDER BY occurred_at DESC, id DESC \(limit)"
    }

    /// As they were at the stretch's entry, in the order of the log. Amendments add nothing that a profile reads.
    func payments(of stretch: RecallStretch) throws(PostgresError) -> [SettledPayment] {
        let users = stretch.userKeys
        let selected = try users.lowerBound == users.upperBound ? selectionOfOneUser() : selection(ofRangeUpTo: "ALL")
        let then = "$3, 0"
        let rows = try query(
            """
            SELECT t.id, t.user_key, t.body, t.accepted_at, \(LedgerStore.ruling), \(LaterFacts.verdict(before: then)),
                o.outcome, o.code
            FROM (\(selected)) t \(LaterFacts.outcome(before: then))
            WHERE t.log_index + 0 < $3 ORDER BY t.log_index, t.position
            """, [.int8(users.lowerBound), .int8(users.upperBound), .bits(stretch.index.next.rawValue)])
        return try rows.settledPayments()
    }
}
