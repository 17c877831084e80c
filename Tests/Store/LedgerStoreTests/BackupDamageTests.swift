import Backup
import Basics
import Ledger
import LedgerStore
import Raft
import Testing

import struct Security.SHA256Digest
import struct Security.SealingKey

@Suite(.serialized) struct BackupDamageTests {
    /// More pieces than a backup reads at random.
    private func pieces() throws -> [(summary: PieceSummary, rows: [UInt8])] {
        try (0..<40).map { (number: UInt8) in
            var writer = ByteWriter()
            writer.put(
                "labels", UInt128(number), UInt128(number), "\(SHA256Digest(of: [number]))", UInt32(1), UInt32(1))
            return (try PieceSummary(decoding: writer.bytes), [number])
        }
    }

    @Test func `a backup that meets a damaged piece reads all, and writes the damaged ones again`() async throws {
        let cluster = try BackedUpCluster()
        try await cluster.backUp(paying: 1)
        let sound = try cluster.files("pieces")
        let all = try pieces()
        func writer(afterMicroseconds time: Int64) -> PieceWriter {
            FullBackupWriter(cluster.archive, nowMicroseconds: cluster.now + time).pieces
        }
        for piece in all { try writer(afterMicroseconds: 1).add(piece.rows, as: piece.summary) }
        for file in try cluster.files("pieces") where !sound.contains(file) { try TestSnapshots.write([], to: file) }
        #expect(try writer(afterMicroseconds: 2).lacking(among: all.map(\.summary)).count == 40)

        try TestSnapshots.write([], to: sound[0])
        #expect(try cluster.faults().count == 1 && cluster.files("damage").count == 41)
        try await cluster.backUp()
        try cluster.archive.prune(BackupRetention(), nowMicroseconds: cluster.now)
        #expect(try cluster.faults().isEmpty && cluster.files("damage").isEmpty)
    }

    /// Hides one damaged piece among 40, and says how often 10 backups notice it.
    private func findings(in cluster: BackedUpCluster, afterMicroseconds time: Int64 = 2) throws -> Int {
        let all = try pieces()
        let before = try cluster.files("pieces")
        let notes = try cluster.files("damage")
        let writer = FullBackupWriter(cluster.archive, nowMicroseconds: cluster.now + 1).pieces
        for piece in all { try writer.add(piece.rows, as: piece.summary) }
        let added = try cluster.files("pieces").filter { !before.contains($0) }
        defer { for file in added { try? FileSystem.remove(file) } }
        try TestSnapshots.write([], to: added[0])
        return try (0..<10).count { _ in
            let next = FullBackupWriter(cluster.archive, nowMicroseconds: cluster.now + time).pieces
            let lacking = try next.lacking(among: all.map(\.summary))
            for file in try cluster.files("damage") where !notes.contains(file) { try FileSystem.remove(file) }
            return lacking.count == 1
        }
    }

    @Test func `a single damaged piece is found within a week`() async throws {
        let cluster = try BackedUpCluster()
        try await cluster.backUp(paying: 1)
        #expect(try findings(in: cluster) < 10)
        #expect(try findings(in: cluster, afterMicroseconds: 7 * 86_400_000_000) == 10)
    }

    @Test(arguments: [("pieces", false), ("pieces", true), ("log", false), ("parts", false)])
    func `after any damage the next backup trusts no piece, and the one after it does again`(
        folder: String, isMissing: Bool
    ) async throws {
        let cluster = try BackedUpCluster()
        for _ in 0..<2 { try await cluster.backUp(paying: 1) }
        let file = try #require(try cluster.files(folder).last)
        if isMissing { try FileSystem.remove(file) } else { try TestSnapshots.write([], to: file) }
        #expect(try !cluster.faults().isEmpty)
        try cluster.archive.prune(BackupRetention(), nowMicroseconds: cluster.now)
        #expect(try findings(in: cluster) == 10)
        #expect(try cluster.archive.hasUnheededDamage())
        try await cluster.backUp(paying: 1)
        #expect(try !cluster.archive.hasUnheededDamage())
        try cluster.archive.prune(BackupRetention(), nowMicroseconds: cluster.now)
        #expect(try findings(in: cluster) < 10)
    }

