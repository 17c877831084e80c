import Basics
import Detection
import Ledger
import Postgres
import Raft

/// What a batch writes beside payments: links, labels, changes, alerts and their reviews, streams.
extension ApplyBatch {
    /// What the payments share with others, and what alerts are searched by.
    func insertLinks(
        _ way: Way, _ reader: inout LinkReader, _ connection: PostgresConnection
    ) throws(PostgresError) {
        // Payments that were left out, because their ids were there already, are not linked.
        var present: [TransactionID: LogIndex] = [:]
        if way == .staging {
            let ids = entries.flatMap(\.groups).flatMap(\.records).map(\.id.rawValue)
            let found = try connection.query(
                "SELECT id, log_index FROM transactions WHERE id = ANY($1)", [.uuidArray(ids)])
            for row in 0..<found.rowCount { present[try found.id(row, 0)] = try found.index(row, 1) }
        }
        var writer = try LinkWriter.continuing(connection)
        var alerts: [SearchableAlert] = []
        for entry in entries {
            var (position, alertPosition): (Int32, Int32) = (0, 0)
            for group in entry.groups {
                for record in group.records {
                    if way == .copy || present[record.id] == entry.index {
                        let (keys, event) = try reader.payment(record.id, record.body)
                        writer.add(
                            record.id, at: entry.index, position, keys, record.decision,
                            occurredAtMicroseconds: record.occurredAtMicroseconds)
                        if record.decision != .approve, entry.past == nil {
                            alerts.append(SearchableAlert(record, in: entry, alertPosition, keys, event))
                        }
                    }
                    position += 1
                    if record.decision != .approve { alertPosition += 1 }
                }
            }
        }
        try writer.write(connection)
        try connection.insert(alerts)
    }

    func insertLabels(_ connection: PostgresConnection) throws(PostgresError) {
        try copy(.labels, connection) { entry, encoder in
            for (position, label) in entry.labels.enumerated() {
                encoder.beginRow(fields: 7)
                encoder.appendUUID(label.id.rawValue)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(PastPosition.ofLabel(position, after: entry.past?.labels[position].after ?? 0))
                encoder.append(label.verdict.name)
                encoder.append(label.previous?.name)
                encoder.append(label.source)
                encoder.appendTimestamp(label.labelledAtMicroseconds)
            }
        }
    }

    /// - Parameter isFirst: the cluster is of version 0.1 and has no payments.
    func insertChanges(isFirst: Bool, _ connection: PostgresConnection) throws(PostgresError) {
        for entry in entries {
            let (time, author, change): (Int64, String, RegistryChange)
            switch entry.command {
            case .change(let at, let by, let made): (time, author, change) = (at, by, made)
            // An approved change has the row that it would have without four eyes, under the name of who asked for it.
            case .access(let at, _, .close(_, _, _, let made?)): (time, author, change) = (at, made.author, made.change)
            // The batch ends with it.
            case .upgrade(let at, let by, let version):
                (time, author, change) = (at, by, .upgrade(version, isNew: isFirst))
            default: continue
            }
            try connection.query(
                "INSERT INTO detection_changes (log_index, changed_at, author, change) VALUES ($1, $2, $3, $4)",
                [.bits(entry.index.rawValue), .timestamp(time), .text(author), .bytea(change.stored)])
        }
    }

    /// Deletes or reseals stored rows. Returns the number of deleted payments.
    func rewrite(
        _ change: LifecycleChange, _ links: inout LinkReader, _ connection: PostgresConnection,
        _ readers: LongReaders
    ) throws(PostgresError) -> Int {
        // The lock waits for a background step that copies payments. Each statement has an index to go by.
        try connection.execute(
            """
            SELECT FROM background_steps FOR UPDATE; SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off;
            SET LOCAL enable_mergejoin = off; SET LOCAL plan_cache_mode = force_custom_plan;
            SET LOCAL max_parallel_workers_per_gather = 0
            """)
        switch change {
        case .expire(let expiry):
            return try connection.expire(expiry, at: entries[0].time, readers)
        case .erase(_, let userKeys, _, let unread):
            return try connection.erase(userKeys, asInVersion: unread == nil ? .v0_2 : .v0_3, &links)
        case .reseal(let step): try connection.reseal(step, links.sealer)
        default: break
        }
        return 0
    }

