import Basics
import Detection
import Ledger
import Postgres
import Raft

/// Keeps the table `daily_figures`, from which the monthly report is added up.
///
/// Amounts are encrypted, so PostgreSQL can't sum them, and opening millions takes minutes. The `BackgroundWorker`
/// therefore counts each payment once, into the day on which it occurred. The table is as the payments were at one entry
/// (`figures_progress`), and follows the log in two ways:
///
/// - New payments are added, mostly from the `FigureHandover`. A payment with a new label or outcome is taken out as it
///   was, and put in as it is.
/// - Whatever deletes rows notes their days in `stale_days`, and those days are counted again. So is every day at first.
///
/// Each call does one piece of that, in the caller's transaction.
struct DailyFigures {
    /// A stale day, as far as it has been counted.
    private struct Recount {
        let day: Int64
        /// The rows of `stale_days` that it settles: those of entries that are counted.
        let marks: [Int64]
        var reached: TransactionCursor?
        var sums = FigureSums()
    }

    /// About so many new rows are counted at once. Finding them reads the whole index by the log's order.
    private static let newsAtOnce = 5_000

    private let connection: PostgresConnection
    private var links: LinkReader
    private var counted: UInt64
    /// The work ends with this entry and this mark. What comes later has its turn next time.
    private var goal: (index: UInt64, mark: Int64)
    private var handed: FigureHandover.Stretch?
    private var recount: Recount?
    private var entriesAtOnce = UInt64.max
    /// By the text of their reasons' codes. Most payments have one of a few.
    private var knownCauses: [String: [String]] = [:]

    /// Nil if the schema has no daily figures yet, and while the database holds only a part of a snapshot.
    init?(_ connection: PostgresConnection, _ links: LinkReader, _ handover: FigureHandover) throws(PostgresError) {
        guard try LedgerSchema.foundVersion(connection) >= LedgerSchema.figuresVersion else { return nil }
        try connection.query(LedgerHistory.summarize)
        try connection.query(
            """
            WITH begun AS (
                INSERT INTO figures_progress (counted_through) SELECT applied_index FROM ledger WHERE applied_index > 0
                ON CONFLICT DO NOTHING RETURNING true
            ) INSERT INTO stale_days (day) SELECT day FROM payment_days, begun
            """)
        let row = try connection.query(
            """
            SELECT counted_through, applied_index, (SELECT coalesce(max(number), 0) FROM stale_days)
            FROM figures_progress, ledger
            """)
        guard row.rowCount > 0 else { return nil }
        self.connection = connection
        self.links = links
        counted = try row.bits(0, 0)
        goal = (try row.bits(0, 1), try row.int8(0, 2))
        // After the marks, so that no day is counted again before its deleted payments have been added.
        guard let stretch = handover.take(), stretch.after.rawValue >= counted,
            // PostgreSQL may have lost its last transactions.
            try connection.query("SELECT applied_index FROM ledger").index(0, 0) >= stretch.through
        else { return }
        handed = stretch
        goal.index = max(goal.index, stretch.through.rawValue)
    }

    /// True if all is done.
    ///
    /// - Parameter limit: the payments to read at once.
    mutating func countNext(_ limit: Int) throws(PostgresError) -> Bool {
        // This table first, as `emptyDerivedTables` locks them.
        try connection.execute("LOCK figures_progress IN ROW EXCLUSIVE MODE")
        if handed?.after.rawValue == counted, let stretch = handed.take() {
            try count(stretch, limit: limit)
            return false
        }
        if counted < goal.index {
            try countNews()
            return false
        }
        if recount == nil { recount = try nextStaleDay() }
        guard var day = recount.take() else { return true }
        if try count(&day, limit: limit) { try replace(day) } else { recount = day }
        return false
    }

    // MARK: New entries

