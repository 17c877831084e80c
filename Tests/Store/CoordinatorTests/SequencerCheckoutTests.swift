import Basics
import Coordinator
import Detection
import Ledger
import Raft
import RaftLog
import Security
import Synchronization
import Testing

/// PostgreSQL answers no look-up in these tests.
@Suite struct SequencerCheckoutTests {
    private let desk = Desk()
    private let answers = Answers()
    private let clock = ClusterClock()

    private func leader(_ adjust: (inout Sequencer.Limits) -> Void = { _ in }) -> SteppedNode {
        var limits = Sequencer.Limits()
        limits.gatherMilliseconds = 0
        limits.yieldMilliseconds = 0
        adjust(&limits)
        desk.content.withLock { $0.heldAnswers = [] }
        let node = SteppedNode(desk, limits: limits, clock: clock)
        node.lead(term: 1)
        return node
    }

    private func outcome(_ number: UInt128, _ outcome: PaymentOutcome = .authorised) -> Proposal {
        .outcomes([OutcomeReport(id: TransactionID(rawValue: number), outcome: outcome, code: nil)])
    }

    private func batch(from first: Int) -> Proposal {
        .groups([ProposedGroup(records: (first..<first + 20).flatMap { desk.group($0).records }, mayBeKnown: false)])
    }

    private func result(_ number: Int) -> ReportResult? {
        if case .committed(_, .outcomes(let results))? = answers[number] { results.first } else { nil }
    }

    private var lookUps: Int { desk.content.withLock { $0.heldAnswers?.count ?? 0 } }

    /// Submits them together, and describes the entries that they become.
    private func entries(of proposals: [Proposal], at node: SteppedNode) throws -> [String] {
        let start = desk.content.withLock { $0.log.count }
        for (number, proposal) in proposals.enumerated() {
            node.sequencer.submit(proposal, reply: answers.reply(number))
        }
        node.work()
        return try desk.content.withLock { $0.log }[start...].map { entry in
            switch try Command.decode(entry.payload) {
            case .transactions(_, let groups, _):
                "\(groups.flatMap(\.records).count) payments"
                    + (groups.allSatisfy(\.reports.isEmpty) ? "" : ", \(groups.flatMap(\.reports).count) reports")
            case .outcomes(_, let outcomes): "\(outcomes.count) outcomes"
            default: "other"
            }
        }
    }

    @Test func `outcomes of recent payments share an entry and need no database`() throws {
        let node = leader()
        for number in 1...3 { node.pay(number) }
        node.submit(outcome(3))
        let reports = [outcome(1), outcome(2), outcome(3), outcome(3, .declined), outcome(9)]
        #expect(try entries(of: reports, at: node) == ["2 outcomes"])
        #expect((0..<5).map(result) == [.accepted, .accepted, .unchanged, .conflict, .unknownTransaction])
        #expect(lookUps == 0)
    }

    @Test func `outcomes and labels share the entry of a decision, unless they may close an alert`() throws {
        func label(_ number: UInt128) -> Proposal {
            .labels([
                ProposedLabel(
                    id: TransactionID(rawValue: number), verdict: .fraud, source: "bank", labelledAtMicroseconds: 1)
            ])
        }
        let node = leader { $0.yieldMilliseconds = 600_000 }
        let rules = "rules: [{id: large, when: amount > 100, decision: review}]"
        node.submit(
            .change(author: "ada", RegistryChange.putRules(text: rules, comment: "", restores: nil, expecting: nil)))
        node.pay(1)
        node.submit(.groups([desk.group(2, amount: 200_00)]))
        let mixed = [.groups([desk.group(3)]), outcome(1), label(1), outcome(1, .declined), outcome(2, .declined)]
        #expect(try entries(of: mixed, at: node).first == "1 payments, 2 reports")
        #expect([1, 3].map(result) == [.accepted, .conflict] && lookUps == 0)
        guard case .committed(_, .labels([.accepted]))? = answers[2] else {
            Issue.record("the label gets \(String(describing: answers[2]))")
            return
        }
    }

    @Test(arguments: [false, true])
    func `an allowance that a label has ended is removed before the next entry`(clocksDiffer: Bool) throws {
        let node = leader()
        node.pay(1)
        let key = desk.group(1).records[0].userKey
        let allowance = RegistryChange.addToList(
            name: Allowances.list, values: [ListedValue(key: key, keys: [key], sealed: [1])],
            details: ListEntryDetails(until: .max - 1))
        node.submit(.change(author: "ada", allowance))
        if clocksDiffer {
            clock.heard(clock.own - 60_000_000, from: 2, asked: clock.monotonic())
            clock.heard(clock.own + 60_000_000, from: 3, asked: clock.monotonic())
            clock.compare(as: 1, among: [1, 2, 3])
            #expect(clock.standing == .disputed)
        }
        let fraud = ProposedLabel(
            id: TransactionID(rawValue: 1), verdict: .fraud, source: "bank", labelledAtMicroseconds: 1)
        let found = try entries(of: [.groups([desk.group(2)]), .labels([fraud]), batch(from: 10)], at: node)
        #expect(Array(found.prefix(2)) == ["1 payments, 1 reports", "other"])
    }

