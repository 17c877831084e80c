import API
import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Testing

import struct Security.BlindIndex

@Suite struct `A user's payments of many days` {
    private static let hour: Int64 = 3_600_000_000
    private let database: String
    private let log = TestLog()
    private let payments: LinkedPayments

    init() throws {
        database = try SharedPostgres.get().makeDatabase()
        var payments = LinkedPayments(seed: 1, microseconds: Self.hour, hasTimedIDs: true)
        log.append(payments.command(2_000))
        self.payments = payments
    }

    private func upgrade(_ store: LedgerStore) async throws {
        log.finishUpgrade()
        try await store.applyAll(log)
        try await awaitMigration(database)
    }

    @Test(arguments: [true, false])
    func `are found in order by the old index, and by the one that replaces it`(isPlain: Bool) async throws {
        let store = isPlain ? try await openPlainStore(database, log) : try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let span = TestCommands.start + 301 * Self.hour..<TestCommands.start + 1_700 * Self.hour
        for index in ["transactions_user_key", UserIndex.name] {
            if index == UserIndex.name { try await upgrade(store) }
            let indexes = try connect(database).query(
                "SELECT string_agg(indexname, ' ') FROM pg_indexes WHERE indexname LIKE 'transactions_user%'")
            #expect(try indexes.text(0, 0) == index)
            for users in [["u1"], ["nobody"], (2...9).map { "u\($0)" }] {
                var filter = TransactionFilter()
                filter.userKeys = users.map { BlindIndex(key: testKey).index($0, in: .user) }
                #expect(
                    try await store.all(filter, limit: 3) == payments.scan { users.contains($0.transaction.userID) })
                (filter.fromMicroseconds, filter.toMicroseconds) = (span.lowerBound, span.upperBound)
                filter.decision = .approve
                let expected = payments.scan {
                    users.contains($0.transaction.userID) && span ~= $0.transaction.occurredAtMicroseconds
                        && $0.decision == .approve
                }
                #expect(try await store.all(filter, limit: 7) == expected)
            }
        }
    }

    @Test func `make a graph that says so if it has left days out`() async throws {
        let store = try openStore(database, log)
        defer { store.close() }
        try await upgrade(store)
        var bounds = LinkBounds()
        #expect(try await store.linkGraph(from: .user, "nobody", within: bounds).complete)
        bounds.days = 20
        #expect(try await !store.linkGraph(from: .user, "nobody", within: bounds).complete)
    }
}
