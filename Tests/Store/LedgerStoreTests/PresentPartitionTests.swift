import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Testing

@Suite struct `The partition of the present month` {
    private let database: String
    private let log = TestLog()
    private var payments = LinkedPayments(seed: 1, microseconds: 3_600_000_000, hasTimedIDs: true)

    init() throws {
        database = try SharedPostgres.get().makeDatabase()
        log.finishUpgrade()
    }

    private mutating func pay(inDays days: [Int]) {
        for day in days {
            let milliseconds = Int(wallClockMicroseconds() / 1_000) + day * 86_400_000
            let id = TransactionID(rawValue: UInt128(milliseconds) << 80 | UInt128(payments.all.count))
            log.append(payments.command(1, id: id))
        }
    }

    /// Starts a store, applies the log, and checks that every payment is found.
    private func apply() async throws {
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        #expect(try await store.all(TransactionFilter(), limit: 300) == payments.scan { _ in true })
    }

    private func partitions(ofLast count: Int) throws -> Int {
        try connect(database).query(
            "SELECT DISTINCT part FROM (SELECT tableoid AS part FROM transactions ORDER BY id DESC LIMIT \(count)) t"
        ).rowCount
    }

    @Test mutating func `is a month after thirteen years of history and an id of the far future`() async throws {
        pay(inDays: (1...156).map { -32 * $0 })
        try await apply()
        pay(inDays: [9_000, 0, 32, 64])
        try await apply()
        #expect(try partitions(ofLast: 5) == 5)
    }

    @Test mutating func `is shortened if it reaches to 2100, as soon as no reader holds it`() async throws {
        try await apply()
        let admin = try connect(database)
        try admin.execute(
            """
            CREATE TABLE transactions_2023_11 PARTITION OF transactions
                FOR VALUES FROM ('018b882e-0800-0000-0000-000000000000') TO ('03bb2cc3-d800-0000-0000-000000000000')
            """)
        try admin.execute("BEGIN; LOCK transactions IN ACCESS SHARE MODE")
        pay(inDays: [-40, 0, 9_000])
        try await apply()
        #expect(try partitions(ofLast: 3) == 1)
        try admin.execute("COMMIT")
        pay(inDays: [64])
        try await apply()
        #expect(try partitions(ofLast: 4) == 3)
    }
}
