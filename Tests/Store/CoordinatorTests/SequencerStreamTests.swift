import Coordinator
import Ledger
import Raft
import Synchronization
import TestSupport
import Testing

/// Batches of streams on their way through the sequencer.
@Suite(.timeLimit(.minutes(5))) struct SequencerStreamTests {
    private let desk = Desk()
    private let answers = Answers()
    private let partition = StreamPartition(topic: "payments", number: 0)

    private func lead(_ sequencer: Sequencer, term: UInt64) {
        sequencer.statusChanged(Status(role: .leader, term: Term(term), leader: NodeID(1), established: false))
        sequencer.committed(through: desk.append(noop: Term(term)))
        sequencer.statusChanged(Status(role: .leader, term: Term(term), leader: NodeID(1), established: true))
    }

    /// The payments of these numbers at offsets of the same numbers.
    private func streamBatch(_ numbers: ClosedRange<Int>) -> ProposedGroup {
        let range = StreamRange(
            partition: partition, clusterID: "kafka", expectedOffset: Int64(numbers.lowerBound),
            firstOffset: Int64(numbers.lowerBound), lastOffset: Int64(numbers.upperBound))
        return ProposedGroup(
            stream: StreamOrigin(range: range, offsets: numbers.map(Int64.init), deadLetters: []),
            records: numbers.flatMap { desk.group($0).records }, mayBeKnown: false)
    }

    private func next(_ sequencer: Sequencer) async throws -> Int64? {
        let partition = partition
        return try await sequencer.read(deadline: .now + patience) { state, _ in state.streams[partition]?.nextOffset }
    }

    /// Returns when the sequencer has handled all earlier inputs.
    private func pass(_ sequencer: Sequencer) async {
        _ = try? await sequencer.committedState()
    }

    @Test func `what was not committed is taken again by the next leader, and nothing twice`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([streamBatch(0...1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        sequencer.committed(through: desk.lastIndex)
        guard case .committed(_, let first) = try await answers.wait(for: 1) else { Issue.record("not taken"); return }
        let receipt = StreamReceipt(nextOffset: 2, accepted: 2, duplicates: 0, deadLetters: 0)
        #expect(first == .groups([.streamed(receipt)]))
        // The next one is lost with the leadership.
        sequencer.submit(.groups([streamBatch(2...3)]), reply: answers.reply(2))
        try await desk.wait { $0.log.count == 3 }
        sequencer.statusChanged(Status(role: .follower, term: Term(2), leader: nil, established: false))
        guard case .refused(.leadershipLost) = try await answers.wait(for: 2) else { Issue.record("answered"); return }
        desk.content.withLock { _ = $0.log.removeLast() }
        #expect(try await next(sequencer) == 2)
        lead(sequencer, term: 3)
        // A copy of the first, and the lost one twice: by the worker, and by one that does not know that it was replaced.
        sequencer.submit(
            .groups([streamBatch(0...1), streamBatch(2...3), streamBatch(2...3), streamBatch(4...4)]),
            reply: answers.reply(3))
        try await desk.wait { $0.log.count == 4 }
        sequencer.committed(through: desk.lastIndex)
        guard case .committed(_, .groups(let outcomes)) = try await answers.wait(for: 3) else {
            Issue.record("not taken")
            return
        }
        #expect(
            outcomes == [
                .streamRefused(.offsetConflict(next: 2)),
                .streamed(StreamReceipt(nextOffset: 4, accepted: 2, duplicates: 0, deadLetters: 0)),
                .streamRefused(.offsetConflict(next: 4)),
                .streamed(StreamReceipt(nextOffset: 5, accepted: 1, duplicates: 0, deadLetters: 0)),
            ])
        #expect(try await next(sequencer) == 5)
        sequencer.stop()
    }

    @Test func `a batch at the wrong offset is answered without an entry`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([streamBatch(0...1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        // The refusal is given only when the entry that it depends on is committed.
        sequencer.submit(.groups([streamBatch(0...1)]), reply: answers.reply(2))
        for _ in 0..<2 { await pass(sequencer) }
        #expect(answers[2] == nil)
        sequencer.committed(through: desk.lastIndex)
        guard case .committed(_, .groups(let outcomes)) = try await answers.wait(for: 2) else {
            Issue.record("no answer")
            return
        }
        #expect(outcomes == [.streamRefused(.offsetConflict(next: 2))])
        #expect(desk.lastIndex == LogIndex(2))
        sequencer.stop()
    }

    @Test func `an operator's word moves a stream`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        let change = StreamChange(
            partition: partition, position: StreamPosition(clusterID: "kafka", nextOffset: 40))
        sequencer.submit(.change(author: "ada", change), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        sequencer.committed(through: desk.lastIndex)
        guard case .committed(_, let outcome) = try await answers.wait(for: 1) else {
            Issue.record("no answer")
            return
        }
        #expect(outcome.decoded(as: StreamChange.self) == .changed(previous: nil))
        sequencer.submit(.change(author: "ada", change), reply: answers.reply(2))
        guard case .committed(_, let again) = try await answers.wait(for: 2),
            again == .of(StreamChange.self, .unchanged)
        else {
            Issue.record("no answer")
            return
        }
        #expect(try await next(sequencer) == 40)
        sequencer.stop()
    }
}
