public import Detection
public import Ledger
import Postgres
public import Raft
public import Security

/// A stored payment with what was known of it at some entry.
public struct SettledPayment: Sendable, Equatable {
    let id: TransactionID
    let userKey: UInt64
    let body: [UInt8]
    let acceptedAtMicroseconds: Int64
    var ruling: Ruling
    let verdict: Verdict?
    let outcome: OutcomeReport?

    package init(
        id: TransactionID, userKey: UInt64, body: [UInt8], acceptedAtMicroseconds: Int64, ruling: Ruling,
        verdict: Verdict?, outcome: OutcomeReport?
    ) {
        self.id = id
        self.userKey = userKey
        self.body = body
        self.acceptedAtMicroseconds = acceptedAtMicroseconds
        self.ruling = ruling
        self.verdict = verdict
        self.outcome = outcome
    }
}

extension FillOrder {
    public func parts(of payments: [SettledPayment], _ sealer: Sealer) throws(LedgerError) -> [FillPart] {
        var bodies = BodyReader(sealer: sealer, readsTexts: true)
        var events = [SettledEvent]()
        for payment in payments {
            bodies.arrival = payment.acceptedAtMicroseconds
            let event = try bodies.event(payment.id, payment.userKey, payment.body, group: 0).with(payment.outcome)
            events.append(SettledEvent(event, payment.ruling, label: payment.verdict))
        }
        return parts(of: events)
    }
}

extension LedgerStore {
    /// The next step of a filling, which looks at `limit` payments.
    public func nextStep(
        of order: FillOrder, limit: Int, atLeast: LogIndex
    ) async throws -> (step: FillStep, payments: [SettledPayment]) {
        try await read(atLeast: atLeast, deadline: .now + .seconds(5)) { connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            var older = FilteredQuery(before: order.filling.reached)
            let last = try connection.query(
                """
                SELECT occurred_at, id FROM transactions \(older.condition) ORDER BY occurred_at DESC, id DESC
                OFFSET \(older.place(.int8(Int64(limit - 1)))) LIMIT 1
                """, older.parameters)
            let end = try last.mapRows { row throws(PostgresError) in
                Filling.Position(occurredAtMicroseconds: try last.timestamp(row, 0), id: try last.uuid(row, 1))
            }
            let step = FillStep(from: order.filling, through: end.first)
            return ((step, try connection.payments(of: step)), applied)
        }
    }
}

extension FilteredQuery {
    fileprivate init(before place: Filling.Position) {
        self.init()
        add("(occurred_at, id) <", .timestamp(place.occurredAtMicroseconds), .uuid(place.id))
    }
}

extension PostgresConnection {
    /// As they were when the step's counters began, newest first. What came later has been counted as it came.
    func payments(of step: FillStep) throws(PostgresError) -> [SettledPayment] {
        // Each revision of the registry is a row.
        let began = try query(
            "SELECT log_index FROM detection_changes ORDER BY log_index OFFSET $1 - 1 LIMIT 1",
            [.bits(step.from.revision)])
        guard began.rowCount == 1 else {
            throw PostgresError(.unexpectedResult, "the database lacks revision \(step.from.revision) of the registry")
        }
        var range = FilteredQuery(before: step.from.reached)
        if let end = step.through {
            range.add("(occurred_at, id) >=", .timestamp(end.occurredAtMicroseconds), .uuid(end.id))
            // PostgreSQL ends the scan of an index only at a plain comparison.
            range.add("occurred_at >=", .timestamp(end.occurredAtMicroseconds))
        }
        let start = range.place(.int8(try began.int8(0, 0)))
        let then = "\(start), 0"
        let rows = try query(
            """
            SELECT t.id, t.user_key, \(LaterFacts.body(before: then)), t.accepted_at, \(LedgerStore.ruling),
                \(LaterFacts.verdict(before: then)), o.outcome, o.code
            FROM (SELECT * FROM transactions \(range.condition) OFFSET 0) t \(LaterFacts.outcome(before: then))
            WHERE t.log_index < \(start) ORDER BY t.occurred_at DESC, t.log_index DESC, t.position DESC
            """, range.parameters)
        return try rows.settledPayments()
    }
}

extension PostgresResult {
    func settledPayments() throws(PostgresError) -> [SettledPayment] {
        try mapRows { row throws(PostgresError) in
            try SettledPayment(
                id: id(row, 0), userKey: bits(row, 1), body: bytea(row, 2), acceptedAtMicroseconds: timestamp(row, 3),
                ruling: ruling(row, 4), verdict: optional(row, 5, verdict), outcome: outcome(row, 6, of: id(row, 0)))
        }
    }
}
