import Backup
import Basics
import Detection
import Ledger
import LedgerStore
import Raft
import Testing

import struct Security.KeyRing

extension BackedUpCluster {
    /// Gives these records 1,000 bytes of this value, or removes them. A payment follows, so that the log's time moves on.
    fileprivate func set(_ numbers: Range<UInt64>, to value: UInt8?) throws {
        try pay()
        history.changeRecords { records in
            for number in numbers {
                records[bytes: RecordKey(.key, number)] = value.map { Array(repeating: $0, count: 1_000) } ?? []
            }
        }
        try pay()
    }

    fileprivate func faultsInBlocks() throws -> [String] {
        try ArchiveCheck(archive, blocks: .init(keys: KeyRing(testKey), snapshotPath: folder.file())).faults
    }

    fileprivate func expectRestorable() async throws {
        #expect(try faultsInBlocks() == [])
        let report = try await restore(plan()).report
        #expect(report.digest.hasSuffix("\(history.state.digest())") && report.warnings.isEmpty)
    }

    /// Makes a backup, and returns what it has written in whole 100 kB.
    fileprivate func cost() async throws -> Int { try #require(try await backUp().writtenBytes) / 100_000 }
}

@Suite(.serialized) struct RecordBackupTests {
    private func clusterWithOneMegabyte() async throws -> BackedUpCluster {
        let cluster = try BackedUpCluster()
        try cluster.set(0..<1_000, to: 1)
        #expect(try await cluster.cost() == 10)
        return cluster
    }

    @Test(arguments: [1_000, 10_000])
    func `a backup costs what has changed, whatever the size of the state`(count: UInt64) async throws {
        let cluster = try BackedUpCluster()
        try await cluster.backUp(paying: 1)
        try cluster.set(0..<count, to: 1)
        try await cluster.backUp()
        try cluster.set(0..<200, to: 2)
        try cluster.set(300..<320, to: nil)
        #expect(try await cluster.cost() == 2)
        #expect(try await cluster.cost() == 0)
        try cluster.pay(3)
        try cluster.ship()
        try await cluster.expectRestorable()
    }

    @Test func `changes are merged with their removals, and pay for a new base in the end`() async throws {
        let cluster = try await clusterWithOneMegabyte()
        var costs: [Int] = []
        for round: UInt64 in 0..<14 {
            try cluster.set(round * 30..<round * 30 + 30 + round / 13 * 200, to: 2)
            try cluster.set(900 + round..<901 + round, to: nil)
            costs.append(try await cluster.cost())
            if round == 9 { try await cluster.expectRestorable() }
        }
        #expect(costs == [0, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 10])
        try cluster.archive.prune(BackupRetention(), nowMicroseconds: 2 * cluster.now)
        try await cluster.expectRestorable()
    }

    /// The keys are so small that each erasure names all references of its shard.
    @Test func `erased references in many shards cost no new base`() async throws {
        let cluster = try BackedUpCluster()
        let keys = (1...UInt64(1_000)).map { RecordKey(.key, 1 << 40 + $0, 1) }
        let storage = StateStorage(
            directory: cluster.folder.path, configuration: LedgerConfiguration(), cacheBytes: 1 << 24)
        cluster.history.changeRecords { $0 = Records(in: storage.makeRecordStorage()) }
        try cluster.pay()
        cluster.history.changeRecords { records in
            for key in keys { records[bytes: key] = Array(repeating: 1, count: 1_000) }
        }
        try cluster.pay()
        #expect(try await cluster.cost() == 10)
        for round in 0..<10 {
            try cluster.pay()
            try cluster.history.changeRecords { records in
                for key in keys[(round * 2)...].prefix(2) { records.eraseReference(key) }
                try records.flush()
            }
            try cluster.pay()
            // One round merges the changes before it.
            let cost = try await cluster.cost()
            #expect(cost <= (round == 8 ? 1 : 0))
            if round % 3 == 0 { try await cluster.expectRestorable() }
        }
    }

    enum Cause: CaseIterable { case erasure, age, lostPiece, recovery }

    @Test(arguments: Cause.allCases) func `a new base replaces what must not be built on`(cause: Cause) async throws {
        let cluster = try await clusterWithOneMegabyte()
        let base = try #require(try cluster.files("pieces").first { try TestSnapshots.bytes(of: $0).count > 900_000 })
        try cluster.set(0..<1, to: nil)
        switch cause {
        case .erasure: cluster.history.changeRecords { $0.recordErasure(of: RecordKey(.key, 0)) }
        case .age: cluster.clock += 30 * 86_400
        case .lostPiece: try FileSystem.remove(base)
        case .recovery:
            cluster.history.recover(as: 2)
            cluster.position = nil
        }
        #expect(try await cluster.cost() == 10)
        try cluster.pay()
        #expect(try await cluster.cost() == 0)
        try cluster.archive.prune(BackupRetention(), nowMicroseconds: 2 * cluster.now)
        #expect(!FileSystem.exists(base))
        try await cluster.expectRestorable()
    }

    @Test func `changes that do not add up are named, and the next backup does not build on them`() async throws {
        let cluster = try await clusterWithOneMegabyte()
        cluster.history.changeRecords { records in
            records[bytes: RecordKey(.key, 5, 1)] = [1]
            // The journal misses this change in the same shard.
            let clock = exchange(&records.clock, with: 1)
            records[bytes: RecordKey(.key, 5)] = [1]
            records.clock = clock
        }
        try await cluster.backUp(paying: 1)
        let fault = "do not fit the digest of shard \(RecordKey(.key, 5).shard)"
        #expect(try cluster.faultsInBlocks().map { $0.hasSuffix(fault) } == [true])
        #expect(try cluster.plan().warnings.map { $0.hasSuffix(fault) } == [true])
        try await cluster.backUp(paying: 1)
        try await cluster.expectRestorable()
    }

    @Test func `a backup counts the erasures that are not swept`() async throws {
        let cluster = try BackedUpCluster()
        #expect(try await cluster.backUp(paying: 2).unsweptErasures == 0)
        try cluster.erase(1)
        #expect(try await cluster.backUp().unsweptErasures == 1)
    }
}
