import Basics
import Detection
import Foundation
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import TestSupport
import Testing

import enum Basics.ClusterVersion
import struct Security.SHA256Digest

@Suite struct `Payments that share something` {
    @Test func `are found as a plain look at all of them finds them, old or new`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        var payments = LinkedPayments(seed: 1)
        for _ in 0..<20 { log.append(payments.command(150)) }
        log.finishUpgrade()
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        // Entries large and small, some of which end within a block.
        for size in [1, 600, 2, 90, 248, 496, 700, 3, 5] { log.append(payments.command(size)) }
        try await store.applyAll(log)
        try await awaitMigration(database)
        #expect(try linkedCount(database) == Int64(payments.all.count))
        var sizes: Set<Int> = []
        for _ in 0..<120 {
            let (filter, passes) = payments.filter()
            let expected = payments.scan(passes)
            #expect(try await store.all(filter, limit: 150) == expected, "\(filter)")
            sizes.insert(expected.count)
        }
        #expect(sizes.count > 20)
        #expect(try await store.all(TransactionFilter(), limit: 1_000) == payments.scan { _ in true })
    }

    @Test func `can't be asked for before the upgrade is finished`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        var payments = LinkedPayments(seed: 2)
        log.append(payments.command(10))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        var filter = TransactionFilter()
        filter.merchant = "m0"
        await #expect(throws: LedgerStoreError.linksMissing) { try await store.transactions(filter, limit: 5) }
        #expect(try schemaVersion(database) == 3)
        let entry = log.finishUpgrade()
        log.append(payments.command(10))
        try await store.applyAll(log)
        #expect(try schemaVersion(database) == 8)
        let through = try connect(database).query("SELECT through FROM background_steps").int8(0, 0)
        #expect(LogIndex(UInt64(through)) == entry)
        try await awaitMigration(database)
        #expect(try await store.all(filter, limit: 5) == payments.scan { $0.transaction.merchant == "m0" })
    }

    /// The replicated state counts deleted payments too, and would not agree with the history.
    @Test func `that are all deleted do not make the cluster a new one at a later upgrade`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        for version in [ClusterVersion.v0_2, .v0_3] {
            log.append(.change(timeMicroseconds: TestCommands.start, author: "ada", VersionChange(to: version)))
        }
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let rows = try connect(database).query(
            "SELECT get_byte(change, length(change) - 1)::int8 FROM detection_changes ORDER BY log_index")
        #expect(try [rows.int8(0, 0), rows.int8(1, 0)] == [1, 0], "the last byte says whether the cluster was new")
    }

    @Test func `are never left out in silence while old ones are yet to be linked`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        var payments = LinkedPayments(seed: 3)
        log.append(payments.command(2_000))
        log.finishUpgrade()
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        try await awaitMigration(database)
        let order = payments.scan { _ in true }
        let border = try #require(payments.all.first { $0.id == order[1_000] })
        let time = border.transaction.occurredAtMicroseconds
        // As if the migration had come so far.
        try connect(database).query(
            "UPDATE background_steps SET is_finished = false, done = 1001, reached_at = $1, reached_id = $2",
            [.timestamp(time), .uuid(border.id.rawValue)])
        var filter = TransactionFilter()
        filter.merchant = "m0"
        let newest = payments.scan { $0.transaction.merchant == "m0" && $0.transaction.occurredAtMicroseconds > time }
        let page = try await store.transactions(filter, limit: newest.count - 1)
        #expect(page.transactions.map(\.id) == newest.dropLast() && page.next != nil)
        let progress = BackgroundProgress(step: "payment_links", done: 1_001, total: 2_000)
        await #expect(throws: LedgerStoreError.linksIncomplete(progress)) {
            try await store.transactions(filter, limit: newest.count)
        }
        filter.fromMicroseconds = time + 1
        #expect(try await store.all(filter, limit: newest.count) == newest)
        filter.fromMicroseconds = time
        await #expect(throws: LedgerStoreError.linksIncomplete(progress)) {
            try await store.transactions(filter, limit: newest.count)
        }
    }

    @Test func `don't include a payment whose id was there already`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        log.finishUpgrade()
        var payments = LinkedPayments(seed: 4)
        log.append(payments.command(20))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let known = payments.all[7]
        var other = known.transaction
        other.deviceID = "another"
        let repeated = LinkedPayments.Payment(
            id: known.id, transaction: other, decision: .approve, address: known.address)
        log.append(
            .transactions(
                timeMicroseconds: TestCommands.start,
                groups: [LedgerGroup(key: nil, records: [payments.record(repeated)])]))
        try await store.applyAll(log)
        #expect(store.progress.statistics.conflicts == 1)
        var filter = TransactionFilter()
        filter.deviceID = "another"
        #expect(try await store.all(filter, limit: 5).isEmpty)
        #expect(try linkedCount(database) == 20)
    }
}

