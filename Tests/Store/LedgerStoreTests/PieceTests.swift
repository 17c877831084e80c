import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import TestSupport
import Testing

@Suite struct `Pieces of the tables` {
    private let log = TestLog()
    private var payments = LinkedPayments(seed: 1, microseconds: 3_600_000_000, hasTimedIDs: true)

    init() {
        log.finishUpgrade()
        for _ in 0..<6 { log.append(payments.command(500)) }
    }

    private func hold(_ store: LedgerStore) throws -> ApplyHold { try ApplyHold(store, at: log.last, for: patience) }

    /// Of all tables, in their order.
    private func pieces(_ store: LedgerStore) async throws -> [Piece] {
        var pieces: [Piece] = []
        for table in LedgerTable.allCases {
            repeat {
                let first = pieces.last?.next ?? 0
                pieces.append(try await store.piece(of: table, from: first))
            } while pieces.last?.next != nil
        }
        return pieces
    }

    @Test func `are read at the entry of a hold, while later ones are committed`() async throws {
        let store = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { store.close() }
        let hold = try ApplyHold(store, at: LogIndex(3), for: patience)
        store.commitAdvanced(to: log.last)
        try await hold.reach(within: patience)
        #expect(store.progress.transactions == 1_000)
        let early = try await store.content(of: Piece(table: .transactions), at: hold)
        try await store.applyAll(log)
        let late = try await store.content(of: Piece(table: .transactions), at: try self.hold(store))
        #expect(early.byteCount < late.byteCount / 2)
        #expect(throws: ApplyHold.Missed.self) { try ApplyHold(store, at: LogIndex(3), for: patience) }
        await #expect(throws: ApplyHold.Missed.self) { try await store.content(of: Piece(table: .labels), at: hold) }
    }

    @Test func `have fewer payments if these are large, and so have the pages of an export`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        try connect(database).execute("UPDATE transactions SET body = repeat('x', 4096)::bytea")
        var query = ExportQuery()
        let first = try await store.oldestTransactions(query, atLeast: log.last, deadline: soon)
        query.after = first.next
        let second = try await store.oldestTransactions(query, atLeast: log.last, deadline: soon)
        #expect([first.transactions.count, second.transactions.count] == [2_048, 952])
        #expect(second.next == nil)
        let piece = try await store.piece(of: .transactions, from: 0)
        let content = try await store.content(of: piece, at: try hold(store), keepsRows: true)
        #expect(content.rows.count < 3 * Piece.usualBytes)
    }

    @Test func `hold the applier up no longer than the hold's limit`() async throws {
        let store = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { store.close() }
        let forgotten = try ApplyHold(store, at: LogIndex(2), for: .milliseconds(50))
        try await store.applyAll(log)
        withExtendedLifetime(forgotten) { #expect(store.progress.transactions == 3_000) }
    }

    @Test(arguments: [
        ("UPDATE transactions SET score = 0.125 WHERE log_index = 2 AND position = 7", ["transactions"]),
        ("DELETE FROM transactions WHERE log_index = 2; DELETE FROM payment_days", ["transactions"]),
        ("TRUNCATE transactions, alerts, alert_search, payment_links", ["transactions", "transactions", "alerts"]),
        ("UPDATE alerts SET log_index = -1 - log_index", ["alerts"]),
        ("INSERT INTO labels VALUES (gen_random_uuid(), 1 << 30, 0, 'fraud', NULL, 'psql', now())", ["labels"]),
    ])
    mutating func `show what somebody has changed, and repair it`(change: String, tables: [String]) async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let (good, bad) = (try openStore(try SharedPostgres.get().makeDatabase(), log), try openStore(database, log))
        defer { for store in [good, bad] { store.close() } }
        for store in [good, bad] { try await store.applyAll(log) }
        try connect(database).execute(change)
        var replaced: [String] = []
        for piece in try await pieces(good) {
            let right = try await good.content(of: piece, at: try hold(good), keepsRows: true)
            guard try await bad.content(of: piece, at: try hold(bad)).digest != right.digest else { continue }
            #expect(try await bad.replace(piece, by: right.rows, digest: right.digest, at: try hold(bad)))
            replaced.append(piece.table.rawValue)
        }
        #expect(replaced == tables)

        try await bad.rebuildDerivedTables()
        log.append(payments.command(100))
        let digest = try await bad.digestNow(log)
        try await good.applyAll(log)
        #expect(try await good.digest(at: digest.index, deadline: soon) == digest)
        #expect(bad.progress.transactions == 3_100)
        let admin = try connect(database)
        try await eventually("the tables for searches") {
            try admin.query("SELECT FROM background_steps WHERE NOT is_finished").rowCount == 0
        }
        #expect(try admin.query("TABLE alert_search").rowCount == admin.query("TABLE alerts").rowCount)
        for _ in 0..<10 {
            let (filter, passes) = payments.filter()
            #expect(try await bad.all(filter, limit: 200) == payments.scan(passes))
        }
    }
}