    @Test func `missing files undo no erasure and no hold`() async throws {
        let cluster = try BackedUpCluster()
        try await cluster.backUp(paying: 5)
        let goal = RestoreGoal.entry(cluster.last)
        try cluster.erase(1)
        try cluster.erase(2)
        try cluster.history.make(PrivacyChange.hold(userKeys: [3], sealedUser: [1], reason: "case 7"))
        try cluster.ship()
        try FileSystem.remove(try cluster.files("erasures")[0])
        let fromLog = try await cluster.restore(cluster.plan(goal))
        #expect(fromLog.report.transactions == 3 && fromLog.holds == ["case 7"] && fromLog.report.warnings.isEmpty)

        try TestSnapshots.write([], to: try cluster.files("erasures")[0])
        #expect(try !cluster.faults().isEmpty)
        try await cluster.backUp(paying: 1)
        #expect(try cluster.faults().isEmpty)

        for file in try cluster.files("erasures") + [cluster.files("log")[1]] { try FileSystem.remove(file) }
        #expect(try cluster.faults().count { $0.contains("erasures/") } == 2)
        let listed = try await cluster.restore(cluster.plan(goal))
        #expect(listed.report.transactions == 3 && listed.holds == ["case 7"] && listed.report.warnings.isEmpty)

        try FileSystem.remove(try cluster.files("privacy")[1])
        let warnings = try await cluster.restore(cluster.plan(goal)).report.warnings
        #expect(warnings.joined().contains(/erasure 1 is missing.*erasure 2 is missing.*legal holds may be missing/))
    }

    @Test func `an erasure that only the log has does not pass for an older one that is lost`() async throws {
        let cluster = try BackedUpCluster()
        try await cluster.backUp(paying: 5)
        let goal = RestoreGoal.entry(cluster.last)
        for customer in 1...3 {
            try cluster.pay()
            try cluster.erase(customer)
            try cluster.ship()
        }
        let erasures = try cluster.files("erasures")
        for file in [erasures[0], erasures[2], try cluster.files("log")[1]] { try FileSystem.remove(file) }
        let report = try await cluster.restore(cluster.plan(goal)).report
        #expect(report.erasures == 2 && report.warnings.joined().contains("erasure 1 is missing"))
    }

    @Test func `one file that the target does not give hides no other backup`() async throws {
        let cluster = try BackedUpCluster()
        for _ in 0..<2 { try await cluster.backUp(paying: 1) }
        let folder = FolderTarget(path: cluster.folder.path)
        let names = try folder.names(in: "test/full")
        func archive(without names: [String]) -> Archive {
            let target = LockedFolder(
                folder: folder, archived: Set(names.flatMap { ["test/full/\($0)", "test/needs/\($0)"] }))
            return Archive(target: target, clusterID: "test", key: SealingKey(bytes: Array(1...32)))
        }
        let listing = try ArchiveListing(archive(without: [names[0]]))
        #expect(listing.fullBackups.map(\.transactions) == [2] && listing.warnings.count == 1)
        #expect(throws: BackupError.self) { try archive(without: names).checkIsOwn() }
    }

    @Test func `a time is refused where the clock was ahead`() async throws {
        let cluster = try BackedUpCluster()
        try await cluster.backUp(paying: 1)
        let before = (time: cluster.now, entry: cluster.last)
        for jump: Int64 in [0, 7_200, -7_200] {
            cluster.clock += jump
            try cluster.pay(10)
            try cluster.ship()
        }
        #expect(try cluster.plan(.time(microseconds: before.time)).last == before.entry)
        #expect(cluster.refusal(.time(microseconds: cluster.now + 1)).contains(/clock has jumped.*--to 33,/))
        try TestSnapshots.write([], to: try cluster.files("log")[3])
        #expect(try cluster.plan(.time(microseconds: before.time)).warnings.joined().contains("a jump of the clock"))
        let chain = try #require(cluster.position).chain
        #expect(try cluster.archive.timeForNewChain(nowMicroseconds: 5) == chain + 1)
    }
}
