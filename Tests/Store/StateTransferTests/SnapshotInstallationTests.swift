import API
import Basics
import Coordinator
import Foundation
import Ledger
import LedgerStore
import Logging
import NodeFixture
import PostgresFixture
import Raft
import RaftLog
import Replica
import StateTransfer
import TestSupport
import Testing

import struct Security.BlindIndex
import class Security.Sealer
import struct Security.SealingKey

@Suite(.serialized, .timeLimit(.minutes(5))) struct `A snapshot of a node` {
    private static let grown = Membership(
        voters: [NodeID(1)], learners: [NodeID(2)], contacts: [NodeID(1): [], NodeID(2): []])

    /// The founding, keys, a membership at entry 3, verifications at entries 5 and 8.
    private static let entries: [LogEntry] = (1...8).map { number in
        let time = Int64(number) * 1_000_000
        let (kind, payload): (EntryKind, [UInt8]) =
            switch number {
            case 1: (.command, Command.change(timeMicroseconds: time, author: "", VersionChange(to: .latest)).encode())
            case 3: (.membership, grown.encode())
            case 5, 8: (.command, Command.verify(timeMicroseconds: time, id: UInt64(number)).encode())
            default:
                (
                    .command,
                    Command.transactions(
                        timeMicroseconds: time,
                        groups: [
                            LedgerGroup(
                                key: LedgerKey(
                                    key: IdempotencyKey(digest: UInt128(number)), fingerprint: 1,
                                    first: TransactionID(rawValue: UInt128(number)), count: 1), records: [])
                        ]
                    ).encode()
                )
            }
        return LogEntry(index: LogIndex(UInt64(number)), term: Term(1), kind: kind, payload: payload)
    }

    @Test func `keeps the log after a restart until there are two checkpoints again`() {
        func covered(last: UInt64, logBase: UInt64) -> LogIndex {
            CheckpointWriter(
                directory: "/", clusterID: "test", last: LogIndex(last), logBase: LogIndex(logBase),
                logger: Logger(label: "tests") { _ in SwiftLogNoOpLogHandler() }
            ).coveredIndex
        }
        #expect(covered(last: 9, logBase: 4) == LogIndex(4))
        // As right after a snapshot: there is nothing before.
        #expect(covered(last: 9, logBase: 9) == LogIndex(9))
    }

    private func giver(at index: UInt64) async throws -> SoloNode {
        let giver = try SoloNode(log: Self.entries)
        try await giver.commit(through: LogIndex(index))
        return giver
    }

    private func digest(at index: LogIndex, of node: SoloNode) async throws -> String {
        for _ in 0..<100 {
            if let digest = try await node.coordinator.digest(at: index) {
                return "\(digest.digest) \(digest.transactions)"
            }
        }
        return "none"
    }

    @Test func `makes another node equal to it, which then follows the log from there`() async throws {
        let giver = try SoloNode(log: Self.entries)
        defer { giver.stop() }
        await #expect(throws: NothingToSnapshot.self) {
            try await giver.transfer.sender.lendSnapshot()
        }
        try await giver.commit(through: LogIndex(4))
        let first = try await LentSnapshot(of: giver)
        #expect(first.file.outline.index == LogIndex(4) && first.content.appliedIndex == LogIndex(4))
        #expect(first.file.outline.term == Term(1) && first.file.outline.membership == Self.grown)
        #expect(giver.checkpoints.coveredIndex == .zero)
        try await giver.commit(through: LogIndex(6))
        // The checkpoint that is there serves again; the tables are ahead of it.
        let snapshot = try await LentSnapshot(of: giver)
        #expect(snapshot.file.outline.index == LogIndex(4) && snapshot.content.appliedIndex == LogIndex(6))

        let taker = try SoloNode(number: 2, log: Self.entries)
        defer { taker.stop() }
        for _ in 0..<2 {
            try await snapshot.install(at: taker)
            #expect(taker.coordinator.stateIndex == LogIndex(4) && taker.store.appliedIndex == LogIndex(6))
            #expect(taker.checkpoints.coveredIndex == LogIndex(4))
        }
        let (checkpoint, damaged) = try LedgerCheckpoint.newest(in: taker.directory + "/checkpoints", clusterID: "test")
        #expect(checkpoint?.index == LogIndex(4) && checkpoint?.membership == Self.grown && damaged.isEmpty)
        try await giver.commit(through: LogIndex(8))
        try await taker.commit(through: LogIndex(8))
        #expect(try await digest(at: LogIndex(8), of: taker) != "none")
        #expect(try await digest(at: LogIndex(8), of: taker) == (try await digest(at: LogIndex(8), of: giver)))
        // The database went from nothing to entry 6.
        await #expect(throws: BackendError.self) { try await taker.coordinator.digest(at: LogIndex(5)) }
        // Long done: nothing falls back.
        try await eventually("the flush") { taker.store.flushedIndex >= LogIndex(6) }
        try await snapshot.install(at: taker)
        #expect(taker.store.appliedIndex == LogIndex(8))
    }

    @Test func `lets a compaction come before the log's reset is durable`() async throws {
        let taker = try SoloNode(number: 2)
        defer { taker.stop() }
        taker.log.reset(ticket: PersistTicket(1), hardState: nil, baseIndex: LogIndex(4), baseTerm: .zero)
        for index: UInt64 in [0, 4] { await taker.replica.compact(through: LogIndex(index), keepsSnapshots: true) }
        #expect(taker.log.firstIndex == LogIndex(5))
    }

    @Test func `is installed to the end after a crash`() async throws {
        let giver = try await giver(at: 4)
        defer { giver.stop() }
        try await giver.coordinator.writeCheckpoint()
        try await giver.commit(through: LogIndex(6))
        let snapshot = try await LentSnapshot(of: giver)
        let file = snapshot.file
        let pieces = try #require(snapshot.content.pieces)
        try PieceFolder(ofSnapshot: file.path).gather(pieces, progress: { _ in }, fetch: { try snapshot.request($0)() })

        let directory = giver.directory + "/taker"
        let checkpoints = directory + "/checkpoints"
        try FileManager.default.createDirectory(atPath: checkpoints, withIntermediateDirectories: true)
        try SnapshotInstallation(dataDirectory: directory).begin(file.outline, path: file.path)
        // The process ended here, and once more while the next one was at it.
        let options = RaftLogOptions(
            directory: directory + "/log", identity: LogIdentity(clusterID: "test", nodeID: NodeID(2)))
        for _ in 0..<2 {
            let installation = SnapshotInstallation(dataDirectory: directory)
            #expect(try installation.resume(checkpoints: checkpoints, log: options) == file.path)
        }
        #expect(try LedgerCheckpoint.newest(in: checkpoints, clusterID: "test").checkpoint?.index == LogIndex(4))
        let (log, recovered) = try RaftLog.open(options, onDurable: { _ in }, onFailure: { _ in })
        log.close()
        #expect(recovered.baseIndex == LogIndex(4) && recovered.baseTerm == Term(1))

        let installation = SnapshotInstallation(dataDirectory: directory)
        var storeOptions = LedgerStoreOptions(connectionString: try SharedPostgres.get().makeDatabase())
        storeOptions.firstSnapshotPath = try installation.resume(checkpoints: checkpoints, log: options)
        let key = SealingKey(bytes: [UInt8](repeating: 7, count: 32))
        let store = try LedgerStore(
            identity: LedgerStoreIdentity(clusterID: "test", nodeID: NodeID(2)), options: storeOptions,
            sealer: Sealer(key: key), blindIndex: BlindIndex(key: key),
            logger: Logger(label: "tests") { _ in SwiftLogNoOpLogHandler() }, source: { _, _, _ in [] })
        defer { store.close() }
        try await store.waitUntilApplied(LogIndex(6), deadline: .now + patience)
        installation.finishResumed()
        installation.noteProgress(of: store, lastIndex: LogIndex(4))
        #expect(installation.unfinished == nil)
        #expect(!FileManager.default.fileExists(atPath: file.path))
        // The log has yet to catch up with PostgreSQL.
        #expect(installation.isDatabaseAhead)
        installation.noteProgress(of: store, lastIndex: LogIndex(6))
        #expect(!installation.isDatabaseAhead)
    }
}

