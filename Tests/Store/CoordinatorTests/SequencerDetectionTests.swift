import Basics
import Coordinator
import Detection
import Ledger
import Raft
import RaftLog
import Synchronization
import TestSupport
import Testing

/// Labels, and changes of what payments are judged by, on their way through the sequencer.
@Suite(.timeLimit(.minutes(5))) struct SequencerDetectionTests {
    private let desk = Desk()
    private let answers = Answers()

    private static let twoForReview = """
        rules:
          - id: everything
            when: amount > 0
            decision: review
            reason: everything is looked at
        """

    private func lead(_ sequencer: Sequencer, term: UInt64) {
        sequencer.statusChanged(Status(role: .leader, term: Term(term), leader: NodeID(1), established: false))
        sequencer.committed(through: desk.append(noop: Term(term)))
        sequencer.statusChanged(Status(role: .leader, term: Term(term), leader: NodeID(1), established: true))
    }

    /// Has the proposal committed and gives the answer.
    private func commit(_ proposal: Proposal, _ sequencer: Sequencer, number: Int) async throws -> ProposalOutcome {
        let last = desk.lastIndex
        sequencer.submit(proposal, reply: answers.reply(number))
        try await desk.wait { UInt64($0.log.count) > last.rawValue || answers[number] != nil }
        sequencer.committed(through: desk.lastIndex)
        guard case .committed(_, let answer) = try await answers.wait(for: number) else {
            Issue.record("answered \(String(describing: answers[number]))")
            throw NoAnswer()
        }
        return answer
    }

    private struct NoAnswer: Error {}

    private func label(_ number: Int, _ verdict: Verdict = .fraud) -> ProposedLabel {
        ProposedLabel(
            id: TransactionID(rawValue: UInt128(number)), verdict: verdict, source: "test",
            labelledAtMicroseconds: 2_000_000_000)
    }

    @Test func `a label is answered by what it comes to, and the same again changes nothing`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        _ = try await commit(.groups([desk.group(1), desk.group(2)]), sequencer, number: 1)
        let proposal = Proposal.labels([label(1), label(7), label(1, .legitimate), label(2)])
        let first = try await commit(proposal, sequencer, number: 2)
        #expect(first == .labels([.accepted, .unknownTransaction, .changed, .accepted]))
        let entries = desk.lastIndex
        sequencer.submit(.labels([label(1, .legitimate), label(2)]), reply: answers.reply(3))
        guard case .committed(_, let again) = try await answers.wait(for: 3) else { throw NoAnswer() }
        #expect(again == .labels([.unchanged, .unchanged]))
        #expect(desk.lastIndex == entries)
        sequencer.stop()
    }

    @Test func `a label closes the alert of its payment`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        _ = try await commit(.groups([desk.group(1, amount: 20_000_00)]), sequencer, number: 1)
        sequencer.submit(.labels([label(1)]), reply: answers.reply(2))
        // The label, and what closes the alert.
        try await desk.wait { $0.log.count == 4 }
        sequencer.committed(through: LogIndex(3))
        sequencer.committed(through: LogIndex(4))
        guard case .committed(LogIndex(4), let answer) = try await answers.wait(for: 2) else { throw NoAnswer() }
        #expect(answer == .labels([.accepted]))
        let last = try #require(desk.content.withLock { $0.log.last })
        guard case .reviews(_, let reviews) = try Command.decode(last.payload) else { throw NoAnswer() }
        #expect(reviews.map(\.standing.state) == [.confirmed] && reviews[0].label == nil)
        // Repeated, it has nothing to close.
        sequencer.submit(.labels([label(1)]), reply: answers.reply(3))
        guard case .committed(LogIndex(4), let again) = try await answers.wait(for: 3) else { throw NoAnswer() }
        #expect(again == .labels([.unchanged]))
        sequencer.stop()
    }

    @Test func `new rules judge what comes after them, and undone ones don't`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        let change = Proposal.change(
            author: "ada", RegistryChange.putRules(text: Self.twoForReview, comment: "", restores: nil, expecting: 0))
        #expect(try await commit(change, sequencer, number: 1) == .of(RegistryChange.self, .changed(version: 1)))
        #expect(try await decision(of: 1, sequencer) == .review)
        // The next change is lost with the leadership.
        let back = Proposal.change(
            author: "ada",
            RegistryChange.putRules(
                text: RuleProgram.standard.text, comment: "", restores: 0, expecting: nil))
        let last = desk.lastIndex
        sequencer.submit(back, reply: answers.reply(2))
        try await desk.wait { UInt64($0.log.count) > last.rawValue }
        sequencer.statusChanged(Status(role: .follower, term: Term(2), leader: nil, established: false))
        guard case .refused(.leadershipLost) = try await answers.wait(for: 2) else { throw NoAnswer() }
        desk.content.withLock { _ = $0.log.removeLast() }
        lead(sequencer, term: 3)
        #expect(try await decision(of: 3, sequencer) == .review)
        let version = try await sequencer.read(deadline: .now + patience) { state, _ in state.registry.activeRules }
        #expect(version == 1)
        #expect(try await commit(back, sequencer, number: 4) == .of(RegistryChange.self, .changed(version: 2)))
        #expect(try await decision(of: 5, sequencer) == .approve)
        sequencer.stop()
    }

    private func decision(of number: Int, _ sequencer: Sequencer) async throws -> Decision? {
        let answer = try await commit(.groups([desk.group(number)]), sequencer, number: 100 + number)
        guard case .groups(let groups) = answer, case .accepted(let records) = groups.first,
            case .accepted(let scored) = records.first
        else { return nil }
        return scored.decision
    }

    @Test func `an entry of a list is removed after its end, if need be by the next leader`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        let list = RegistryChange.putList(
            name: "blocked_users", kind: .user, description: "",
            values: [ListedValue(key: 7, keys: [7], sealed: [1])], details: ListEntryDetails(until: 1_000_000))
        _ = try await commit(.change(author: "ada", list), sequencer, number: 1)
        try await desk.wait { $0.log.count == 3 }
        // The removal is lost with the leadership.
        sequencer.statusChanged(Status(role: .follower, term: Term(2), leader: nil, established: false))
        #expect(try await entries(sequencer) == 1)
        desk.content.withLock { _ = $0.log.removeLast() }
        lead(sequencer, term: 3)
        try await desk.wait { $0.log.count == 4 }
        let last = try #require(desk.content.withLock { $0.log.last })
        guard case .change(_, "redoubt", let change as RegistryChange) = try Command.decode(last.payload) else {
            throw NoAnswer()
        }
        #expect(change == .removeFromList(name: "blocked_users", keys: [7]))
        sequencer.committed(through: desk.lastIndex)
        #expect(try await entries(sequencer) == 0)
        sequencer.stop()
    }

    private func entries(_ sequencer: Sequencer) async throws -> Int? {
        try await sequencer.read(deadline: .now + patience) { state, _ in state.registry.list("blocked_users")?.count }
    }

    @Test func `a change that can't be made is refused with its reason`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        let unknown = ModelID(rawValue: 7)
        sequencer.submit(.change(author: "ada", RegistryChange.activateModel(unknown)), reply: answers.reply(1))
        guard case .committed(_, .change(let outcome)) = try await answers.wait(for: 1) else { throw NoAnswer() }
        #expect(outcome.decoded(as: RegistryChange.self) == .refused(.unknownModel(unknown)))
        #expect(desk.lastIndex == LogIndex(1))
        sequencer.stop()
    }

    @Test func `a read ends at its deadline while nothing commits, and a measurement does not wait`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        #expect(try await sequencer.obstacle() == nil)
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        await #expect(throws: SequencerError.late) {
            try await sequencer.read(deadline: .now + .milliseconds(20)) { state, _ in state.transactionCount }
        }
        let count = try await sequencer.read(deadline: .now + patience, waitsForCommit: false) { state, _ in
            state.transactionCount
        }
        #expect(count == 1)
        #expect(try await sequencer.obstacle()?.contains("no majority") == true)
        sequencer.stop()
    }

    @Test func `what is read of the state is returned when it is committed`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        async let count = sequencer.read(deadline: .now + patience) { state, _ in state.transactionCount }
        // Undone: the reader sees what is left.
        sequencer.statusChanged(Status(role: .follower, term: Term(2), leader: nil, established: false))
        #expect(try await count == 0)
        sequencer.stop()
    }
}
