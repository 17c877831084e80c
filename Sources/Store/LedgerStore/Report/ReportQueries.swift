import Basics
package import Detection
import Ledger
import Postgres
package import Raft
import Security

/// The payments of one month that have the same currency, cause and measures.
package struct MonthlySum: Sendable, Equatable {
    /// Its first moment, in microseconds since 1970 UTC.
    package let month: Int64
    package let currency: String
    /// See `FigureCause`.
    package let cause: String
    package let measures: Measures
    package fileprivate(set) var payments: Int
    package fileprivate(set) var minorUnits: Int128
}

/// The `DailyFigures` have not caught up in time.
package struct FiguresNotReady: Error, Equatable {
    /// The days that wait to be counted.
    package let staleDays: Int
}

extension LedgerStore {
    /// Waits until this node's figures have this entry, with all deletions up to it. Throws `FiguresNotReady`.
    ///
    /// - Parameter times: the payments' own, from midnight to midnight UTC.
    package func monthlySums(
        of kind: EventKind, in times: Range<Int64>, atLeast: LogIndex, deadline: ContinuousClock.Instant
    ) async throws -> [MonthlySum] {
        let first = try await read(atLeast: atLeast, deadline: deadline) { try $0.figuresProgress(upToMark: .max) }
        var progress = first
        // The first count marks all days, which the progress before it did not show.
        var lastMark = first.countedThrough == nil ? nil : first.lastMark
        while progress.countedThrough ?? .zero < atLeast || progress.countedThrough == nil || progress.staleDays > 0 {
            guard ContinuousClock.now < deadline else { throw FiguresNotReady(staleDays: progress.staleDays) }
            background.countNow()
            try await Task.sleep(for: .milliseconds(20))
            progress = try await read { [lastMark] in try $0.figuresProgress(upToMark: lastMark ?? .max) }
            lastMark = progress.countedThrough == nil ? nil : lastMark ?? progress.lastMark
        }
        return try await read { [links] in (try $0.monthlySums(of: kind, in: times, links.blindIndex), .zero) }
    }
}

private struct FiguresProgress: Sendable {
    /// Nil before the first count.
    let countedThrough: LogIndex?
    let staleDays: Int
    let lastMark: Int64
}

extension PostgresConnection {
    fileprivate func figuresProgress(upToMark mark: Int64) throws(PostgresError) -> (FiguresProgress, applied: LogIndex)
    {
        let row = try query(
            """
            SELECT (SELECT applied_index FROM ledger), (SELECT counted_through FROM figures_progress),
                count(DISTINCT day), coalesce(max(number), 0)
            FROM stale_days WHERE number <= $1
            """, [.int8(mark)])
        let progress = try FiguresProgress(
            countedThrough: row.optional(0, 1, row.index), staleDays: Int(row.int8(0, 2)), lastMark: row.int8(0, 3))
        return (progress, try row.index(0, 0))
    }

    fileprivate func monthlySums(of kind: EventKind, in times: Range<Int64>, _ blindIndex: BlindIndex) throws
        -> [MonthlySum]
    {
        try begin(.readOnlySnapshot)
        // It reads most of a small table, and compiling it would take longer than the sums.
        try execute("SET LOCAL enable_seqscan = on; SET LOCAL jit = off")
        let isWhole = try query("SELECT FROM figures_progress").rowCount > 0
        let rows = try query(
            """
            SELECT date_trunc('month', day AT TIME ZONE 'UTC') AT TIME ZONE 'UTC', currency, cause, measures,
                payments, \(StoredFigures.amountColumns)
            FROM daily_figures WHERE kind = $1 AND day >= $2 AND day < $3 AND payments <> 0
            """, [.text(kind.name), .timestamp(times.lowerBound), .timestamp(times.upperBound)])
        try rollBack()
        guard isWhole else { throw FiguresNotReady(staleDays: 0) }
        struct Key: Hashable {
            let month: Int64
            let currency: String
            let cause: String
            let measures: Measures
        }
        let figures = StoredFigures(connection: self, blindIndex: blindIndex)
        var sums: [Key: MonthlySum] = [:]
        for row in 0..<rows.rowCount {
            let key = try Key(
                month: rows.timestamp(row, 0), currency: rows.text(row, 1), cause: rows.text(row, 2),
                measures: Measures(rawValue: rows.int4(row, 3)))
            var sum =
                sums[key]
                ?? MonthlySum(
                    month: key.month, currency: key.currency, cause: key.cause, measures: key.measures, payments: 0,
                    minorUnits: 0)
            sum.payments += Int(try rows.int8(row, 4))
            sum.minorUnits += try figures.minorUnits(rows, row, 5)
            sums[key] = sum
        }
        return Array(sums.values)
    }
}
