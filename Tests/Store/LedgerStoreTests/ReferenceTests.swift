import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Testing

@Suite struct `References in a database` {
    private func hasIndex(_ database: String) throws -> Bool {
        try connect(database).query("SELECT FROM pg_indexes WHERE indexname = 'payment_references_pkey'").rowCount == 1
    }

    private func count(in database: String) throws -> Int {
        try connect(database).query("TABLE payment_references").rowCount
    }

    private func erase(user: Int, in history: TestHistory) throws {
        try history.make(PrivacyChange.erase(request: 1, userKeys: [history.user(user).key], payments: 1))
    }

    @Test func `keep their index until the upgrade is finished`() async throws {
        let history = TestHistory(version: .v0_4, hasReferences: true)
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        try history.pay(1..<4, afterSeconds: 1_000)
        try await store.applyAll(history.log)
        #expect(try hasIndex(database))
        history.log.finishUpgrade()
        try await store.applyAll(history.log)
        #expect(try !hasIndex(database) && count(in: database) == 3)
    }

    @Test func `get it again if the schema is taken back`() async throws {
        let history = TestHistory(hasReferences: true)
        let database = try SharedPostgres.get().makeDatabase()
        for isLowered in [false, true] {
            if isLowered { try connect(database).execute("DELETE FROM schema_migrations WHERE version >= 7") }
            let store = try openStore(database, history.log)
            defer { store.close() }
            try await store.applyAll(history.log)
            #expect(try hasIndex(database) == isLowered)
        }
    }

    @Test func `are stored once if their payments come again`() async throws {
        let history = TestHistory(hasReferences: true)
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        try history.pay(1..<4, afterSeconds: 1_000)
        try await store.applyAll(history.log)
        history.log.append(try #require(history.lastCommand))
        try await store.applyAll(history.log)
        #expect(try store.progress.statistics.conflicts == 1 && count(in: database) == 3)
    }

    @Test func `are erased from a table that is published`() async throws {
        let history = TestHistory(hasReferences: true)
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        try history.pay(1..<4, afterSeconds: 1_000)
        try await store.applyAll(history.log)
        try connect(database).execute("CREATE PUBLICATION warehouse FOR TABLE payment_references")
        try erase(user: 1, in: history)
        try await store.applyAll(history.log)
        #expect(try count(in: database) == 2)
    }

    @Test func `say whose dead letters an erasure deletes`() async throws {
        let own = TestCommands.id(1).description
        let other = TestCommands.id(2).description
        // The payment with the reference `order-1` is u1's, and that with `order-2` is u2's.
        let letters: [(names: [String], text: String, isErased: Bool)] = [
            (["order-1"], "", true), (["order-2"], "", false), (["unknown"], "", false),
            (["order-2"], "u1", false), (["unknown"], "u1", true), ([], "u1", true),
            ([own], "", true), ([other], "u1", false),
            (["order-2", "order-1"], "", false), (["order-1", "order-2"], "", true),
            (["unknown", "order-1"], "", true), (["order-2", own], "", false), ([other, "order-1"], "", false),
        ]
        let history = TestHistory(hasReferences: true)
        let store = try openStore(try SharedPostgres.get().makeDatabase(), history.log)
        defer { store.close() }
        try history.pay(1..<3, afterSeconds: 1_000)
        try history.stream(
            letters.map { letter in
                let notes = DeadLetterNotes(
                    timestampMilliseconds: nil, isMapped: true, customer: nil, paymentNames: letter.names)
                return DeadLetterContent(key: nil, value: Array(letter.text.utf8), notes: notes)
            })
        try erase(user: 1, in: history)
        try await store.applyAll(history.log)
        let left = try await store.deadLetters(limit: 100).letters.map { Int($0.letter.offset) }
        #expect(left == letters.indices.filter { !letters[$0].isErased })
    }
}