    /// Revises the next few payments of the stretch, or writes its sums.
    private mutating func count(_ stretch: consuming FigureHandover.Stretch, limit: Int) throws(PostgresError) {
        guard !stretch.revised.isEmpty else { return try write(stretch.sums, reaching: stretch.through.rawValue) }
        let ids = Array(stretch.revised.prefix(limit))
        stretch.revised.subtract(ids)
        let revised = """
            SELECT t.* FROM unnest($1::uuid[]) AS r (id), \(LedgerStore.transaction(withID: "r.id"))
            WHERE t.log_index <= $2
            """
        let parameters: [PostgresParameter] = [.uuidArray(ids.map(\.rawValue)), .bits(stretch.through.rawValue)]
        try add(revised, parameters, asOf: "$2", to: &stretch.sums)
        try add(revised, parameters + [.bits(counted)], asOf: "$3::int8", sign: -1, to: &stretch.sums)
        handed = stretch
    }

    /// Reads the next entries' payments from their rows.
    private mutating func countNews() throws(PostgresError) {
        let last = try endOfNextStretch()
        let range: [PostgresParameter] = [.bits(counted), .bits(last)]
        func inRange(_ table: String, _ column: String) -> String {
            "SELECT \(column) FROM \(table) WHERE log_index > $1 AND log_index <= $2"
        }
        let revised = """
            SELECT t.* FROM (\(inRange("labels", "transaction_id")) UNION \(inRange("outcomes", "transaction_id"))) r,
                \(LedgerStore.transaction(withID: "r.transaction_id")) WHERE t.log_index <= $1
            """
        var sums = FigureSums()
        try add(inRange("transactions", "*"), range, asOf: "$2", to: &sums)
        try add(revised, range, asOf: "$2", to: &sums)
        try add(revised, range, asOf: "$1", sign: -1, to: &sums)
        try write(sums, reaching: last)
    }

    private mutating func endOfNextStretch() throws(PostgresError) -> UInt64 {
        let selections = ["transactions", "labels", "outcomes"].map {
            "SELECT FROM \($0) WHERE log_index > $1 AND log_index <= $2"
        }
        while true {
            let entries = min(entriesAtOnce, (handed?.after.rawValue ?? goal.index) - counted)
            let rows = try connection.query(
                "SELECT count(*) FROM (\(selections.joined(separator: " UNION ALL ")) LIMIT $3) r",
                [.bits(counted), .bits(counted + entries), .int8(Int64(Self.newsAtOnce))]
            ).int8(0, 0)
            if rows < Self.newsAtOnce || entries == 1 {
                entriesAtOnce = rows < Self.newsAtOnce / 4 ? 4 * min(entries, .max / 4) : entries
                return counted + entries
            }
            entriesAtOnce = max(1, entries / 4)
        }
    }

    // MARK: Stale days

    private func nextStaleDay() throws(PostgresError) -> Recount? {
        let rows = try connection.query(
            """
            SELECT day, number FROM stale_days
            WHERE number <= $1 AND day = (SELECT day FROM stale_days WHERE number <= $1 ORDER BY number LIMIT 1)
            """, [.int8(goal.mark)])
        guard rows.rowCount > 0 else { return nil }
        return try Recount(
            day: rows.timestamp(0, 0), marks: rows.mapRows { row throws(PostgresError) in try rows.int8(row, 1) })
    }

    /// True if it has come to the end of the day.
    private mutating func count(_ day: inout Recount, limit: Int) throws(PostgresError) -> Bool {
        var range = FilteredQuery()
        range.add("occurred_at >=", .timestamp(day.reached?.occurredAtMicroseconds ?? day.day))
        range.add("occurred_at <", .timestamp(day.day + FigureSums.dayMicroseconds))
        if let reached = day.reached {
            range.add("(occurred_at, id) >", .timestamp(reached.occurredAtMicroseconds), .uuid(reached.id.rawValue))
        }
        let entry = range.place(.bits(counted))
        range.conditions.append("log_index + 0 <= \(entry)")
        let selection = "SELECT * FROM transactions \(range.condition) ORDER BY occurred_at, id \(range.limit(limit))"
        // Statistics lack the newest payments, so the planner would sort the whole day for each piece.
        try connection.execute("SET LOCAL enable_sort = off")
        let read = try add(selection, range.parameters, asOf: entry, to: &day.sums)
        day.reached = read.last
        return read.count < limit
    }

