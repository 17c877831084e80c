import Backup
import Basics
import Foundation
import Ledger
import LedgerStore
import PostgresFixture
import Raft
import RaftLog
import Testing

import struct Security.KeyRing
import struct Security.SealingKey

/// A backup in a folder: full ones at the entries 4, 9 and 14, and log files of three entries each, from 3 through 20.
/// The full backups have the whole state and all rows.
private struct TestBackup: Sendable {
    let folder: SnapshotDirectory
    let archive: Archive
    let log: TestLog
    var position: ChainPosition
    /// Of the tables of the node that made the backup, after each entry. The state of this version is converted.
    var digests: [UInt64: String] = [:]
    /// The same with the state's.
    var recorded: [UInt64: String] = [:]
    private let scratch: String

    init() async throws {
        folder = try SnapshotDirectory()
        archive = Archive(
            target: FolderTarget(path: folder.path), clusterID: "test", key: SealingKey(bytes: Array(1...32)))
        scratch = try SharedPostgres.get().makeDatabase()
        let history = TestHistory(version: .v0_3)
        let database = try SharedPostgres.get().makeDatabase()
        log = history.log
        position = archive.newChain(after: log.last, replacing: nil, nowMicroseconds: TestCommands.start)
        let store = try openStore(database, log)
        defer { store.close() }
        let tables = RestoredDatabase(connectionString: database, owner: .init(clusterID: "test", nodeID: NodeID(1)))
        for index in 3...20 {
            try history.pay(index * 5..<index * 5 + 5, afterSeconds: Int64(index))
            try await store.applyAll(log)
            let digest = try tables.digest(at: log.last)
            digests[UInt64(index)] = "\(digest.sha256)"
            recorded[UInt64(index)] = digest.text(with: history.state.digest())
            if index % 3 == 2 { position = try archive.ship(try entries(through: log.last), after: position) }
            guard [4, 9, 14].contains(index) else { continue }
            let writer = FullBackupWriter(
                archive, nowMicroseconds: TestCommands.start + Int64(index) * 1_000_000, partBytes: 20_000)
            let state = history.state.encode()
            let made = try await store.exportBackup(atLeast: log.last, pace: .unlimited) {
                try writer.append($0)
            } checkpoint: {
                LedgerCheckpoint(clusterID: "test", index: $0, term: Term(1), membership: .none, state: state)
            }
            _ = try writer.finish(
                made.snapshot, digest: made.digest, log: position, sealingKeyID: testKey.keyID,
                capacities: history.configuration)
        }
        try archive.record(digest: recorded[17]!, at: LogIndex(17), chain: position.chain)
    }

    func entries(through last: LogIndex) throws -> [LogEntry] {
        try log.source(LogIndex(position.last).next, last, .max)
    }

    func files(_ kind: String) throws -> [String] {
        try archive.target.names(in: "test/\(kind)").map { "test/\(kind)/\($0)" }
    }

    func restore(_ goal: RestoreGoal, key: SealingKey = testKey) async throws -> RestoreReport {
        try await onOwnThread("restore") {
            try Restore.test(archive, to: goal, scratch: scratch, keys: KeyRing(key), snapshotPath: folder.file()) {
                _ in
            }
        }
    }

    func refusal(_ goal: RestoreGoal, key: SealingKey = testKey) async -> String {
        await #expect(throws: BackupError.self) { try await restore(goal, key: key) }?.description ?? ""
    }
}

@Suite(.serialized) struct `A backup` {
    @Test func `gives the tables as they were at any entry or time`() async throws {
        let backup = try await TestBackup()
        for (index, proven): (UInt64, UInt64) in [
            (4, 4), (5, 4), (7, 4), (9, 9), (13, 9), (15, 14), (17, 17), (19, 17),
        ] {
            let report = try await backup.restore(.entry(LogIndex(index)))
            #expect(report.digest == backup.digests[index] && report.provenIndex == proven)
        }
        #expect(try await backup.restore(.latest).digest == backup.digests[20])
        #expect(try await backup.restore(.time(microseconds: TestCommands.start + 11_000_000)).index == 11)
        #expect(try await backup.restore(.time(microseconds: TestCommands.start + 8_999_999)).index == 8)
        #expect(await backup.refusal(.entry(LogIndex(3))).contains("begins later, with entry 4"))
        #expect(await backup.refusal(.entry(LogIndex(21))).contains("only to entry 20"))
        #expect(await backup.refusal(.latest, key: SealingKey(bytes: Array(2...33))).hasPrefix("wrong sealing key"))
        try backup.archive.record(digest: backup.recorded[18]!, at: LogIndex(19), chain: backup.position.chain)
        #expect(await backup.refusal(.latest).hasPrefix("the digest at entry 19 is"))
    }

