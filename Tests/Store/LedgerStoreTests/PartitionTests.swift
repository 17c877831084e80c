import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import TestSupport
import Testing

@Suite struct `Partitions of the payments` {
    private static let hour: Int64 = 3_600_000_000
    private let database: String
    private let log = TestLog()
    /// From 14 November 2023 on, one an hour.
    private var payments = LinkedPayments(seed: 1, microseconds: Self.hour, hasTimedIDs: true)

    init() throws { database = try SharedPostgres.get().makeDatabase() }

    private func months(_ database: String) throws -> [String] {
        try partitionFiles(database).keys.map { String($0.dropFirst("transactions_".count)) }.sorted()
    }

    @Test mutating func `are made for each month that has some, even while a backup reads`() async throws {
        log.append(payments.command(500))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let admin = try connect(database)
        try admin.execute("GRANT SELECT ON transactions TO PUBLIC; CREATE INDEX own_index ON transactions (score)")
        log.finishUpgrade()
        try await store.applyAll(log)
        #expect(try months(database) == ["2023_11", "2023_12"] && store.progress.lacksPartitions == false)
        let kept = try admin.query(
            "SELECT has_table_privilege('public', 'transactions', 'SELECT') AND to_regclass('own_index') IS NOT NULL")
        #expect(try kept.bool(0, 0))
        try admin.execute("ANALYZE transactions_2023_11")
        let analysed = try admin.query(
            """
            SELECT string_agg(attname, ' ') FROM pg_stats
                WHERE tablename = 'transactions_2023_11' AND attname IN ('user_key', 'reasons', 'body')
            """)
        #expect(try analysed.text(0, 0) == "user_key")

        try admin.execute("BEGIN; LOCK transactions IN ACCESS SHARE MODE")
        log.append(payments.command(500))
        for id in [UInt128.min, .max] { log.append(payments.command(1, id: TransactionID(rawValue: id))) }
        // An id that is there already stays one row.
        log.append(.transactions(timeMicroseconds: TestCommands.start, groups: [group(of: payments.all[0])]))
        try await store.applyAll(log)
        #expect(try months(database) == ["1970_01", "2023_11", "2023_12", "2024_01", "2100_01"])
        #expect(try await store.all(TransactionFilter(), limit: 300) == payments.scan { _ in true })
    }

    @Test mutating func `are used if somebody else has made them`() async throws {
        log.finishUpgrade()
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        try connect(database).execute(
            """
            CREATE TABLE transactions_2023_11 PARTITION OF transactions
                FOR VALUES FROM ('018b882e-0800-0000-0000-000000000000') TO ('018c22ac-d000-0000-0000-000000000000')
            """)
        log.append(payments.command(500))
        try await store.applyAll(log)
        #expect(try months(database) == ["2023_11", "2023_12"] && store.progress.transactions == 500)
    }

    private func group(of payment: LinkedPayments.Payment) -> LedgerGroup {
        LedgerGroup(key: nil, records: [payments.record(payment)])
    }

    @Test mutating func `stay few if clients draw ids at random`() async throws {
        log.finishUpgrade()
        var random = SeededRandom(seed: 2)
        for _ in 0..<80 {
            log.append(payments.command(100, id: TransactionID(rawValue: .random(in: 0...(.max), using: &random))))
        }
        let store = try openStore(database, log) { $0.transactionRowLimit = 100 }
        defer { store.close() }
        try await store.applyAll(log)
        // The ids are from about 90 months.
        #expect(try months(database).count < 40)
        #expect(try await store.all(TransactionFilter(), limit: 1_000) == payments.scan { _ in true })
    }

