import Ledger
import Postgres

/// Keeps the reasons of payments that fire no rule as the default of their column, so that PostgreSQL need not parse the
/// same JSON for nearly every row. The rows are the same either way. Holds for one session: a crash may lose the default.
struct DefaultReasons {
    /// Smaller batches don't repay a second COPY.
    private static let leastPayments = 100
    private static let code = Array(#""code":"no_rule_fired""#.utf8)

    private var reasons: [UInt8]?
    private var nextAttempt = ContinuousClock.now

    /// The reasons that rows of this batch may leave out. To be called between transactions.
    mutating func prepare(for batch: ApplyBatch, _ connection: PostgresConnection) throws(PostgresError) -> [UInt8]? {
        guard batch.transactions >= Self.leastPayments else { return nil }
        guard let newest = batch.entries.last?.groups.last?.records.last?.reasons, newest != reasons,
            nextAttempt <= .now, newest.firstRange(of: Self.code) != nil
        else { return reasons }
        do {
            // Without waiting, because readers would queue behind it.
            let script = try connection.query(
                "SELECT format('LOCK transactions NOWAIT; ALTER TABLE transactions ALTER reasons SET DEFAULT %L', $1)",
                [.text(String(decoding: newest, as: UTF8.self))])
            try connection.execute(try script.text(0, 0))
            reasons = newest
        } catch {
            if error.isConnectionLost { throw error }
            nextAttempt = .now + .seconds(10)
        }
        return reasons
    }
}
