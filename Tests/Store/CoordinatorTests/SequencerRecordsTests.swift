import Basics
import Coordinator
import Detection
import Ledger
import Logging
import Raft
import RaftLog
import SimulatedStore
import Synchronization
import Testing

/// Writes only when the test says so.
private final class HeldWriter: Checkpoints {
    let isDiskFull = Mutex(false)
    let folds = Mutex<[CommittedFold]>([])
    private let waiting = Mutex<RecordWrite?>(nil)

    var isIdle: Bool { waiting.withLock { $0 == nil } }
    var newestBytes: Int { 0 }

    func write(_ records: RecordWrite) {
        #expect(isIdle)
        waiting.withLock { $0 = records }
    }

    func write(_ fold: CommittedFold) {
        folds.withLock { $0.append(fold) }
        if let records = fold.state.records.pendingWrite { write(records) }
    }

    func finish() { try? waiting.withLock { $0.take() }?.run() }
}

/// A sequencer whose thread the test plays.
private struct SteppedNode {
    let desk: Desk
    let writer = HeldWriter()
    let sequencer: Sequencer

    init(_ desk: Desk, cacheBytes: Int) {
        self.desk = desk
        let storage = RecordStorage(cacheSize: CacheSize(bytes: cacheBytes)) { [writer] in
            MemoryKeyValueStore { writer.isDiskFull.withLock { $0 } }
        }
        sequencer = Sequencer(
            consensus: desk, database: desk, sealer: desk.sealer, blindIndex: desk.blindIndex, checkpoints: writer,
            fold: CommittedFold(state: LedgerState(in: storage), term: .zero, membership: .none),
            limits: Sequencer.Limits(), logger: Logger(label: "test"), onFailure: { Issue.record($0) })
    }

    var state: LedgerState { sequencer.committedFold.state }

    func lead(term: UInt64) {
        sequencer.committed(through: desk.append(noop: Term(term)))
        sequencer.statusChanged(Status(role: .leader, term: Term(term), leader: NodeID(1), established: true))
    }

    /// Commits all that it proposes.
    func work() {
        for _ in 0..<4 {
            _ = sequencer.work()
            sequencer.committed(through: desk.lastIndex)
        }
    }

    func submit(_ proposal: Proposal) {
        sequencer.submit(proposal) { _ in }
        work()
    }

    func pay(_ number: Int) { submit(.groups([desk.group(number)])) }

    func finishWrite() {
        writer.finish()
        work()
    }
}

@Suite struct SequencerRecordsTests {
    private let desk = Desk()

    private func leader(cacheBytes: Int) -> SteppedNode {
        let node = SteppedNode(desk, cacheBytes: cacheBytes)
        node.lead(term: 1)
        node.submit(.change(author: "ada", VersionChange(to: .v0_4)))
        return node
    }

    @Test func `payments wait while the cache is full and the writer is slow or fails`() {
        let node = leader(cacheBytes: 1)
        for number in 1...3 { node.pay(number) }
        #expect(node.state.transactionCount == 2)
        #expect(node.sequencer.work() == 5)

        node.writer.isDiskFull.withLock { $0 = true }
        for _ in 0..<3 { node.finishWrite() }
        #expect(node.state.transactionCount == 2 && !node.writer.isIdle)

        node.writer.isDiskFull.withLock { $0 = false }
        node.finishWrite()
        #expect(node.state.transactionCount == 3)
        let follower = SteppedNode(desk, cacheBytes: 1 << 20)
        follower.work()
        #expect(follower.state.encode() == node.state.encode())
    }

    @Test func `a follower waits too, and leads only when it has folded everything`() {
        let first = leader(cacheBytes: 1 << 20)
        let second = SteppedNode(desk, cacheBytes: 1)
        for number in 1...3 {
            first.pay(number)
            second.work()
        }
        #expect(second.state.transactionCount == 2)
        second.lead(term: 2)
        second.submit(.groups([desk.group(3), desk.group(4)]))
        #expect(second.sequencer.notices.term == nil)
        for _ in 0..<2 { second.finishWrite() }
        #expect(second.sequencer.notices.term == Term(2) && second.state.transactionCount == 4)
    }

    @Test func `nothing reaches the store before its commit`() {
        let node = leader(cacheBytes: 1)
        let before = node.state.encode()
        node.sequencer.submit(.groups([desk.group(1)])) { _ in }
        _ = node.sequencer.work()
        node.sequencer.requestCheckpoint(after: .zero)
        _ = node.sequencer.work()
        #expect(desk.lastIndex == LogIndex(3) && node.writer.isIdle)
        node.sequencer.statusChanged(Status(role: .follower, term: Term(2), leader: NodeID(2), established: false))
        _ = node.sequencer.work()
        #expect(node.writer.folds.withLock { $0.map { $0.state.encode() } } == [before])
    }

    @Test(arguments: [false, true])
    func `an import stores an erased payment once, also if a client sends it during the look-up`(isSent: Bool) throws {
        let node = leader(cacheBytes: 1 << 20)
        let payment = desk.group(1).records[0]
        node.pay(1)
        node.submit(.change(author: "ada", PrivacyChange.erase(request: 7, userKeys: [payment.userKey], payments: 1)))
        desk.content.withLock { $0.heldAnswers = [] }
        node.submit(.import(ProposedImport(records: [payment], labels: [])))
        if isSent {
            var sweep = RecordSweep(of: node.state, erasures: [])
            sweep.deleted = [RecordKey(.id, bits: payment.id.rawValue)]
            node.submit(.change(author: "redoubt", sweep))
            node.pay(1)
            #expect(node.state.transactionCount == 2)
        }
        let held = desk.content.withLock { $0.heldAnswers.take() ?? [] }
        try #require(held.count == 1)
        held[0]()
        node.work()
        #expect(node.state.transactionCount == 2)
    }
}
