public import API
import Basics
import Detection
import Ledger
import Postgres
public import Raft

/// What a scan needs of a payment.
struct Glance: Sendable {
    /// So many are read at once. Between two stretches other reads get the connection.
    static let stretch = 1_000

    let place: TransactionCursor
    let transaction: Transaction
    let ruling: Ruling
    var decision: Decision { ruling.decision }
    let course: Course
    let verdict: Verdict?
    /// The one that was asked for.
    let hasReason: Bool
}

extension LedgerStore {
    /// Looks at the payments that pass the filter, newest first, until `limit` of them have passed the sieve or the time is
    /// over. It looks at one stretch at least, so the cursor always moves on.
    public func scan(
        _ filter: TransactionFilter, _ sieve: PaymentSieve, limit: Int, after cursor: TransactionCursor?,
        for time: Duration, atLeast: LogIndex = .zero, deadline: ContinuousClock.Instant = .now
    ) async throws -> (found: [StoredTransaction], next: TransactionCursor?, scanned: ScanProgress) {
        try check(limit, Self.pageLimits)
        let end = ContinuousClock.now + time
        let isIndexed = !filter.userKeys.isEmpty || filter.ids != nil || filter.search(links.blindIndex) != nil
        var (found, next, count) = ([StoredTransaction](), cursor, 0)
        repeat {
            let began = ContinuousClock.now
            var page: StoredTransactionPage?
            if isIndexed {
                page = try await transactions(
                    filter, limit: Glance.stretch, after: next, atLeast: atLeast, deadline: deadline)
            }
            let (ids, start, room) = (page?.transactions.map(\.id), next, limit - found.count)
            if ids?.isEmpty == true { return (found, nil, ScanProgress(count, next: nil)) }
            let sifted: Sifted = try await read(atLeast: atLeast, deadline: deadline) { [links] connection in
                let (glances, applied) = try connection.glances(
                    filter.only(ids), after: start, withLabels: sieve.label != nil, reason: sieve.rule, links)
                var (result, passed) = (Sifted(), [TransactionID]())
                for glance in glances where passed.count < room {
                    if sieve.passes(glance) { passed.append(glance.place.id) }
                    result.count += 1
                }
                if result.count < glances.count || glances.count == Glance.stretch {
                    result.next = glances[result.count - 1].place
                }
                if !passed.isEmpty {
                    result.found = try connection.transactions(filter.only(passed), limit: room, after: nil)
                        .transactions
                }
                return (result, applied)
            }
            found += sifted.found
            count += sifted.count
            next = sifted.next ?? page?.next
            if next != nil, found.count < limit { try await backgroundShare.giveWay(since: began) }
        } while next != nil && found.count < limit && ContinuousClock.now < end
        return (found, next, ScanProgress(count, next: next))
    }
}

private struct Sifted: Sendable {
    var found: [StoredTransaction] = []
    var count = 0
    var next: TransactionCursor?
}

extension ScanProgress {
    init(_ count: Int, next: TransactionCursor?) {
        self.init(transactions: count, reached: next.map { RFC3339.text($0.occurredAtMicroseconds) })
    }
}

extension PostgresConnection {
    /// The next stretch, newest first, and the last entry in the database. Only the filter's times, ids and decision count.
    func glances(
        _ filter: TransactionFilter, after cursor: TransactionCursor?, withLabels: Bool,
        reason: String?, _ reader: LinkReader
    ) throws(PostgresError) -> (glances: [Glance], applied: LogIndex) {
        var query = FilteredQuery()
        if let from = filter.fromMicroseconds { query.add("occurred_at >=", .timestamp(from)) }
        // Given both ends, the scan of the index might begin at the later one.
        if let cursor, cursor.occurredAtMicroseconds < (filter.toMicroseconds ?? Int64.max) {
            query.add("(occurred_at, id) <", .timestamp(cursor.occurredAtMicroseconds), .uuid(cursor.id.rawValue))
        } else if let to = filter.toMicroseconds {
            query.add("occurred_at <", .timestamp(to))
        }
        if let ids = filter.ids { query.conditions.append("id = ANY(\(query.place(.uuidArray(ids.map(\.rawValue)))))") }
        if let decision = filter.decision { query.conditions.append("decision = '\(decision.name)'") }
        var hasReason = "false"
        if let reason {
            let code = query.place(.text(reason))
            hasReason = "t.reasons @> (SELECT jsonb_build_array(jsonb_build_object('code', \(code)::text)))"
        }
        let (verdict, label) = withLabels ? ("n.verdict", LedgerStore.newestLabel) : ("NULL::verdict", "")
        try beginReading("transactions")
        // Statistics lack the newest payments, so the planner would sort all of them for each stretch.
        if filter.ids == nil { try execute("SET LOCAL enable_sort = off") }
        let result = try self.query(
            """
            SELECT l.applied_index, t.id, t.occurred_at, \(LaterFacts.body()), \(LedgerStore.ruling), \(verdict),
                \(hasReason), o.outcome, o.code
            FROM ledger l LEFT JOIN LATERAL (
                SELECT * FROM transactions \(query.condition) ORDER BY occurred_at DESC, id DESC LIMIT \(Glance.stretch)
            ) t ON true \(label) \(LaterFacts.outcome()) ORDER BY t.occurred_at DESC, t.id DESC
            """, query.parameters)
        try rollBack()
        var (reader, glances) = (reader, [Glance]())
        for row in 0..<result.rowCount where !result.isNull(row, 1) {
            let id = try result.id(row, 1)
            let transaction = try reader.transaction(id, result.bytea(row, 3))
            let ruling = try result.ruling(row, 4)
            let outcome = try result.outcome(row, 7, of: id)?.outcome ?? transaction.paymentOutcome
            glances.append(
                Glance(
                    place: TransactionCursor(occurredAtMicroseconds: try result.timestamp(row, 2), id: id),
                    transaction: transaction, ruling: ruling, course: Course(ruling, outcome),
                    verdict: try result.optional(row, 5, result.verdict), hasReason: try result.bool(row, 6)))
        }
        return (glances, try result.index(0, 0))
    }
}
