import Foundation
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import TestSupport
import Testing

@Suite(.serialized) struct BadPageTests {
    private let server: PostgresInstance
    private let database: String
    private let log = TestLog()
    private let payments = Piece(table: .transactions)

    init() async throws {
        server = try PostgresInstance()
        database = try server.makeDatabase()
        log.finishUpgrade()
        log.append(PiecedTables.payments(0..<300))
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
    }

    private static let partition = "(SELECT tableoid FROM transactions LIMIT 1)"
    private static let primaryKey = "(SELECT indexrelid FROM pg_index WHERE indisprimary AND indrelid = \(partition))"

    /// Overwrites the header of a page, and opens the store.
    private func spoil(_ relation: String = partition, page: UInt64 = 1) async throws -> LedgerStore {
        let connection = try connect(database)
        let path = try connection.query(
            "SELECT current_setting('data_directory') || '/' || pg_relation_filepath(\(relation))"
        ).text(0, 0)
        try connection.execute("CHECKPOINT")
        server.stop()
        let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
        try file.seek(toOffset: 8_192 * page)
        try file.write(contentsOf: Data(repeating: 0xEE, count: 24))
        try file.close()
        try server.start()
        let store = try openStore(database, log)
        try await store.applyAll(log)
        return store
    }

    private func read(_ store: LedgerStore) async throws -> PieceContent {
        try await store.content(of: payments, at: ApplyHold(store, at: log.last, for: .seconds(60)))
    }

    @Test func `a salvage gives up the rows of that page alone, and only if it may`() async throws {
        let onPage = try connect(database)
            .query("SELECT count(*) FROM transactions WHERE ctid >= '(1,0)' AND ctid < '(2,0)'").int8(0, 0)
        let store = try await spoil()
        defer { store.close() }
        await #expect(throws: LedgerStoreError.self) { try await store.digestNow(log) }
        #expect(store.progress.hasBadPage)
        await #expect(throws: PostgresError.self) { try await store.salvage(mayLoseRows: false) }
        #expect(store.progress.hasBadPage)
        try await store.salvage(mayLoseRows: true)
        _ = try await read(store)
        #expect(store.progress.fault == nil && onPage > 0)
        #expect(try await store.rebuildDerivedTables() == Int(onPage))
        #expect(store.progress.transactions == 300 - Int(onPage))
    }

    @Test func `a repair leaves no bad page in an index that nothing has read`() async throws {
        let store = try await spoil(Self.primaryKey)
        defer { store.close() }
        try await store.rebuildDerivedTables()
        let connection = try connect(database)
        try connection.execute("SET enable_seqscan = off; SET enable_sort = off")
        #expect(try connection.query("SELECT id FROM transactions ORDER BY id").rowCount == 300)
    }

    @Test func `a repair finds and cures a bad page in the catalog of pieces`() async throws {
        let store = try await spoil("'piece_edition'", page: 0)
        defer { store.close() }
        await #expect(throws: PostgresError.self) { try await store.rebuildDerivedTables() }
        #expect(store.progress.hasBadPage)
        try await store.salvage(mayLoseRows: false)
        #expect(try await store.digestNow(log).transactions == 300)
    }

    @Test func `an entry that needs a bad page of an index waits for the repair`() async throws {
        try connect(database).execute("DELETE FROM transactions WHERE position = 0")
        let store = try await spoil(Self.primaryKey)
        defer { store.close() }
        store.commitAdvanced(to: log.append(PiecedTables.payments(0..<1)))
        try await eventually { store.progress.hasBadPage }
        try await store.salvage(mayLoseRows: false)
        try await store.applyAll(log)
        try await store.rebuildDerivedTables()
        #expect(store.progress.transactions == 300)
    }

    @Test func `a snapshot replaces the table`() async throws {
        let leader = try await PiecedTables()
        defer { leader.store.close() }
        let folder = try SnapshotDirectory()
        try await leader.lend(to: folder.file())
        let store = try await spoil()
        defer { store.close() }
        try await store.installSnapshot(path: folder.file())
        #expect(try leader.trueDigest(of: database) == leader.trueDigest() && store.progress.fault == nil)
    }

    @Test func `a wrong count of payments is a fault until they are counted again`() async throws {
        try connect(database).execute("UPDATE ledger SET transactions = 301")
        let store = try openStore(database, log)
        defer { store.close() }
        let folder = try SnapshotDirectory()
        let checkpoint = TestSnapshots.checkpoint(at: log.last)
        await #expect(throws: LedgerSnapshotError.self) {
            try await store.exportSnapshot(to: folder.file(), checkpoint: checkpoint, id: 1)
        }
        #expect(store.progress.fault == .miscount)
        try await store.rebuildDerivedTables()
        #expect(try await store.exportSnapshot(to: folder.file(), checkpoint: checkpoint, id: 2).transactions == 300)
        #expect(store.progress.fault == nil)
    }
}
