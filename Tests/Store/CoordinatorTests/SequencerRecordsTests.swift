import Basics
import Coordinator
import Detection
import Ledger
import Raft
import RaftLog
import SimulatedStore
import Synchronization
import Testing

@Suite struct SequencerRecordsTests {
    private let desk = Desk()

    private func leader(cacheBytes: Int) -> SteppedNode {
        let node = SteppedNode(desk, cacheBytes: cacheBytes)
        node.lead(term: 1)
        node.work()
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

    @Test func `the wait for a write is counted`() {
        let node = leader(cacheBytes: 1)
        for number in 1...3 { node.pay(number) }
        #expect(node.state.transactionCount == 2)
        #expect(node.sequencer.removeWriteWait() > .zero)
        for _ in 0..<3 { node.finishWrite() }
        _ = node.sequencer.removeWriteWait()
        #expect(node.sequencer.removeWriteWait() == .zero)
    }

    @Test func `compactions give way without a write, as after a restart`() throws {
        let node = leader(cacheBytes: 1 << 24)
        node.pay(1)
        node.sequencer.requestCheckpoint(after: .zero)
        node.work()
        node.finishWrite()
        let store = try #require(node.state.records.stored.store as? MemoryKeyValueStore)
        store.isPaced.withLock { $0 = false }
        node.pay(2)
        #expect(node.writer.isIdle)
        #expect(store.isPaced.withLock { $0 })
    }

    @Test func `a full cache does not wait for an earlier checkpoint`() {
        let node = leader(cacheBytes: 1)
        node.writer.hasOtherWork.withLock { $0 = true }
        for number in 1...2 { node.pay(number) }
        #expect(node.state.transactionCount == 2)
    }

    @Test func `a follower waits too, and leads only when it has applied everything`() {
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
        #expect(desk.lastIndex == LogIndex(2) && node.writer.isIdle)
        node.sequencer.statusChanged(Status(role: .follower, term: Term(2), leader: NodeID(2), established: false))
        _ = node.sequencer.work()
        #expect(node.writer.checkpoints.withLock { $0.map { $0.state.encode() } } == [before])
    }

    @Test(arguments: [false, true])
    func `an import stores a deleted payment once, also if a client sends it during the look-up`(isSent: Bool) throws {
        let node = leader(cacheBytes: 1 << 20)
        let payment = desk.group(1).records[0]
        node.pay(1)
        // The leader can't know which payments a deletion has taken.
        node.submit(.change(author: "ada", PrivacyChange.erase(request: 7, userKeys: [~payment.userKey], payments: 1)))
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