    @Test mutating func `come to a plain table with a snapshot`() async throws {
        log.append(payments.command(2_000))
        log.finishUpgrade()
        let giver = try await openPlainStore(try SharedPostgres.get().makeDatabase(), log)
        defer { giver.close() }
        try await giver.applyAll(log)
        let directory = try SnapshotDirectory()
        _ = try await giver.exportSnapshot(
            to: directory.file(), checkpoint: TestSnapshots.checkpoint(at: log.last), id: 7)
        let taker = try openStore(database, log)
        defer { taker.close() }
        try await taker.installSnapshot(path: directory.file())
        #expect(giver.progress.lacksPartitions == true && taker.progress.lacksPartitions == false)
        #expect(try months(database) == ["2023_11", "2023_12", "2024_01", "2024_02"])
        let key = payments.record(payments.all[0]).userKey
        #expect(
            try await taker.all(TransactionFilter(userKey: key), limit: 7)
                == payments.scan { $0.transaction.userID == payments.all[0].transaction.userID })
        let digest = try await giver.digestNow(log)
        try await taker.applyAll(log)
        #expect(try await taker.digest(at: digest.index, deadline: soon) == digest)
    }

    /// Appends the entry that drops the oldest partition.
    private func expireOldest(_ store: LedgerStore) async throws {
        let policy = try #require(RetentionPolicy(days: 1, fraudDays: 1, legitimateDays: 1))
        let now = TestCommands.start + 9_000 * Self.hour
        let query = ExpiryQuery(policy, heldUsers: [], at: now)
        let ids = try #require(try await store.expiredPartition(query, after: nil))
        let expiry = Expiry(policy: policy, heldUsers: [], scope: .partition(ids))
        log.append(.change(timeMicroseconds: now, author: "", PrivacyChange.expire(expiry)))
        try await store.applyAll(log)
    }

    @Test(arguments: ["CREATE VIEW own AS TABLE transactions_2023_11", "BEGIN; LOCK transactions IN ACCESS SHARE MODE"])
    mutating func `lose their rows one by one if somebody else keeps them`(script: String) async throws {
        log.finishUpgrade()
        log.append(payments.command(500))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let admin = try connect(database)
        try admin.execute(script)
        try await expireOldest(store)
        #expect(try months(database) == ["2023_11", "2023_12"])
        #expect(try admin.query("TABLE transactions_2023_11").rowCount == 0)
        #expect(try admin.query("TABLE transactions").rowCount == store.progress.transactions)
    }

    @Test mutating func `have a limit, however many months the ids name`() async throws {
        log.finishUpgrade()
        var month: UInt128 = 400
        func nextID() -> TransactionID {
            month += 1
            return TransactionID(rawValue: (month * 2_629_746_000 + 1_000_000_000) << 80)
        }
        log.append(payments.command(1_000, id: nextID()))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        #expect(try months(database).count <= 329 && store.progress.transactions == 1_000)
    }

    @Test mutating func `are dropped although a backup reads them, and the backup says why it ends`() async throws {
        log.finishUpgrade()
        log.append(payments.command(500))
        let store = try openStore(database, log) { $0.rowsDeletedBesideReaders = 10 }
        defer { store.close() }
        try await store.applyAll(log)
        let (admin, index) = (try connect(database), log.last)
        // The backup waits for this table, and has the lock on the payments meanwhile.
        try admin.execute("BEGIN; LOCK audit_log")
        let directory = try SnapshotDirectory()
        async let backup = store.exportSnapshot(
            to: directory.file(), checkpoint: TestSnapshots.checkpoint(at: index), id: 7)
        try await eventually("the backup") {
            try admin.query("SELECT FROM pg_locks WHERE relation = 'audit_log'::regclass AND NOT granted").rowCount > 0
        }
        try await expireOldest(store)
        #expect(try months(database) == ["2023_12"])
        do {
            _ = try await backup
            Issue.record("the backup was made")
        } catch {
            #expect("\(error)".contains("an expired partition is being dropped"))
        }
    }

    @Test(arguments: 1...5) mutating func `of a snapshot are known, however its bytes are cut`(seed: UInt64)
        async throws
    {
        payments = LinkedPayments(seed: seed, microseconds: Self.hour, hasTimedIDs: true)
        log.append(payments.command(200))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        var bytes: [UInt8] = []
        try connect(database).copyOut("COPY transactions TO STDOUT (FORMAT binary)") { bytes += $0 }
        var (expected, found, random) = (PaymentExtent(), PaymentExtent(), SeededRandom(seed: seed))
        for payment in payments.all {
            expected.add(payment.id.rawValue, occurredAtMicroseconds: payment.transaction.occurredAtMicroseconds)
        }
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = rest.prefix(1 + random.next(below: 1 << (2 * Int(seed))))
            piece.withUnsafeBytes { found.add(copyData: $0) }
            rest = rest.dropFirst(piece.count)
        }
        #expect(found == expected)

        // Damage is no reason to crash.
        for _ in 0..<200 { bytes[random.next(below: bytes.count)] = UInt8(random.next(below: 256)) }
        found = PaymentExtent()
        bytes.withUnsafeBytes { found.add(copyData: $0) }
        #expect(found != expected)
    }
}