@Suite struct `The note of an installation` {
    private func outline(_ index: UInt64) -> SnapshotOutline {
        SnapshotOutline(id: index, index: LogIndex(index), term: Term(1), membership: .none, byteCount: 1)
    }

    @Test func `keeps its snapshot while the next one arrives`() throws {
        let directory = NSTemporaryDirectory() + "redoubt-installation-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let paths = (1...3).map { "\(directory)/incoming-\($0).part" }
        for path in paths { try Data().write(to: URL(fileURLWithPath: path)) }
        func left() -> [String] { paths.filter { FileManager.default.fileExists(atPath: $0) } }
        let installation = SnapshotInstallation(dataDirectory: directory)
        try installation.begin(outline(5), path: paths[0])
        SnapshotFile.removeIncoming(in: directory, except: [paths[2], installation.unfinished])
        #expect(left() == [paths[0], paths[2]])
        try installation.begin(outline(9), path: paths[2])
        #expect(left() == [paths[2]])
    }

    @Test func `is there until the log follows the snapshot, and is not removed for another`() async throws {
        let directory = NSTemporaryDirectory() + "redoubt-installation-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let installation = SnapshotInstallation(dataDirectory: directory)
        #expect(installation.unfinished == nil && !installation.isDatabaseAhead)
        try installation.begin(outline(5), path: directory + "/first")
        #expect(installation.unfinished == directory + "/first" && installation.isDatabaseAhead)
        try installation.begin(outline(9), path: directory + "/second")
        installation.giveUp(path: directory + "/first")
        #expect(installation.unfinished == directory + "/second")
        installation.committed(through: LogIndex(8))
        // Waits for what was asked for before it.
        installation.giveUp(path: directory + "/nothing")
        #expect(installation.unfinished == directory + "/second")
        installation.committed(through: LogIndex(9))
        installation.giveUp(path: directory + "/nothing")
        #expect(installation.unfinished == nil)
    }
}