    @Test func `has each damaged, exchanged or missing file named`() async throws {
        let backup = try await TestBackup()
        let levels = [nil, ArchiveCheck.Blocks(keys: KeyRing(testKey), snapshotPath: backup.folder.file())]
        let files = try ["full", "parts", "log", "digests"].flatMap(backup.files)
        let needed = try backup.files("parts") + backup.files("log").dropLast()
        for (name, other) in zip(files, files.dropFirst() + files) {
            let path = backup.folder.file(name)
            let bytes = try #require(try backup.archive.target.read(name))
            var forms: [[UInt8]?] = [[], bytes.dropLast(), bytes + [0], try backup.archive.target.read(other)]
            // Magic, version, number, length, key, content, tag and hash.
            for place in [0, 8, 12, 28, 33, bytes.count / 2, bytes.count - 33, bytes.count - 1] {
                forms.append(Array(bytes[..<place]) + [bytes[place] ^ 1] + bytes[(place + 1)...])
            }
            for (number, form) in (forms + (needed.contains(name) ? [nil] : [])).enumerated() {
                if let form { try TestSnapshots.write(form, to: path) } else { try FileSystem.remove(path) }
                let faults = try ArchiveCheck(backup.archive, blocks: levels[number == 9 ? 1 : 0]).faults
                #expect(faults.count == 1 && faults[0].hasPrefix("\(name) is "), "\(name): \(faults)")
            }
            try TestSnapshots.write(bytes, to: path)
        }
        for level in levels { #expect(try ArchiveCheck(backup.archive, blocks: level).faults.isEmpty) }
    }

    @Test func `is restored around a damaged full one, and never ends early in silence`() async throws {
        let backup = try await TestBackup()
        let part = try #require(backup.files("parts").last)
        let log = try backup.files("log")[4]
        try backup.archive.target.remove(part)
        let report = try await backup.restore(.latest)
        #expect(report.digest == backup.digests[20] && report.warnings.first == "\(part) is missing")
        let warnings = report.warnings.filter { !$0.hasPrefix("rule blocked_") }
        #expect(warnings.count == 2 && warnings[1].contains("Only the tables' digest was compared"))

        let next = backup.archive.newChain(after: LogIndex(30), replacing: backup.position, nowMicroseconds: 0)
        _ = try backup.archive.ship(
            [LogEntry(index: LogIndex(31), term: Term(2), kind: .noop, payload: [])], after: next)
        #expect(await backup.refusal(.latest).contains("a gap after entry 20"))

        try backup.archive.target.remove(log)
        #expect(await backup.refusal(.latest) == "\(log) is missing. To go without what came later, use --to 14")
        #expect(try await backup.restore(.entry(LogIndex(14))).digest == backup.digests[14])
    }

    @Test func `goes on after the file of a leader that could not note it, and after retention`() async throws {
        var backup = try await TestBackup()
        let first = try backup.archive.ship(
            try backup.entries(through: backup.log.appendNoop()), after: backup.position)
        backup.position = try backup.archive.ship(
            try backup.entries(through: backup.log.appendNoop()), after: backup.position)
        #expect(backup.position == first && first.last == 21)
        _ = try backup.archive.ship(try backup.entries(through: backup.log.last), after: backup.position)

        try backup.archive.prune(BackupRetention(), nowMicroseconds: 2 * TestCommands.start)
        #expect(try ArchiveListing(backup.archive).restorable.map { $0.from.index...$0.through.index } == [9...22])
        #expect(try backup.files("log").count == 7 && Set(backup.files("parts").map { $0.dropLast(21) }).count == 2)
        #expect(try ArchiveCheck(backup.archive, blocks: nil).faults.isEmpty)
        #expect(try await backup.restore(.entry(LogIndex(10))).digest == backup.digests[10])
    }
}
