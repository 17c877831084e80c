import Backup
import Basics
import Ledger
import LedgerStore
import PostgresFixture
import Raft
import Testing

import struct Security.SealingKey

@Suite struct `The life of a backup's pieces` {
    private static let day: Int64 = 86_400_000_000

    private static func time(of file: String) -> Int64 {
        Int64(file.split(separator: "/").last?.prefix(20) ?? "") ?? 0
    }

    private func archive(_ target: any BackupTarget, key: UInt8 = 1) -> Archive {
        Archive(target: target, clusterID: "test", key: SealingKey(bytes: [UInt8](repeating: key, count: 32)))
    }

    /// Makes a full backup on each of the days, and then calls `check` with the day and its time.
    private func backUp(
        on days: [Int64], paying: [Int64], to archiveOfDay: (Int64) -> Archive, check: (Int64, Int64) throws -> Void
    ) async throws {
        let history = TestHistory()
        let log = history.log
        let store = try openStore(try SharedPostgres.get().makeDatabase(), log)
        defer { store.close() }
        var position = archiveOfDay(0).newChain(after: log.last, replacing: nil, nowMicroseconds: TestCommands.start)
        for day in days {
            let current = archiveOfDay(day)
            let now = TestCommands.start + day * Self.day
            if (try? current.checkEnd(at: position)) == nil {
                position = current.newChain(after: log.last, replacing: position, nowMicroseconds: now)
            }
            if paying.contains(day) {
                let number = Int(log.last.rawValue)
                try history.pay(number * 5..<number * 5 + 5, afterSeconds: Int64(number))
                position = try current.ship(try log.source(log.last, log.last, .max), after: position)
            }
            try await store.applyAll(log)
            let writer = FullBackupWriter(current, nowMicroseconds: now)
            let state = history.state.encodeHead()
            try writer.add(RecordSource(history.state), pace: .unlimited)
            let made = try await store.exportBackup(atLeast: log.last, pace: .unlimited, sink: writer.pieces) {
                try writer.append($0)
            } checkpoint: {
                LedgerCheckpoint(clusterID: "test", index: $0, term: Term(1), membership: .none, state: state)
            }
            _ = try writer.finish(
                made.snapshot, digest: made.digest, log: position, sealingKeyID: testKey.keyID,
                capacities: history.configuration)
            try check(day, now)
        }
    }

    @Test func `lasts as long as each backup under a rule that deletes by age`() async throws {
        let directory = try SnapshotDirectory()
        let term = 6 * Self.day
        defer { withExtendedLifetime(directory) {} }
        let folder = FolderTarget(path: directory.path)
        let ruled = archive(
            LockedFolder(folder: folder, termsOfFile: { [.ends(microseconds: Self.time(of: $0) + term)] }))
        try await backUp(on: [0, 2, 4, 6, 8, 10, 12], paying: [0, 8], to: { _ in ruled }) { day, now in
            let renewal = try PieceRenewal(ruled, hours: nil, nowMicroseconds: now)
            #expect(renewal.hours == 72 && !renewal.isGuessed)
            try renewal.run(pace: .unlimited) { true }
            let pieces = try folder.names(in: "test/pieces")
            if day == 2 { #expect(pieces.allSatisfy { Self.time(of: $0) < now }) }
            for kind in ["test/full", "test/parts", "test/needs", "test/pieces"] {
                for name in try folder.names(in: kind) where Self.time(of: name) + term <= now {
                    try folder.remove("\(kind)/\(name)")
                }
            }
            let faults = try ArchiveCheck(ruled, blocks: nil).faults
            #expect(faults.isEmpty, "day \(day)")
        }
    }

    @Test func `is renewed only where it may end, and one copy stays`() async throws {
        let directory = try SnapshotDirectory()
        defer { withExtendedLifetime(directory) {} }
        let folder = FolderTarget(path: directory.path)
        let plain = archive(folder)
        let silent = archive(LockedFolder(folder: folder, termsOfFile: { _ in [.unknown] }))
        try await backUp(on: [0, 1], paying: [0], to: { _ in plain }, check: { _, _ in })
        let now = TestCommands.start + Self.day
        let first = try folder.names(in: "test/pieces")
        let cases: [(Archive, Int?, Int)] = [
            (plain, nil, 1), (silent, 0, 1), (silent, 25, 1), (silent, nil, 2), (plain, 1, 2),
        ]
        for (source, hours, copies) in cases {
            try PieceRenewal(source, hours: hours, nowMicroseconds: now).run(pace: .unlimited) { true }
            #expect(try folder.names(in: "test/pieces").count == copies * first.count)
        }
        // A damaged copy neither hides nor replaces a sound one.
        let copy = try folder.names(in: "test/pieces")[first.count]
        try folder.remove("test/pieces/\(copy)")
        try folder.create("test/pieces/\(copy)", [1, 2, 3])
        #expect(try ArchiveCheck(plain, blocks: nil).faults.isEmpty)
        try plain.prune(BackupRetention(), nowMicroseconds: now)
        let left = try folder.names(in: "test/pieces")
        #expect(left.count == first.count)
        #expect(Set(left).intersection(first) == [first[0]])
        #expect(try ArchiveCheck(plain, blocks: nil).faults.isEmpty)
    }

    @Test(arguments: [true, false])
    func `ends with the last backup that has them, also under an earlier key`(knowsNeeds: Bool) async throws {
        let directory = try SnapshotDirectory()
        defer { withExtendedLifetime(directory) {} }
        let folder = FolderTarget(path: directory.path)
        let old = archive(folder)
        let new = archive(folder, key: 2)
        let days: [Int64] = [0, 30, 31, 45]
        try await backUp(on: days, paying: days, to: { $0 <= 30 ? old : new }, check: { _, _ in })
        let pieces = try folder.names(in: "test/pieces")
        let log = try folder.names(in: "test/log")
        for name in try folder.names(in: "test/needs") where !knowsNeeds { try folder.remove("test/needs/\(name)") }
        try new.prune(BackupRetention(), nowMicroseconds: TestCommands.start + 45 * Self.day)
        let gone = Set(pieces).subtracting(try folder.names(in: "test/pieces"))
        #expect(gone.isEmpty != knowsNeeds)
        #expect(try folder.names(in: "test/log") == Array(log.dropFirst(knowsNeeds ? 1 : 0)))
        let check = try ArchiveCheck(old, blocks: nil)
        #expect(check.fullBackups == 1)
        #expect(check.faults.allSatisfy { $0.hasPrefix("wrong backup key") || $0.hasPrefix("test/needs") })
    }
}
