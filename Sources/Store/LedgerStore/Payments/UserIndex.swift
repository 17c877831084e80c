import Postgres

/// The index that finds a user's payments: first by their day, then by the user.
///
/// In an index by user alone each payment changes another page, anywhere in the index. Once that outgrows memory, each
/// payment costs a read and a write of the disk. Here new payments change only the pages of their day. In return a
/// search looks into one day after the other, until it has enough. `payment_days` says which partitions have each day.
package enum UserIndex {
    package static let name = "transactions_user_day"
    static let step = BackgroundStep.index(
        name: name, on: "transactions (\(day), user_key, occurred_at)",
        replacing: "transactions_user_key")

    static let day = "date_bin('24 hours', occurred_at, timestamptz 'epoch')"

    /// False until the cluster's upgrade is finished and the index is built. The index by user alone serves until then.
    static func isBuilt(_ connection: PostgresConnection) throws(PostgresError) -> Bool {
        try connection.isValid(index: name) == true
    }

    /// Selects the rows of `payment_days`, newest first.
    ///
    /// - Parameter conditions: on `day`.
    static func days(where conditions: [String] = []) -> String {
        "SELECT * FROM payment_days WHERE \((["true"] + conditions).joined(separator: " AND ")) ORDER BY day DESC"
    }

    /// Selects the newest payments of these days that meet the conditions, which must name users. A lateral join keeps the
    /// order of the days.
    static func payments(on days: String, where conditions: [String], _ limit: String) -> String {
        // The day is also given as a range, because for a very busy user the planner takes the index by time.
        """
        SELECT p.* FROM (\(days)) d, LATERAL (
            SELECT * FROM transactions
            WHERE \(day) = d.day AND id BETWEEN d.first_id AND d.last_id AND \(conditions.joined(separator: " AND "))
                AND occurred_at >= d.day AND occurred_at < d.day + interval '24 hours'
            ORDER BY occurred_at DESC, id DESC \(limit)
        ) p \(limit)
        """
    }

    /// Selects the `$2` newest payments of each user in the array `$1`. It looks up one user after the other, because for
    /// a list of users the planner would read whole days by time.
    ///
    /// - Parameter days: how many of the latest days with payments are read. Nil until the index is built.
    static func paymentsOfEachUser(inDays days: Int?, where conditions: [String] = []) -> String {
        let conditions = ["user_key = u.key"] + conditions
        let inAllDays = """
            SELECT * FROM transactions WHERE \(conditions.joined(separator: " AND "))
            ORDER BY occurred_at DESC, id DESC LIMIT $2
            """
        let own = days.map { payments(on: "\(Self.days()) LIMIT \($0)", where: conditions, "LIMIT $2") } ?? inAllDays
        return "SELECT own.* FROM unnest($1::int8[]) AS u (key), LATERAL (\(own)) own"
    }
}