    @Test(arguments: [(20, 2), (41, 1)])
    func `a second entry of batches is judged while the first commits`(least: Int, entries: Int) {
        let node = leader { limits in
            limits.recordsOfSecondEntry = least
            limits.recordsPerEntry = 20
        }
        node.work()
        let start = desk.lastIndex
        for first in [100, 200, 300] { node.sequencer.submit(batch(from: first)) { _ in } }
        for _ in 0..<3 { _ = node.sequencer.work() }
        #expect(desk.lastIndex.distance(from: start) == entries)
        node.work()
        #expect(node.state.transactionCount == 60)
    }

    @Test func `outcomes with keys share an entry too, and each keeps its own answer`() throws {
        func keyed(_ number: UInt128) -> Proposal { .numbered(RequestNumber(number, fingerprint: 7), outcome(number)) }
        let node = leader()
        for number in 1...2 { node.pay(number) }
        #expect(try entries(of: [keyed(1), keyed(2), keyed(3), keyed(2)], at: node) == ["2 outcomes"])
        guard case .committed(desk.lastIndex, .repeated(let first))? = answers[3] else {
            Issue.record("the repetition gets \(String(describing: answers[3]))")
            return
        }
        #expect(first.outcome == ProposalOutcome.outcomes([.accepted]).encoded)

        // The refusal has not used up its key.
        node.pay(3)
        #expect(try entries(of: [keyed(3), keyed(1)], at: node) == ["1 outcomes"])
        let follower = SteppedNode(desk)
        follower.work()
        #expect(follower.state.encode() == node.state.encode())
    }

    @Test func `the keys of outcomes push out no other key`() throws {
        let keys = (1...3).map { RequestNumber($0, fingerprint: 7, memo: [UInt8](repeating: 0, count: 9 << 20)) }
        let node = leader()
        node.submit(.numbered(keys[0], .answer))
        for number in 1...2 {
            node.pay(number)
            node.submit(.numbered(keys[number], outcome(UInt128(number))))
        }
        let state = try LedgerState(decoding: node.state.encode()[...], configuration: node.state.configuration)
        #expect(keys.map { state.firstAnswer(to: $0, nowMicroseconds: 0) != nil } == [true, false, true])
        #expect(state.control.droppedAnswers == 0)
    }

    @Test func `a new leader knows the payments of the one before`() throws {
        leader().pay(1)
        let next = SteppedNode(desk)
        next.lead(term: 2)
        #expect(try entries(of: [outcome(1)], at: next) == ["1 outcomes"])
    }

    @Test func `the outcome of an older payment is looked up, and holds up no other`() throws {
        let node = leader { $0.recentBytes = 4_000 }
        for number in 1...20 { node.pay(number) }
        #expect(try entries(of: [outcome(1), outcome(20)], at: node) == ["1 outcomes"])
        #expect(result(0) == nil && result(1) == .accepted && lookUps == 1)
    }

    @Test func `an erasure removes the recent payments of its customer only`() throws {
        let node = leader()
        node.pay(1)
        node.submit(.groups([desk.group(2, user: "bob")]))
        let user = desk.blindIndex.index("ada", in: .user)
        node.submit(.change(author: "ada", PrivacyChange.erase(request: 1, userKeys: [user], payments: 1, unread: [])))
        #expect(node.state.privacy.deletions == 1)
        #expect(try entries(of: [outcome(1)], at: node).isEmpty)
        #expect(try entries(of: [outcome(2)], at: node) == ["1 outcomes"])
    }

    @Test func `decisions pass a batch, which then gets its turn`() throws {
        let node = leader()
        let mixed = [batch(from: 100), .groups([desk.group(1)]), .groups([desk.group(2)])]
        #expect(try entries(of: mixed, at: node) == ["2 payments", "20 payments"])
        node.pay(3)
        #expect(
            try entries(of: [.groups([desk.group(4)]), batch(from: 200)], at: node) == ["20 payments", "1 payments"])
    }

    @Test func `changes pass a batch, but only so many`() throws {
        let node = leader { $0.passesInARow = 2 }
        let holds = (1...3).map { (key: UInt64) in
            Proposal.change(author: "ada", PrivacyChange.hold(userKeys: [key], sealedUser: [], reason: "a case"))
        }
        #expect(try entries(of: [batch(from: 100)] + holds, at: node) == ["other", "other", "20 payments", "other"])
    }

    @Test func `a change does not pass a checkout's outcome`() throws {
        let node = leader()
        node.pay(1)
        let hold = Proposal.change(author: "ada", PrivacyChange.hold(userKeys: [1], sealedUser: [], reason: "a case"))
        #expect(try entries(of: [outcome(1), hold], at: node) == ["1 outcomes", "other"])
    }

    @Test func `a slow database holds up only batches`() throws {
        let node = leader { $0.recordsUnapplied = 5 }
        desk.content.withLock { $0.applied = .zero }
        node.submit(batch(from: 100))
        let mixed = [batch(from: 200), outcome(100), .groups([desk.group(1)])]
        #expect(try entries(of: mixed, at: node) == ["1 payments, 1 reports"])
        desk.content.withLock { $0.applied = nil }
        #expect(try entries(of: [], at: node) == ["20 payments"])
    }
}
