import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Testing

import struct Security.BlindIndex

@Suite struct `Deleted payments` {
    private static let hour: Int64 = 3_600_000_000
    private let database: String
    private let log = TestLog()
    private var payments = LinkedPayments(seed: 1, microseconds: Self.hour)

    init() throws {
        database = try SharedPostgres.get().makeDatabase()
        log.finishUpgrade()
        for _ in 0..<3 { log.append(payments.command(500)) }
    }

    private func key(_ user: String) -> UInt64 { BlindIndex(key: testKey).index(user, in: .user) }

    /// Compares all tables, searches and the count with a plain look at what must be left.
    private mutating func check(_ store: LedgerStore, keeps isLeft: (LinkedPayments.Payment) -> Bool) async throws {
        try await store.applyAll(log)
        let left = payments.all.filter(isLeft)
        #expect(1..<payments.all.count ~= left.count)
        #expect(store.progress.transactions == left.count)
        #expect(try await store.all(TransactionFilter(), limit: 1_000) == payments.scan(isLeft))
        for table in ["alerts", "alert_search"] {
            let count = try connect(database).query("SELECT count(*) FROM \(table)").int8(0, 0)
            #expect(count == left.count { $0.decision != .approve })
        }
        for _ in 0..<20 {
            let (filter, passes) = payments.filter()
            #expect(try await store.all(filter, limit: 200) == payments.scan { isLeft($0) && passes($0) })
        }

        // A node that applies all at once has the same content.
        let other = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { other.close() }
        let digest = try await store.digestNow(log)
        try await other.applyAll(log)
        #expect(try await other.digest(at: digest.index, deadline: soon) == digest)
    }

    @Test mutating func `of an erased user leave no row and no link`() async throws {
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let erasure = LifecycleChange.erase(request: 1, userKeys: [key("u7")], payments: 0)
        log.append(.lifecycle(timeMicroseconds: TestCommands.start, author: "", erasure))
        try await check(store) { $0.transaction.userID != "u7" }
        #expect(try linkedCount(database) == store.progress.transactions)
    }

    @Test(arguments: [Int64(1_200), 3_000])
    mutating func `are those that are older than the policy, and not held`(hours: Int64) async throws {
        let store = try openStore(database, log)
        defer { store.close() }
        let policy = try #require(RetentionPolicy(days: 10, fraudDays: 10, legitimateDays: 10))
        let (now, held) = (TestCommands.start + hours * Self.hour, [key("u7")])
        var place = Expiry.Place.start
        while true {
            try await store.applyAll(log)
            let scan = try await store.scanExpiry(
                ExpiryQuery(policy, heldUsers: held, at: now, after: place), limit: 100, atLeast: log.last)
            guard let last = scan.last else { break }
            let expiry = Expiry(policy: policy, heldUsers: held, after: place, through: last, rows: 0)
            log.append(.lifecycle(timeMicroseconds: now, author: "", .expire(expiry)))
            place = last
        }
        try await check(store) {
            $0.transaction.occurredAtMicroseconds >= now - 240 * Self.hour || $0.transaction.userID == "u7"
        }
        // Links stay while their block has a younger payment.
        #expect(try (linkedCount(database) == store.progress.transactions) == (hours == 3_000))
    }
}
