import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import TestSupport
import Testing

@Suite struct TableChangeTests {
    @Test func `an upgrade waits for no lock, and names its holder`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        log.append(.change(timeMicroseconds: TestCommands.start, author: "ada", VersionChange(to: .v0_2)))
        let old = try openStore(database, log)
        try await old.applyAll(log)
        let other = try connect(database)
        try await eventually { try other.query("SELECT bool_and(is_finished) FROM background_steps").bool(0, 0) }
        old.close()
        let name = try other.query("SELECT current_database()::text").text(0, 0)
        try other.execute("ALTER DATABASE \(name) SET standard_conforming_strings = off")
        try other.execute("ALTER TABLE labels ALTER verdict SET NOT NULL; SET application_name = report")
        try other.execute("BEGIN; SELECT FROM labels; LOCK alerts IN SHARE UPDATE EXCLUSIVE MODE")

        let store = try openStore(database, log)
        defer { store.close() }
        log.append(PiecedTables.payments(0..<3))
        log.finishUpgrade()
        log.append(PiecedTables.payments(3..<6))
        try await store.applyAll(log)
        #expect(store.progress.lockWait?.contains(/table labels, held by process \d+ report/) == true)
        try other.execute("COMMIT")
        try await eventually { store.progress.lockWait == nil }
        #expect(try other.query("SELECT count(*) FROM pg_trigger WHERE tgrelid = 'alerts'::regclass").int8(0, 0) == 3)
    }

    @Test func `no piece is remembered while a trigger is missing`() async throws {
        let tables = try await PiecedTables()
        defer { tables.store.close() }
        let other = try connect(tables.database)
        try other.execute("DROP TRIGGER pieces_updated ON transactions")
        let before = try await tables.store.pieces()
        try other.execute("UPDATE transactions SET score = 0.125 WHERE position = 7")
        #expect(try await tables.store.pieces() != before)
    }
}
