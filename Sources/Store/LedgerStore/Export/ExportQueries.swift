public import Detection
import Ledger
import Postgres
public import Raft

/// Selects the payments of an export. All conditions must hold.
public struct ExportQuery: Sendable, Equatable {
    public enum Label: String, Sendable {
        case fraud, legitimate, unlabelled
    }

    /// Limits the time of occurrence, from (inclusive) to (exclusive); nil for no limit.
    public var fromMicroseconds, toMicroseconds: Int64?
    public var decision: Decision?
    public var label: Label?
    public var userID, merchant, merchantID: String?
    /// The number of payments to look at, not that of the matches: a page takes bounded time with any filter.
    public var limit = 5_000
    /// A page also ends with the payment at which the bodies reach this size. As text they may be six times as large.
    public var bodyBytes = 8 << 20
    /// The last payment that the previous page looked at.
    public var after: TransactionCursor?

    public init() {}
}

extension LedgerStore {
    /// The next transactions within the export's times by `occurred_at`, then id, whether they match or not. Each page is
    /// one short statement, so an export holds no lock and no snapshot between its pages.
    public func oldestTransactions(
        _ export: ExportQuery, atLeast: LogIndex, deadline: ContinuousClock.Instant
    ) async throws -> StoredTransactionPage {
        try await read(atLeast: atLeast, deadline: deadline) { connection in
            let (from, limit) = (export.fromMicroseconds, export.limit)
            var query = FilteredQuery()
            // With two lower bounds the scan of the index might begin at the earlier one.
            if let cursor = export.after, cursor.occurredAtMicroseconds >= from ?? .min {
                query.add("(occurred_at, id) >", .timestamp(cursor.occurredAtMicroseconds), .uuid(cursor.id.rawValue))
            } else if let from {
                query.add("occurred_at >=", .timestamp(from))
            }
            if let to = export.toMicroseconds { query.add("occurred_at <", .timestamp(to)) }
            let end = query.limit(limit)
            let result = try connection.query(
                """
                SELECT (SELECT applied_index FROM ledger), \(Self.transactionColumns) FROM (
                    SELECT *, sum(bytes) OVER (ORDER BY occurred_at, id ROWS UNBOUNDED PRECEDING) AS total FROM (
                        SELECT *, octet_length(\(LaterFacts.body())) AS bytes
                        FROM transactions t \(query.condition) ORDER BY occurred_at, id \(end)
                    ) oldest
                ) t \(Self.attachments) WHERE t.total - t.bytes < \(export.bodyBytes)
                ORDER BY t.occurred_at, t.id
                """, query.parameters)
            let transactions = try result.mapRows { row throws(PostgresError) in try StoredTransaction(result, row) }
            let applied = try (result.rowCount > 0 ? result : connection.query("SELECT applied_index FROM ledger"))
                .index(0, 0)
            let bytes: Int = transactions.reduce(0) { $0 + $1.body.count }
            let isFull = transactions.count == limit || bytes >= export.bodyBytes
            let next = (isFull ? transactions.last : nil).map {
                TransactionCursor(occurredAtMicroseconds: $0.occurredAtMicroseconds, id: $0.id)
            }
            return (StoredTransactionPage(transactions: transactions, next: next, applied: applied), applied)
        }
    }
}
