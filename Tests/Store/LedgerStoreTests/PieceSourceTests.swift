import Basics
import LedgerStore
import PostgresFixture
import Raft
import Testing

@Suite(.serialized) struct `Pieces that go straight into the database` {
    /// Returns a store whose database has the first two pieces.
    private func interrupt(_ tables: PiecedTables, in database: String, path: String) async throws -> LedgerStore {
        let (store, source) = (try openStore(database, tables.log), try await tables.source(at: path, endingAfter: 2))
        await #expect(throws: LentPieces.Gone.self) {
            try await store.installSnapshot(path: path, rows: source.rows)
        }
        try await store.waitUntilReady(deadline: soon)
        await #expect(throws: LedgerStoreError.self) { try await store.labels(of: []) }
        let left = try TestSnapshots.position(database)
        #expect(left.applied == .zero)
        #expect(Int(left.counted) == source.pieces[0].rows + source.pieces[1].rows)
        return store
    }

    @Test func `stay for the next snapshot if the leader goes away`() async throws {
        let (tables, folder) = (try await PiecedTables(), try SnapshotDirectory())
        defer { tables.store.close() }
        let (path, database) = (folder.file("incoming-1.part"), try SharedPostgres.get().makeDatabase())
        let store = try await interrupt(tables, in: database, path: path)
        defer { store.close() }
        try await tables.pay([4_001])
        let source = try await tables.source(at: path)
        try await store.installSnapshot(path: path, rows: source.rows)
        #expect(source.fetched.withLock { $0 } == source.pieces.count - 2)
        #expect(try tables.trueDigest(of: database) == tables.trueDigest())
    }

    @Test func `make room for the log if the next leader has all of it`() async throws {
        let (tables, folder) = (try await PiecedTables(), try SnapshotDirectory())
        defer { tables.store.close() }
        let database = try SharedPostgres.get().makeDatabase()
        let store = try await interrupt(tables, in: database, path: folder.file("incoming-1.part"))
        defer { store.close() }
        // This prepares a statement with a type that is about to be replaced.
        await #expect(throws: LedgerStoreError.self) { try await store.labels(of: [TestCommands.id(0)]) }
        try await store.applyAll(tables.log)
        #expect(try tables.trueDigest(of: database) == tables.trueDigest())
        #expect(store.progress.transactions == 2_000 && !store.progress.isPartial)
        for _ in 0..<20 { #expect(try await store.labels(of: [TestCommands.id(0)]).isEmpty) }
    }

    @Test func `need no files after a crash, unless the database is lost too`() async throws {
        let (tables, folder) = (try await PiecedTables(), try SnapshotDirectory())
        defer { tables.store.close() }
        let (path, database) = (folder.file("incoming-1.part"), try SharedPostgres.get().makeDatabase())
        let first = try openStore(database, tables.log)
        try await first.installSnapshot(path: path, rows: try await tables.source(at: path).rows)
        try await tables.pay([1])
        try await first.applyAll(tables.log)
        first.close()

        let second = try openStore(database, tables.log) { $0.firstSnapshotPath = path }
        defer { second.close() }
        try await second.waitUntilReady(deadline: soon)
        #expect(second.appliedIndex == tables.log.last && !second.progress.isPartial && !second.isInstalling)
        #expect(try tables.trueDigest(of: database) == tables.trueDigest())

        let empty = try openStore(try SharedPostgres.get().makeDatabase(), tables.log) { $0.firstSnapshotPath = path }
        defer { empty.close() }
        let error = await #expect(throws: LedgerStoreError.self) { try await empty.waitUntilReady(deadline: soon) }
        #expect(error?.description.contains("there is no file for") == true)
    }
}
