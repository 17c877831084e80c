import Ledger
import Postgres
import Raft

extension ApplyBatch {
    /// How far streams have come, each partition once, and what could not be taken of them.
    func writeStreams(_ connection: PostgresConnection) throws(PostgresError) {
        var last: [StreamPartition: (position: StreamPosition?, index: LogIndex)] = [:]
        for entry in entries {
            for source in entry.groups.lazy.compactMap(\.source) {
                let position = StreamPosition(clusterID: source.clusterID, nextOffset: source.nextOffset)
                last[source.partition] = (position, entry.index)
            }
            if let change = entry.command?.change(as: StreamChange.self) {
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
            // A stored entry may have an id with a NUL, which PostgreSQL refuses.
            let clusterIDs = reached.map { String(decoding: $0.1.clusterID.utf8.filter { $0 != 0 }, as: UTF8.self) }
            try connection.query(
                """
                INSERT INTO stream_offsets (topic, partition, cluster_id, next_offset, log_index)
                SELECT * FROM unnest($1::text[], $2::int4[], $3::text[], $4::int8[], $5::int8[])
                ON CONFLICT (topic, partition) DO UPDATE SET cluster_id = excluded.cluster_id,
                    next_offset = excluded.next_offset, log_index = excluded.log_index
                """,
                [
                    .textArray(reached.map(\.0.topic)), .int4Array(reached.map(\.0.number)),
                    .textArray(clusterIDs), .int8Array(reached.map(\.1.nextOffset)),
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
