import Basics
import Coordinator
import Foundation
import Ledger
import NodeFixture
import Raft
import RaftLog
import Replica
import StateTransfer
import TestSupport
import Testing

@Suite(.serialized, .timeLimit(.minutes(5))) struct `A snapshot with records` {
    /// The upgrade, and 24,000 Idempotency-Keys, whose records fill more than one piece.
    private static let entries: [LogEntry] = (1...25).map { number in
        let time = Int64(number) * 1_000_000
        let groups = (number * 1_000..<number * 1_000 + 1_000).map { key in
            let first = TransactionID(rawValue: UInt128(key))
            let digest = UInt128(key) << 64 | 1
            return LedgerGroup(
                key: LedgerKey(key: IdempotencyKey(digest: digest), fingerprint: 1, first: first, count: 1), records: []
            )
        }
        let command: Command =
            number == 1
            ? .change(timeMicroseconds: time, author: "ada", VersionChange(to: .latest))
            : .transactions(timeMicroseconds: time, groups: groups)
        return LogEntry(index: LogIndex(UInt64(number)), term: Term(1), kind: .command, payload: command.encode())
    }

    @Test func `gives them to a node with other limits, which then needs nobody after a crash`() async throws {
        let giver = try SoloNode(log: Self.entries)
        defer { giver.stop() }
        try await giver.commit(through: LogIndex(25))
        let expected = try await giver.coordinator.sequencer.committedState().state.encode()
        #expect(expected.count > 1 << 20)
        try await installAndResume(try await LentSnapshot(of: giver), expecting: expected)
        try await eventually("the end of the giver's working copies") {
            try FileManager.default.contentsOfDirectory(atPath: giver.directory + "/state").count == 1
        }
    }

    private func installAndResume(_ snapshot: LentSnapshot, expecting expected: [UInt8]) async throws {
        let taker = try SoloNode(number: 2, log: Self.entries, capacities: LedgerConfiguration(users: 10))
        defer { taker.stop() }
        let checkpoints = taker.checkpoints.directory
        let abandoned = LedgerCheckpoint.recordFolder(index: LogIndex(99), in: checkpoints)
        try FileManager.default.createDirectory(atPath: abandoned, withIntermediateDirectories: false)
        try await snapshot.install(at: taker)
        #expect(try await taker.coordinator.sequencer.committedState().state.encode().elementsEqual(expected))
        #expect(!FileSystem.exists(abandoned))
        #expect(try FileManager.default.contentsOfDirectory(atPath: taker.directory + "/state").count == 1)

        // As if the process had ended right after its note.
        try FileSystem.remove("\(checkpoints)/\(LedgerCheckpoint.fileName(index: snapshot.file.outline.index))")
        let log = RaftLogOptions(
            directory: taker.directory + "/next-log", identity: LogIdentity(clusterID: "test", nodeID: NodeID(2)))
        _ = try SnapshotInstallation(dataDirectory: taker.directory).resume(checkpoints: checkpoints, log: log)
        let resumed = try await taker.checkpoints.newest(openedIn: taker.coordinator.options.storage)
        #expect(resumed?.state?.encode().elementsEqual(expected) == true)
    }
}