    // MARK: Alerts

    /// Payments that were not approved.
    func insertAlerts(_ way: Way, _ connection: PostgresConnection) throws(PostgresError) {
        if way == .staging {
            try connection.execute("CREATE TEMPORARY TABLE alert_staging (LIKE alerts) ON COMMIT DROP")
        }
        try copy(.alerts, into: way == .staging ? "alert_staging" : nil, connection) { entry, encoder in
            guard entry.past == nil else { return }
            var position: Int32 = 0
            for record in entry.groups.lazy.flatMap(\.records) where record.decision != .approve {
                encoder.beginRow(fields: 11)
                encoder.appendUUID(record.id.rawValue)
                encoder.append(bits: entry.index.rawValue)
                encoder.append(position)
                encoder.append(bits: record.userKey)
                encoder.append(record.decision)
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
        let columns = LedgerTable.alerts.columnList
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

    // MARK: Streams

    /// How far streams have come, each partition once, and what could not be taken of them.
    func writeStreams(_ connection: PostgresConnection) throws(PostgresError) {
        var last: [StreamPartition: (position: StreamPosition?, index: LogIndex)] = [:]
        for entry in entries {
            for source in entry.groups.lazy.compactMap(\.source) {
                let position = StreamPosition(clusterID: source.clusterID, nextOffset: source.nextOffset)
                last[source.partition] = (position, entry.index)
            }
            if case .stream(_, _, let change) = entry.command {
                last[change.partition] = (change.position, entry.index)
            }
        }
        let forgotten = last.filter { $0.value.position == nil }.keys
        if !forgotten.isEmpty {
            try connection.query(
                """
                DELETE FROM stream_offsets s USING unnest($1::text[], $2::int4[]) AS f (topic, partition)
                WHERE s.topic = f.topic AND s.partition = f.partition
                """,
                [.textArray(forgotten.map(\.topic)), .int4Array(forgotten.map(\.number))])
        }
        let reached = last.compactMap { partition, place in place.position.map { (partition, $0, place.index) } }
        if !reached.isEmpty {
            try connection.query(
                """
                INSERT INTO stream_offsets (topic, partition, cluster_id, next_offset, log_index)
                SELECT * FROM unnest($1::text[], $2::int4[], $3::text[], $4::int8[], $5::int8[])
                ON CONFLICT (topic, partition) DO UPDATE SET cluster_id = excluded.cluster_id,
                    next_offset = excluded.next_offset, log_index = excluded.log_index
                """,
                [
                    .textArray(reached.map(\.0.topic)), .int4Array(reached.map(\.0.number)),
                    .textArray(reached.map(\.1.clusterID)), .int8Array(reached.map(\.1.nextOffset)),
                    .int8Array(reached.map { Int64(bitPattern: $0.2.rawValue) }),
                ])
        }
        if deadLetters > 0 { try insertDeadLetters(connection) }
    }

    private func insertDeadLetters(_ connection: PostgresConnection) throws(PostgresError) {
        try copy(.deadLetters, connection) { entry, encoder in
            var position: Int32 = 0
            for group in entry.groups {
                guard let source = group.source else { continue }
                for letter in group.deadLetters {
                    encoder.beginRow(fields: 10)
                    encoder.append(bits: entry.index.rawValue)
                    encoder.append(position)
                    encoder.append(source.partition.topic)
                    encoder.append(source.partition.number)
                    encoder.append(letter.offset)
                    encoder.appendTimestamp(entry.time)
                    encoder.append(letter.reason)
                    encoder.append(letter.detail)
                    encoder.appendUUID(letter.transactionID?.rawValue)
                    encoder.append(letter.content)
                    position += 1
                }
            }
        }
    }
}
