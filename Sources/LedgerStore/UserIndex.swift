import Postgres

/// The index that finds a user's payments: first by their day, then by the user.
///
/// In an index by user alone each payment changes another page, anywhere in the index. Once that outgrows memory, each
/// payment costs a read and a write of the disk. Here new payments change only the pages of their day. In return a
/// search looks into one day after the other, until it has enough.
package enum UserIndex {
    package static let name = "transactions_user_day"
    static let step = BackgroundStep.index(
        name: name, on: "transactions (\(day(of: "occurred_at")), user_key, occurred_at)",
        replacing: "transactions_user_key")

    private static func day(of time: String) -> String { "date_bin('24 hours', \(time), timestamptz 'epoch')" }

    /// False until the cluster's upgrade is finished and the index is built. The index by user alone serves until then.
    static func isBuilt(_ connection: PostgresConnection) throws(PostgresError) -> Bool {
        try connection.isValid(index: name) == true
    }

    /// Selects the days on which there are payments, newest first, and no more of them than are read.
    ///
    /// - Parameter bounds: conditions on `occurred_at`.
    static func days(within bounds: [String] = []) -> String {
        func newest(_ conditions: [String]) -> String {
            """
            SELECT \(day(of: "occurred_at")) AS day FROM transactions WHERE \(conditions.joined(separator: " AND "))
            ORDER BY occurred_at DESC LIMIT 1
            """
        }
        return """
            WITH RECURSIVE days AS (
                (\(newest(["true"] + bounds)))
                UNION ALL SELECT earlier.day FROM days, LATERAL (\(newest(["occurred_at < days.day"] + bounds))) earlier
            ) SELECT day FROM days
            """
    }

    /// Selects the newest payments of these days that meet the conditions, which must name users. A lateral join keeps the
    /// order of the days.
    static func payments(on days: String, where conditions: [String], _ limit: String) -> String {
        // The day is also given as a range, because for a very busy user the planner takes the index by time.
        """
        SELECT p.* FROM (\(days)) d (day), LATERAL (
            SELECT * FROM transactions
            WHERE \(day(of: "occurred_at")) = d.day AND \(conditions.joined(separator: " AND "))
                AND occurred_at >= d.day AND occurred_at < d.day + interval '24 hours'
            ORDER BY occurred_at DESC, id DESC \(limit)
        ) p \(limit)
        """
    }
}
