import Basics
import Coordinator
import Ledger
import LedgerStore
import NodeFixture
import Raft
import Replica
import StateTransfer
import Testing

/// A node's snapshot, which gives its rows and records without a network.
struct LentSnapshot: SnapshotSource {
    let file: SnapshotFile
    let content: LedgerSnapshot
    let isPaced = false
    private let loan: PieceLoan
    private let records: RecordSource

    init(of giver: SoloNode) async throws {
        file = try await giver.transfer.sender.lendSnapshot()
        content = try LedgerSnapshot.load(path: file.path, clusterID: "test")
        loan = try #require(giver.store.loan(ofSnapshot: file.outline.id))
        let newest = try await giver.checkpoints.newest(openedIn: giver.coordinator.options.storage?.secondary)
        records = RecordSource(try #require(newest?.state))
    }

    func install(at taker: SoloNode) async throws {
        try await taker.transfer.receiver.install(file.outline, path: file.path, from: self)
    }

    func keepOpen() {}

    func request(_ summary: PieceSummary) -> () throws -> [UInt8] {
        let outcome = Monitor<Result<[UInt8], any Error>>(.success([]))
        loan.read(summary, pace: .unlimited) { part in
            outcome.update { all in all = all.flatMap { rows in part.map { rows + $0 } } }
        }
        return { try outcome.wait { (try? $0.get().count < summary.byteCount) == true ? nil : $0 }.get() }
    }

    func requestRecords(_ request: RecordRequest) -> () throws -> RecordAnswer {
        { try records.answer(request) }
    }
}
