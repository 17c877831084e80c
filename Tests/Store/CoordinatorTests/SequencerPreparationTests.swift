import Basics
import Coordinator
import Detection
import Ledger
import Raft
import SimulatedStore
import Synchronization
import Testing

/// A follower prepares nothing ahead, so its state shows whether the leader has used anything that was out of date.
@Suite struct SequencerPreparationTests {
    private let desk = Desk()

    private func leader(cacheBytes: Int = 1 << 24, recordsPrepared: Int = 100) -> SteppedNode {
        var limits = Sequencer.Limits()
        limits.recordsWorthPreparing = 12
        limits.recordsPrepared = recordsPrepared
        limits.gatherMilliseconds = 0
        let node = SteppedNode(desk, cacheBytes: cacheBytes, limits: limits)
        node.lead(term: 1)
        node.work()
        return node
    }

    private func batch(from first: Int) -> ProposedGroup {
        ProposedGroup(records: (first..<first + 12).flatMap { desk.group($0).records }, mayBeKnown: true)
    }

    private func rules(counting counter: String) -> Proposal {
        let text = """
            version: 2
            counters:
              tries: \(counter)
            rules:
              - {id: many, when: counters.tries > 5, decision: review}
            """
        return .change(author: "ada", RegistryChange.putRules(text: text, comment: "", restores: nil, expecting: nil))
    }

    private func expectFollowerAgrees(with leader: SteppedNode, payments: Int) {
        let follower = SteppedNode(desk)
        follower.work()
        #expect(follower.state.transactionCount == UInt64(payments))
        #expect(follower.state.encode() == leader.state.encode())
    }

    @Test(arguments: [11, 12])
    func `batches within the bound read only their merchant in their turn`(recordsPrepared: Int) throws {
        let node = leader(recordsPrepared: recordsPrepared)
        node.pay(1)
        for first in [100, 200] {
            node.sequencer.requestCheckpoint(after: .zero)
            node.work()
            node.finishWrite()
            let view = try #require(node.state.records.stored.store as? MemoryKeyValueStore).snapshot
            node.sequencer.submit(.groups([batch(from: first)])) { _ in }
            view.keysRead.withLock { $0 = 0 }
            node.work()
            #expect(view.keysRead.withLock { $0 == 1 } == (recordsPrepared == 12))
        }
        expectFollowerAgrees(with: node, payments: 25)
    }

    @Test func `a payment that passes the batch is counted before it`() {
        let node = leader(cacheBytes: 1)
        node.pay(1)
        node.finishWrite()
        node.sequencer.submit(.groups([batch(from: 100)])) { _ in }
        node.pay(2)
        expectFollowerAgrees(with: node, payments: 14)
    }

    @Test func `a write in between outdates what was fetched`() {
        let node = leader(cacheBytes: 1)
        node.pay(1)
        node.finishWrite()
        node.pay(2)
        node.submit(.groups([desk.group(3, user: "bob")]))
        node.submit(.groups([batch(from: 100)]))
        #expect(node.state.transactionCount == 3)
        node.finishWrite()
        expectFollowerAgrees(with: node, payments: 15)
    }

    @Test(arguments: ["{by: merchant, within: 1h}", "{by: location, within: 1h}"])
    func `new rules in between outdate the plan`(counter: String) {
        let node = leader()
        node.submit(rules(counting: "{by: user, within: 1h}"))
        node.sequencer.submit(rules(counting: counter)) { _ in }
        node.submit(.groups([batch(from: 100)]))
        #expect(node.state.registry.revision == 2)
        expectFollowerAgrees(with: node, payments: 12)
    }

    @Test func `a time far ahead gives way to the entry's`() {
        let node = leader()
        node.submit(.groups([batch(from: 4_000_000_000)]))
        expectFollowerAgrees(with: node, payments: 12)
    }

    @Test func `a batch that repeats payments stores the others`() {
        let node = leader()
        node.submit(.groups([batch(from: 100)]))
        node.submit(.groups([batch(from: 106), batch(from: 200)]))
        expectFollowerAgrees(with: node, payments: 30)
    }

    @Test func `a body that can't be opened refuses its batch`() {
        let node = leader()
        var damaged = batch(from: 100)
        damaged.records[5].body.removeLast()
        let answers = Answers()
        node.sequencer.submit(.groups([damaged]), reply: answers.reply(1))
        node.submit(.groups([batch(from: 200)]))
        guard case .refused(.unreadable) = answers[1] else {
            Issue.record("answered \(String(describing: answers[1]))")
            return
        }
        expectFollowerAgrees(with: node, payments: 12)
    }
}