@Suite(.serialized) struct `A migration` {
    @Test func `that has been released stays as it is`() {
        let known = ["d7f4917fe6294f7b", "b6cfb073b97439b4", "22ba7fdb8437236a"]
        let scripts = LedgerSchema.migrations.map { String("\(SHA256Digest(of: Array($0.script.utf8)))".prefix(16)) }
        #expect(Array(scripts.prefix(3)) == known)
    }

    @Test func `in the background goes on after kills of the server and of the node`() async throws {
        let server = try PostgresInstance(settings: ["wal_writer_delay = 10s"])
        let database = try server.makeDatabase()
        let log = TestLog()
        var payments = LinkedPayments(seed: 5)
        for _ in 0..<40 { log.append(payments.command(1_000)) }
        log.finishUpgrade()
        // Beside decisions the migration lasts long enough for four interruptions.
        let share = BackgroundShare(cores: 0.05)
        let isFlowing = Monitor(true)
        defer { isFlowing.update { $0 = false } }
        _ = DedicatedThread(name: "decisions") {
            while isFlowing.wait(timeoutMilliseconds: 10, until: { $0 ? nil : true }) == nil { share.countDecisions() }
        }
        var store = try await openPlainStore(database, log) { $0.backgroundShare = share }
        try await store.applyAll(log)
        var seen = 0
        for round in 0..<4 {
            try await eventually("progress") { (store.progress.migration?.done ?? 0) > seen }
            seen = store.progress.migration?.done ?? 0
            #expect(seen < 40_000)
            if round % 2 == 0 {
                server.kill()
                try server.start()
            } else {
                store.close()
                store = try openStore(database, log) { $0.backgroundShare = share }
            }
            log.append(payments.command(100))
            try await store.applyAll(log)
        }
        isFlowing.update { $0 = false }
        defer { store.close() }
        try await awaitMigration(database)
        #expect(try linkedCount(database) == Int64(payments.all.count))
        var filter = TransactionFilter()
        filter.deviceID = "d7"
        #expect(try await store.all(filter, limit: 100) == payments.scan { $0.transaction.deviceID == "d7" })
    }

