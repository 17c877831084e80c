public import Ledger
import Postgres
public import Raft

/// A record of a stream that could not be taken, as the database holds it.
public struct StoredDeadLetter: Sendable, Equatable {
    /// Among all dead letters.
    public let position: EntryPosition
    public let partition: StreamPartition
    /// The time of the entry, microseconds since 1970 UTC.
    public let createdAtMicroseconds: Int64
    public let letter: DeadLetter
}

/// Dead letters in the order of the log.
public struct StoredDeadLetters: Sendable, Equatable {
    public let letters: [StoredDeadLetter]
    /// There are more behind the last one.
    public let hasMore: Bool
    /// The last entry in the database when it answered.
    public let applied: LogIndex
}

/// How far a stream has come, as the database holds it.
public struct StoredStreamOffset: Sendable, Equatable {
    public let partition: StreamPartition
    public let position: StreamPosition
    /// The entry that moved it there.
    public let logIndex: LogIndex

    public init(partition: StreamPartition, position: StreamPosition, logIndex: LogIndex) {
        self.partition = partition
        self.position = position
        self.logIndex = logIndex
    }
}

/// Each query is one statement, as those of transactions are.
extension LedgerStore {
    /// One may hold 64 KiB.
    public static let deadLetterPageLimits = 1...100

    /// The dead letters behind `position`, in the order of the log; `atLeast` as for one transaction.
    ///
    /// Throws `invalidLimit` unless `limit` is in `deadLetterPageLimits`.
    public func deadLetters(
        after position: EntryPosition = .start, limit: Int, atLeast: LogIndex = .zero,
        deadline: ContinuousClock.Instant = .now
    ) async throws -> StoredDeadLetters {
        try check(limit, Self.deadLetterPageLimits)
        return try await read(atLeast: atLeast, deadline: deadline) { connection in
            let page = try connection.deadLetters(after: position, limit: limit)
            return (page, page.applied)
        }
    }

    /// How far each stream has come, in order of topic and partition.
    public func streamOffsets(
        atLeast: LogIndex = .zero, deadline: ContinuousClock.Instant = .now
    ) async throws -> [StoredStreamOffset] {
        try await read(atLeast: atLeast, deadline: deadline) { connection in
            let result = try connection.query(
                """
                SELECT l.applied_index, s.topic, s.partition, s.cluster_id, s.next_offset, s.log_index
                FROM ledger l LEFT JOIN stream_offsets s ON true ORDER BY s.topic, s.partition
                """)
            var offsets: [StoredStreamOffset] = []
            for row in 0..<result.rowCount where !result.isNull(row, 1) {
                offsets.append(
                    StoredStreamOffset(
                        partition: StreamPartition(topic: try result.text(row, 1), number: try result.int4(row, 2)),
                        position: StreamPosition(
                            clusterID: try result.text(row, 3), nextOffset: try result.int8(row, 4)),
                        logIndex: try result.index(row, 5)))
            }
            return (offsets, try result.index(0, 0))
        }
    }
}

extension PostgresConnection {
    func deleteDeadLetters(at positions: [EntryPosition]) throws(PostgresError) {
        guard !positions.isEmpty else { return }
        try query(
            """
            DELETE FROM dead_letters d USING unnest($1::int8[], $2::int4[]) AS r (log_index, position)
            WHERE (d.log_index, d.position) = (r.log_index, r.position)
            """,
            [
                .int8Array(positions.map { Int64(bitPattern: $0.index.rawValue) }),
                .int4Array(positions.map { Int32(clamping: $0.ordinal) }),
            ])
    }

    func deadLetters(after position: EntryPosition, limit: Int) throws(PostgresError) -> StoredDeadLetters {
        // One more than wanted shows whether there are more.
        let result = try query(
            """
            SELECT l.applied_index, \(StoredDeadLetter.columns)
            FROM ledger l LEFT JOIN LATERAL (
                SELECT * FROM dead_letters WHERE (log_index, position) > ($1, $2)
                ORDER BY log_index, position LIMIT $3
            ) d ON true ORDER BY d.log_index, d.position
            """,
            [.bits(position.index.rawValue), .int4(Int32(clamping: position.ordinal)), .int8(Int64(limit + 1))])
        var letters: [StoredDeadLetter] = []
        for row in 0..<min(result.rowCount, limit) where !result.isNull(row, 1) {
            letters.append(try StoredDeadLetter(result, row))
        }
        return StoredDeadLetters(letters: letters, hasMore: result.rowCount > limit, applied: try result.index(0, 0))
    }
}

extension StoredDeadLetter {
    /// The columns of the letter `d`.
    static let columns = """
        d.log_index, d.position, d.topic, d.partition, d.stream_offset, d.created_at, d.reason, d.detail, d.transaction_id,
        d.content
        """

    /// Reads `columns`, from the second column of the result on.
    init(_ result: PostgresResult, _ row: Int) throws(PostgresError) {
        position = EntryPosition(index: try result.index(row, 1), ordinal: UInt32(try result.int4(row, 2)))
        partition = StreamPartition(topic: try result.text(row, 3), number: try result.int4(row, 4))
        createdAtMicroseconds = try result.timestamp(row, 6)
        letter = DeadLetter(
            offset: try result.int8(row, 5), reason: try result.text(row, 7), detail: try result.text(row, 8),
            transactionID: try result.optional(row, 9, result.id), content: try result.bytea(row, 10))
    }
}
