import Ledger
import Postgres
package import Raft

/// The latest events, with as much of their past as a trial has time for.
package struct TrialPayments: Sendable {
    /// A trial judges this many events.
    package static let tried = 1_000
    /// The events before those, of all customers. They fill the short windows of merchants, devices and counters.
    private static let preceding = 2_000
    /// The earlier events of the tried customers, without which each of them would look new.
    private static let ofCustomers = 5_000
    /// Each day with payments costs a look into the index for every customer.
    private static let customerDays = 90

    /// Oldest first. The last ones are tried.
    let all: [SettledPayment]

    /// Where the events begin among which none is left out. Nil if the store has no earlier ones.
    var startOfUnbrokenEvents: Int? {
        let start = all.count - Self.tried - Self.preceding
        return start >= 0 ? start : nil
    }

    package init(oldestFirst all: [SettledPayment]) { self.all = all }

    fileprivate init(_ connection: PostgresConnection) throws(PostgresError) {
        let newest =
            "SELECT * FROM transactions ORDER BY occurred_at DESC, id DESC LIMIT \(Self.tried + Self.preceding)"
        let latest = try Self.settled(newest, [], connection)
        guard latest.count == Self.tried + Self.preceding else {
            all = latest
            return
        }
        let end = try connection.query("SELECT min(occurred_at) FROM (\(newest)) t").timestamp(0, 0)
        let customers = Set(latest.suffix(Self.tried).map(\.userKey))
        // Payments that came between the queries have moved `end`.
        let known = Set(latest.map(\.id))
        all = try Self.earlier(of: customers, before: end, connection).filter { !known.contains($0.id) } + latest
    }

    private static func earlier(
        of customers: Set<UInt64>, before end: Int64, _ connection: PostgresConnection
    ) throws(PostgresError) -> [SettledPayment] {
        // Twice a customer's share, because many have fewer.
        let limit = Int64(2 * ofCustomers / customers.count)
        let days = try UserIndex.isBuilt(connection) ? customerDays : nil
        let selection = UserIndex.paymentsOfEachUser(inDays: days, where: ["occurred_at < $3"])
        return try settled(
            "\(selection) ORDER BY occurred_at DESC, id DESC LIMIT \(ofCustomers)",
            [.int8Array(customers.map { Int64(bitPattern: $0) }), .int8(limit), .timestamp(end)], connection)
    }

    /// The selected rows with their newest outcomes and labels, oldest first.
    private static func settled(
        _ selection: String, _ parameters: [PostgresParameter], _ connection: PostgresConnection
    ) throws(PostgresError) -> [SettledPayment] {
        try connection.query(
            """
            SELECT t.id, t.user_key, \(LaterFacts.body()), t.accepted_at, \(LedgerStore.ruling), \(LaterFacts.verdict()),
                o.outcome, o.code
            FROM (\(selection)) t \(LaterFacts.outcome()) ORDER BY t.occurred_at, t.log_index, t.position
            """, parameters
        ).settledPayments()
    }
}

extension LedgerStore {
    package func trialPayments(atLeast: LogIndex, deadline: ContinuousClock.Instant) async throws -> TrialPayments {
        try await read(atLeast: atLeast, deadline: deadline) { connection in
            let applied = try connection.query("SELECT applied_index FROM ledger").index(0, 0)
            return (try TrialPayments(connection), applied)
        }
    }
}