    private mutating func replace(_ day: Recount) throws(PostgresError) {
        try connection.query("DELETE FROM daily_figures WHERE day = $1", [.timestamp(day.day)])
        try connection.query("DELETE FROM stale_days WHERE number = ANY($1)", [.int8Array(day.marks)])
        try write(day.sums, reaching: counted)
    }

    // MARK: Rows

    /// Adds the selected payments as they were at an entry. Returns their number, and the last by time and id.
    @discardableResult
    private mutating func add(
        _ selection: String, _ parameters: [PostgresParameter], asOf entry: String, sign: Int64 = 1,
        to sums: inout FigureSums
    ) throws(PostgresError) -> (count: Int, last: TransactionCursor?) {
        let then = "\(entry) + 1, 0"
        let rows = try connection.query(
            """
            SELECT t.id, t.occurred_at, t.body, \(LedgerStore.ruling), jsonb_path_query_array(t.reasons, '$[*].code')::text,
                n.verdict, n.source, o.outcome, o.code
            FROM (\(selection)) t \(LaterFacts.label(before: then)) \(LaterFacts.outcome(before: then))
            """, parameters)
        var last: (time: Int64, id: TransactionID)?
        for row in 0..<rows.rowCount {
            let place = try (time: rows.timestamp(row, 1), id: rows.id(row, 0))
            if last.map({ $0 < place }) ?? true { last = place }
            let event = try links.event(place.id, rows.bytea(row, 2))

            let causes = causes(in: try rows.text(row, 4))
            let measures = try Measures(
                rows.ruling(row, 3),
                rows.outcome(row, 7, of: place.id)?.outcome ?? event.outcome, rows.optional(row, 5, rows.verdict),
                source: rows.optional(row, 6, rows.text))
            sums.add(event, at: place.time, measures, causes: causes, sign: sign)
        }
        return (rows.rowCount, last.map { TransactionCursor(occurredAtMicroseconds: $0.time, id: $0.id) })
    }

    /// - Parameter array: the codes in JSON. They have no character that it would escape.
    private mutating func causes(in array: String) -> [String] {
        if let known = knownCauses[array] { return known }
        if knownCauses.count >= 10_000 { knownCauses.removeAll() }
        let codes = array.split { "[]\", ".contains($0) }.map(String.init)
        let causes = FigureCause.all(among: codes)
        knownCauses[array] = causes
        return causes
    }

    private mutating func write(_ sums: FigureSums, reaching index: UInt64) throws(PostgresError) {
        let moved = try connection.query(
            "UPDATE figures_progress SET counted_through = $2 WHERE counted_through = $1",
            [.bits(counted), .bits(index)])
        guard moved.affectedRows == 1 else {
            throw PostgresError(.unexpectedResult, "the content was replaced meanwhile")
        }
        try StoredFigures(connection: connection, blindIndex: links.blindIndex).add(sums)
        counted = index
    }
}

extension PostgresConnection {
    /// For the applier's transaction that deletes payments or labels.
    ///
    /// - Parameter days: selects them.
    func markDaysAsStale(_ days: String, _ parameters: [PostgresParameter]) throws(PostgresError) {
        guard try LedgerSchema.foundVersion(self) >= LedgerSchema.figuresVersion else { return }
        try query("INSERT INTO stale_days (day) \(days)", parameters)
    }

    /// The same for the days of these payments, which must still be stored.
    func markDaysAsStale(of ids: [TransactionID]) throws(PostgresError) {
        try markDaysAsStale(
            "SELECT DISTINCT \(UserIndex.day) FROM transactions WHERE id = ANY($1)", [.uuidArray(ids.map(\.rawValue))])
    }
}