    @Test func `in the background never holds up the applier`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        var payments = LinkedPayments(seed: 6)
        log.append(payments.command(1_000))
        log.finishUpgrade()
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        try await awaitMigration(database)
        // The locks of a piece of work that takes for ever.
        let worker = try connect(database)
        try worker.begin()
        try worker.query("SELECT * FROM background_steps FOR UPDATE")
        try worker.execute(
            """
            INSERT INTO payment_links SELECT 0, 0, first_at, last_at, filter, entries FROM payment_links LIMIT 1;
            UPDATE background_steps SET done = 0;
            """)
        for _ in 0..<20 {
            log.append(payments.command(100))
            try await store.applyAll(log)
        }
        try worker.rollBack()
        #expect(try linkedCount(database) == 3_000)
    }

    @Test func `moves back with the applied index when the server loses its last commits`() async throws {
        let server = try PostgresInstance(
            settings: ["wal_buffers = 64MB", "autovacuum = off", "bgwriter_lru_maxpages = 0"])
        let database = try server.makeDatabase()
        let log = TestLog()
        var payments = LinkedPayments(seed: 7)
        log.append(payments.command(500))
        let store = try openStore(database, log) { $0.flushPollMilliseconds = 600_000 }
        try await store.applyAll(log)
        let connection = try connect(database)
        // The view keeps the table plain. Dropping it would make the commit wait for the disk.
        try connection.execute("CREATE VIEW own_view AS SELECT id FROM transactions")
        try connection.execute("CHECKPOINT")
        // From now on nobody writes what is committed.
        let writer = try connection.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")
        kill(try writer.int4(0, 0), SIGSTOP)
        // The steps in the background wait for this snapshot. A later one drops an index, which writes the log too.
        // So would the change of this table.
        try connection.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE payment_references")
        defer { withExtendedLifetime(connection) {} }
        let flushed = log.last
        log.finishUpgrade()
        log.append(payments.command(300))
        try await store.applyAll(log)
        #expect(try schemaVersion(database) == 8)
        server.kill()
        store.close()
        try server.start()
        #expect(try schemaVersion(database) == 3)
        #expect(try TestSnapshots.position(database).applied == flushed)

        let again = try openStore(database, log)
        defer { again.close() }
        try await again.applyAll(log)
        try await awaitMigration(database)
        #expect(try linkedCount(database) == 800)
    }

    @Test(arguments: [true, false])
    func `follows an installed snapshot`(isGiverUpgraded: Bool) async throws {
        let directory = try SnapshotDirectory()
        let log = TestLog()
        var payments = LinkedPayments(seed: 8)
        log.append(payments.command(1_500))
        if isGiverUpgraded { log.finishUpgrade() }
        log.append(payments.command(100))
        let giver = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { giver.close() }
        try await giver.applyAll(log)
        let receipt = try await giver.exportSnapshot(
            to: directory.file(), checkpoint: TestSnapshots.checkpoint(at: LogIndex(1)), id: 1)
        #expect(receipt.header.schemaVersion == (isGiverUpgraded ? 8 : 3))

        // The other one has what the giver lacks.
        let database = try SharedPostgres.get().makeDatabase()
        let other = TestLog()
        var strangers = LinkedPayments(seed: 9)
        if !isGiverUpgraded { other.finishUpgrade() }
        other.append(strangers.command(700))
        let before = try openStore(database, other)
        try await before.applyAll(other)
        before.close()
        #expect(try schemaVersion(database) == (isGiverUpgraded ? 3 : 8))

        let taker = try openStore(database, log)
        defer { taker.close() }
        try await taker.installSnapshot(path: directory.file())
        if !isGiverUpgraded { log.finishUpgrade() }
        log.append(payments.command(50))
        try await taker.applyAll(log)
        try await awaitMigration(database)
        #expect(try linkedCount(database) == 1_650)
        for _ in 0..<30 {
            let (filter, passes) = payments.filter()
            #expect(try await taker.all(filter, limit: 100) == payments.scan(passes))
        }
    }

    @Test func `builds an index again that an interrupted attempt has left`() throws {
        let connection = try connect(try SharedPostgres.get().makeDatabase())
        try connection.execute("CREATE TABLE numbers (n integer); INSERT INTO numbers VALUES (1), (1)")
        // Fails halfway, as a kill does, and leaves an index that is not valid.
        #expect(throws: PostgresError.self) {
            try connection.execute("CREATE UNIQUE INDEX CONCURRENTLY numbers_n ON numbers (n)")
        }
        func isValid() throws -> Bool {
            try connection.query("SELECT indisvalid FROM pg_index WHERE indexrelid = 'numbers_n'::regclass").bool(0, 0)
        }
        #expect(try !isValid())
        for _ in 0..<2 {
            try connection.buildIndex("numbers_n", on: "numbers (n)")
            #expect(try isValid())
        }
    }
}
