import Detection
import Ledger
import Postgres
import Raft

extension ApplyBatch {
    /// Payments for review, and blocked ones.
    func insertAlerts(_ way: Way, _ connection: PostgresConnection) throws(PostgresError) {
        if way == .staging {
            try connection.execute("CREATE TEMPORARY TABLE alert_staging (LIKE alerts) ON COMMIT DROP")
        }
        try copy(.alerts, into: way == .staging ? "alert_staging" : nil, connection) { entry, encoder in
            guard entry.imported == nil else { return }
            var position: Int32 = 0
            for record in entry.groups.flatMap(\.alerts) {
                encoder.beginRow(fields: 11)
                encoder.appendUUID(record.id.rawValue)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(position)
                encoder.append(bits: record.userKey)
                encoder.append(record.ruling.alertDecision)
                encoder.append(record.score)
                encoder.appendTimestamp(entry.time)
                encoder.append(AlertState.open.name)
                encoder.appendNull()
                encoder.append(Int32(0))
                encoder.appendNull()
                position += 1
            }
        }
        guard way == .staging else { return }
        // A payment that was left out, because its id was there already, is no alert.
        let columns = LedgerTable.alerts.firstColumns
        try connection.execute(
            """
            INSERT INTO alerts (\(columns)) SELECT \(columns) FROM alert_staging s WHERE EXISTS (
                SELECT 1 FROM transactions t WHERE t.id = s.id AND t.log_index = s.log_index)
            ORDER BY log_index, position ON CONFLICT (id) DO NOTHING
            """)
    }

    func writeReviews(andSearch hasSearch: Bool, _ connection: PostgresConnection) throws(PostgresError) {
        var last: [TransactionID: AlertStanding] = [:]
        try copy(.alertReviews, connection) { entry, encoder in
            guard case .reviews(let time, let reviews) = entry.command else { return }
            for (position, review) in reviews.enumerated() {
                let standing = review.standing
                last[review.id] = standing
                encoder.beginRow(fields: 11)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(Int32(position))
                encoder.appendUUID(review.id.rawValue)
                encoder.append(Int32(bitPattern: standing.revision))
                encoder.appendTimestamp(time)
                encoder.append(review.author)
                encoder.append(review.action.name)
                encoder.append(standing.state.name)
                encoder.append(standing.assignee)
                encoder.appendUUID(standing.lastReview ?? 0)
                encoder.append(review.note)
            }
        }
        let rows = Array(last)
        // An empty text means nobody: arrays hold no nulls, and nobody has an empty name.
        let update = """
            UPDATE alerts a SET state = r.state::alert_state, assignee = nullif(r.assignee, ''), revision = r.revision,
                last_review = r.number
            FROM unnest($1::uuid[], $2::text[], $3::text[], $4::int4[], $5::uuid[])
                AS r (id, state, assignee, revision, number)
            WHERE a.id = r.id
            """
        try connection.query(
            hasSearch
                ? "WITH reviewed AS (\(update) RETURNING a.*) \(SearchableAlert.update(from: "reviewed"))" : update,
            [
                .uuidArray(rows.map(\.key.rawValue)), .textArray(rows.map(\.value.state.name)),
                .textArray(rows.map { $0.value.assignee ?? "" }),
                .int4Array(rows.map { Int32(bitPattern: $0.value.revision) }),
                .uuidArray(rows.map { $0.value.lastReview ?? 0 }),
            ])
    }
}

extension LedgerGroup {
    /// A filter of the records would copy each of them.
    fileprivate var alerts: [LedgerRecord] { records.indices.filter { records[$0].ruling.isAlert }.map { records[$0] } }
}
