import Backup
import Basics
import Ledger
import LedgerStore
import PostgresFixture
import Raft
import Testing

import struct Security.KeyRing
import struct Security.SealingKey

/// A folder that does not delete one file, and may tell of terms.
struct LockedFolder: BackupTarget {
    let folder: FolderTarget
    var locked = ""
    /// They can't be read, as in an archive class.
    var archived: Set<String> = []
    var termsOfFile: @Sendable (String) -> [FileTerm] = { _ in [] }

    var description: String { folder.description }
    func create(_ name: String, _ bytes: [UInt8]) throws { try folder.create(name, bytes) }
    func read(_ name: String) throws -> [UInt8]? {
        guard !archived.contains(name) else { throw BackupError.damage("\(name) is archived", isWithheld: true) }
        return try folder.read(name)
    }
    func exists(_ name: String) throws -> Bool { try folder.exists(name) }
    func names(in name: String, after: String, before: String?) throws -> [String] {
        try folder.names(in: name, after: after, before: before)
    }
    func terms(of name: String) -> [FileTerm] { termsOfFile(name) }
    func remove(_ name: String) throws {
        guard name != locked else { throw BackupError("it is locked") }
        try folder.remove(name)
    }
}

@Suite struct `A backup in pieces` {
    @Test func `stores each once, and stays whole through merges, losses and pruning`() async throws {
        let (folder, history, key) = (try SnapshotDirectory(), TestHistory(), SealingKey(bytes: Array(1...32)))
        let (log, target) = (history.log, FolderTarget(path: folder.path))
        let archive = Archive(target: target, clusterID: "test", key: key)
        let store = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { store.close() }
        let (scratch, later) = (try SharedPostgres.get().makeDatabase(), 2 * TestCommands.start)
        var position = archive.newChain(after: log.last, replacing: nil, nowMicroseconds: TestCommands.start)
        var fulls: [FullBackup] = []
        func backUp(paying entries: Int) async throws {
            for _ in 0..<entries {
                let number = Int(log.last.rawValue)
                try history.pay(number * 5..<number * 5 + 5, afterSeconds: Int64(number))
                position = try archive.ship(try log.source(log.last, log.last, .max), after: position)
            }
            try await store.applyAll(log)
            let writer = FullBackupWriter(archive, nowMicroseconds: TestCommands.start + Int64(fulls.count))
            try writer.add(RecordSource(history.state), pace: .unlimited)
            let state = history.state.encodeHead()
            let made = try await store.exportBackup(atLeast: log.last, pace: .unlimited, sink: writer.pieces) {
                try writer.append($0)
            } checkpoint: {
                LedgerCheckpoint(clusterID: "test", index: $0, term: Term(1), membership: .none, state: state)
            }
            fulls.append(
                try writer.finish(
                    made.snapshot, digest: made.digest, log: position, sealingKeyID: testKey.keyID,
                    capacities: history.configuration))
        }
        func files(_ kind: String) throws -> [String] { try target.names(in: "test/\(kind)") }
        func faults() throws -> [String] {
            try ArchiveCheck(archive, blocks: .init(keys: KeyRing(testKey), snapshotPath: folder.file())).faults
        }
        func restored(_ goal: RestoreGoal) async throws -> String {
            try await onOwnThread("restore") {
                try Restore.test(
                    archive, to: goal, scratch: scratch, keys: KeyRing(testKey), snapshotPath: folder.file()
                ) { _ in }.digest
            }
        }

        try await backUp(paying: 1)
        try await backUp(paying: 6)
        let between = try await restored(.entry(LogIndex(6)))
        try archive.mergeLog(nowMicroseconds: later)
        #expect(try [files("log").count, files("merged").count] == [1, 1])
        let merged = try await restored(.entry(LogIndex(6)))
        #expect(merged == between)

        let stored = try files("pieces")
        try await backUp(paying: 0)
        #expect(try files("pieces") == stored)
        try target.remove("test/pieces/\(stored[stored.count - 1])")
        #expect(try faults().count == 1)
        try await backUp(paying: 0)
        #expect(try faults() == [])

        let locked = Archive(
            target: LockedFolder(folder: target, locked: "test/full/\(fulls[0].name)"), clusterID: "test", key: key)
        #expect(throws: BackupError("1 old files are not deleted: it is locked")) {
            try locked.prune(BackupRetention(), nowMicroseconds: later)
        }
        #expect(try files("full").count == 3)
        #expect(try faults() == [])
        try archive.prune(BackupRetention(), nowMicroseconds: later)
        #expect(try files("pieces").count < stored.count)
        #expect(try files("merged").isEmpty)
        #expect(try faults().isEmpty)
        let latest = try await restored(.latest)
        #expect(latest == fulls[3].digest)
    }
}
