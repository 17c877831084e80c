import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Testing

@Suite(.serialized) struct `Remembered pieces` {
    @Test func `give the digest of all rows, whatever has changed`() async throws {
        let tables = try await PiecedTables()
        defer { tables.store.close() }
        var before = try await tables.store.pieces()
        #expect(try await tables.store.rememberedPieces(of: .transactions, from: 0).pieces.count >= 3)
        var random = SeededRandom(seed: 1)
        for step in 0..<8 {
            let place = step * 200 + random.next(below: 100)
            let rows = "log_index = 2 AND position BETWEEN \(place) AND \(place + 150)"
            switch step % 4 {
            case 0: try await tables.pay([2 * place + 1])
            case 1: try connect(tables.database).execute("UPDATE transactions SET score = 0.125 WHERE \(rows)")
            case 2: try connect(tables.database).execute("DELETE FROM transactions WHERE \(rows)")
            default: try await tables.pay([10_000 + step])
            }
            let digest = try await tables.store.digestNow(tables.log)
            #expect(try tables.trueDigest() == digest.sha256)
            let after = try await tables.store.pieces()
            let same = Set(after).intersection(before).filter { $0.piece.table == .transactions }
            #expect(after != before && !same.isEmpty)
            before = after
        }
        let erasure = PrivacyChange.erase(request: 1, userKeys: [UInt64.max], payments: 0)
        tables.log.append(.change(timeMicroseconds: TestCommands.start, author: "ada", erasure))
        let digest = try await tables.store.digestNow(tables.log)
        #expect(try tables.trueDigest() == digest.sha256)
        #expect(try connect(tables.database).query("TABLE piece_touches").rowCount == 0)
    }

    @Test func `are read only by a full verification, and not copied if they have changed in secret`() async throws {
        let (tables, folder) = (try await PiecedTables(), try SnapshotDirectory())
        defer { tables.store.close() }
        let before = try await tables.store.digestNow(tables.log).sha256
        try PiecedTables.alterInSecret(tables.database)
        #expect(try await tables.store.digestNow(tables.log).sha256 == before)
        await #expect(throws: AlteredPiece.self) { try await tables.lend(to: folder.file()) }
        let index = tables.log.append(.verify(timeMicroseconds: TestCommands.start, id: .max))
        tables.store.commitAdvanced(to: index)
        #expect(try await tables.store.digest(at: index, deadline: soon).sha256 != before)
    }

    @Test func `are installed from where an interruption has left them, and are not read meanwhile`() async throws {
        let (tables, folder) = (try await PiecedTables(), try SnapshotDirectory())
        defer { tables.store.close() }
        let (path, database) = (folder.file("incoming-1.part"), try SharedPostgres.get().makeDatabase())
        let pieces = try await tables.lend(to: path).pieces
        try TestSnapshots.write([1], to: folder.file("pieces/\(pieces[2].digest)"))
        let first = try openStore(database, tables.log)
        await #expect(throws: LedgerStoreError.self) { try await first.installSnapshot(path: path) }
        await #expect(throws: LedgerStoreError.self) { try await first.labels(of: []) }
        first.close()
        let left = try TestSnapshots.position(database)
        #expect(left.applied == .zero)
        #expect(Int(left.counted) == pieces[0].rows + pieces[1].rows)
        func writer(ofRow row: Int) throws -> String {
            try connect(database).query("SELECT xmin::text FROM transactions ORDER BY id OFFSET \(row) LIMIT 1").text(
                0, 0)
        }
        let kept = try writer(ofRow: pieces[0].rows)
        try PiecedTables.alterInSecret(database)

        let again = try await tables.lend(to: path)
        #expect(again.fetched == 1)
        let second = try openStore(database, tables.log) { $0.firstSnapshotPath = path }
        defer { second.close() }
        try await second.waitUntilReady(deadline: soon)
        #expect(try writer(ofRow: pieces[0].rows) == kept)
        #expect(second.progress.lacksPartitions == false)
        try await tables.pay([1])
        let digest = try await second.digestNow(tables.log).sha256
        try await tables.store.applyAll(tables.log)
        let both = [try tables.trueDigest(), try tables.trueDigest(of: database)]
        #expect(both == [digest, digest])
    }

    @Test func `stay on loan through a small request each minute`() async throws {
        let tables = try await PiecedTables()
        defer { tables.store.close() }
        var renewal = PieceLoan.Renewal(try await tables.store.pieces())
        let start = ContinuousClock.now
        let asked: [Int?] = [0, 59, 60].map { (seconds: Int) in renewal.due(now: start + .seconds(seconds))?.rows }
        #expect(asked == [0, nil, 0])
    }

    @Test func `leave a database before an older backup is restored, and come again with the upgrade`() async throws {
        let tables = try await PiecedTables()
        tables.store.close()
        try RestoredDatabase(connectionString: tables.database, owner: .init(clusterID: "test", nodeID: NodeID(1)))
            .prepareForBackupWithoutPieces()
        #expect(try connect(tables.database).query("SELECT max(version) FROM schema_migrations").int4(0, 0) == 4)
        try connect(tables.database).execute("UPDATE ledger SET applied_index = 0, transactions = 0")
        let store = try openStore(tables.database, tables.log)
        defer { store.close() }
        try await store.applyAll(tables.log)
        let again = try await store.pieces()
        #expect(again.withRows.count >= 3)
    }

    @Test func `are decoded as they were encoded, or refused`() throws {
        var random = SeededRandom(seed: 2)
        for _ in 0..<500 {
            var writer = ByteWriter()
            writer.put("labels", UInt128(random.next(below: 9)), UInt128(9), String(repeating: "a", count: 64))
            writer.put(UInt32(random.next(below: 9)), UInt32(21))
            var bytes = writer.bytes
            #expect(try PieceSummary(decoding: bytes).encoded == bytes)
            let place = random.next(below: bytes.count)
            bytes[place] = UInt8(random.next(below: 256))
            guard let summary = try? PieceSummary(decoding: bytes) else { continue }
            #expect(summary.encoded == bytes && !summary.digest.contains("/"))
        }
    }

    @Test func `come with an estimate of the time that is left`() {
        let start = ContinuousClock.now
        var estimate = Estimate(totalBytes: 100_000_000, now: start)
        let texts = [estimate.text(at: 0, now: start), estimate.text(at: 20_000_000, now: start + .seconds(10))]
        #expect(texts == ["0 of 100 MB", "20 of 100 MB, about 40 s left"])
    }
}
