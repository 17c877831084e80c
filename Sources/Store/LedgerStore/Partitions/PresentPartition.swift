import Logging
import Postgres

/// Ends the partition of the present month with that month. One that fills a gap up to the year 2100 would take all new
/// payments, and retention could never drop it.
struct PresentPartition {
    /// Payments with ids of later months move to other partitions, and nothing is applied meanwhile.
    private static let movedLimit = 200_000

    private let logger: Logger
    private var nextLook = ContinuousClock.now

    init(logger: Logger) { self.logger = logger }

    /// Looks at most once an hour. To be called between transactions.
    mutating func shorten(_ partitions: inout Partitions, _ connection: PostgresConnection) throws(PostgresError) {
        guard nextLook <= .now else { return }
        nextLook = .now + .seconds(3_600)
        guard let partition = try partitions.overlong(connection) else { return }
        var obstacle: String?
        do throws(PostgresError) {
            let isDone = try connection.transaction { () throws(PostgresError) -> Bool in
                try Self.cut(to: partition, connection)
            }
            if !isDone { obstacle = "more than \(Self.movedLimit) payments have ids of later months" }
        } catch {
            if error.isConnectionLost { throw error }
            obstacle = "\(error)"
        }
        partitions = try Partitions(connection)
        if let obstacle {
            logger.warning(
                "the present partition can't be shortened, and is tried again in an hour",
                metadata: ["partition": "\(partition.name)", "error": "\(obstacle)"])
        } else {
            logger.notice(
                "the present partition now ends with this month", metadata: ["partition": "\(partition.name)"])
        }
    }

    /// The table keeps its files and indexes. PostgreSQL reads it once to check the new bounds.
    private static func cut(to partition: Partition, _ connection: PostgresConnection) throws(PostgresError) -> Bool {
        let later = "FROM \(partition.name) WHERE id > '\(uuidDigits(partition.ids.upperBound))'"
        let rows = try connection.query("SELECT id \(later) LIMIT \(movedLimit + 1)")
        guard rows.rowCount <= movedLimit else { return false }
        var extent = PaymentExtent()
        // `payment_days` names ids, which stay the same.
        for row in 0..<rows.rowCount { extent.add(try rows.uuid(row, 0), occurredAtMicroseconds: 0) }
        // Readers queue behind the lock. Autovacuum gives way after a second.
        try connection.execute(
            """
            SET LOCAL lock_timeout = 1500;
            ALTER TABLE transactions DETACH PARTITION \(partition.name);
            CREATE TEMPORARY TABLE later_payments ON COMMIT DROP AS SELECT * \(later);
            DELETE \(later);
            \(partition.attachment)
            """)
        var partitions = try Partitions(connection)
        try partitions.add(for: extent, connection)
        try connection.execute("INSERT INTO transactions SELECT * FROM later_payments")
        return true
    }
}
