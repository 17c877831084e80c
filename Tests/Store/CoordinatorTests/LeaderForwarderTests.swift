import Coordinator
import Detection
import Ledger
import Raft
import Synchronization
import TestSupport
import Testing

/// What a forwarder hands over, and the means to answer it.
private final class Leader: Sendable {
    struct Delivery: Sendable {
        let batch: UInt64
        let groups: [ProposedGroup]
        let leader: NodeID
    }

    private let deliveries = Mutex<[Delivery]>([])

    var all: [Delivery] { deliveries.withLock { $0 } }

    func forwarder(_ limits: LeaderForwarder.Limits = LeaderForwarder.Limits()) -> LeaderForwarder {
        LeaderForwarder(limits: limits) { [self] batch, proposal, leader, _ in
            guard case .groups(let groups) = proposal else { return }
            deliveries.withLock { $0.append(Delivery(batch: batch, groups: groups, leader: leader)) }
        }
    }

    /// Waits for the delivery with this number, counted from zero.
    func delivery(_ number: Int) async throws -> Delivery {
        try await eventually("delivery \(number)") { all.count > number }
        return all[number]
    }
}

@Suite(.timeLimit(.minutes(5))) struct LeaderForwarderTests {
    private let n1 = NodeID(1)
    private let n2 = NodeID(2)

    private func payment(_ number: Int) -> Proposal {
        .groups([
            ProposedGroup(
                records: [
                    ProposedRecord(
                        id: TransactionID(rawValue: UInt128(number)), fingerprint: 1, userKey: 2,
                        occurredAtMicroseconds: 3, body: [4])
                ], mayBeKnown: false)
        ])
    }

    /// A batch with one offset of a stream. Every second one is marked as a possible repetition.
    private func streamBatch(_ offset: Int) -> Proposal {
        let partition = StreamPartition(topic: "payments", number: 0)
        let position = Int64(offset)
        return .groups([
            ProposedGroup(
                stream: StreamOrigin(
                    range: StreamRange(
                        partition: partition, clusterID: "kafka", expectedOffset: position, firstOffset: position,
                        lastOffset: position), offsets: [],
                    deadLetters: [DeadLetter(offset: position, reason: "malformed", detail: "", content: [])]),
                records: [], mayBeKnown: offset % 2 == 0)
        ])
    }

    @Test func `a refusal that takes the leader longer than the time-out still arrives`() throws {
        let start = ContinuousClock.now
        let seconds = Mutex(0)
        let sent = Mutex<[(batch: UInt64, second: Int)]>([])
        let forwarder = LeaderForwarder(now: { start + .seconds(seconds.withLock { $0 }) }) { batch, _, _, _ in
            sent.withLock { $0.append((batch, seconds.withLock { $0 })) }
        }
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let answer = Mutex<LeaderForwarder.Answer?>(nil)
        forwarder.submit(payment(1), deadline: start + .seconds(30)) { result in answer.withLock { $0 = result } }
        for second in 1...31 {
            seconds.withLock { $0 = second }
            forwarder.tick(now: start + .seconds(second))
            // The leader works five seconds on each copy.
            let copies = sent.withLock { $0 }
            guard second.isMultiple(of: 5), second / 5 <= copies.count else { continue }
            forwarder.answered(batch: copies[second / 5 - 1].batch, .refused(.tooLarge))
        }
        #expect(sent.withLock { $0.map(\.second) } == [0, 3])
        guard case .failure(.invalid)? = answer.withLock({ $0 }) else {
            Issue.record("the refusal has not arrived")
            return
        }
    }

    @Test func `labels travel together only as far as the largest payments fit an entry`() {
        let sizes = Mutex<[Int]>([])
        let forwarder = LeaderForwarder { _, proposal, _, _ in
            if case .labels(let labels) = proposal { sizes.withLock { $0.append(labels.count) } }
        }
        let label = ProposedLabel(
            id: TransactionID(rawValue: 1), verdict: .fraud, source: "s", labelledAtMicroseconds: 1)
        for _ in 0..<4 { forwarder.submit(.labels(Array(repeating: label, count: 250)), deadline: soon) { _ in } }
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let sent = sizes.withLock { $0 }
        #expect(sent == [500])
    }

    @Test func `only the request that is too large by itself is refused`() {
        let isAccepted = Mutex<[Int: Bool]>([:])
        let forwarder = LeaderForwarder { _, proposal, _, answer in
            guard case .groups(let groups) = proposal else { return }
            let isTooLarge = groups.contains { $0.records[0].id.rawValue == 5 }
            answer(isTooLarge ? .refused(.tooLarge) : .committed(LogIndex(1), .groups(groups.map { _ in .keyReused })))
        }
        for number in 0..<8 {
            forwarder.submit(payment(number), deadline: soon) { answer in
                isAccepted.withLock { $0[number] = (try? answer.get()) != nil }
            }
        }
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        for _ in 0..<4 { forwarder.tick() }
        let answers = isAccepted.withLock { $0 }
        #expect(answers.count == 8 && answers.filter { !$0.value }.map(\.key) == [5])
    }

    @Test func `the backlog of a stream makes no larger entries than large requests do`() {
        var limits = LeaderForwarder.Limits()
        limits.recordsPerBulkBatch = 2
        let leader = Leader()
        let forwarder = leader.forwarder(limits)
        for offset in 0..<4 { forwarder.submit(streamBatch(offset), deadline: soon) { _ in } }
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        #expect(leader.all.map(\.groups.count) == [2])
    }

    @Test func `batches of a stream keep their order, and hold up no request`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        async let first = forwarder.submit(streamBatch(0), deadline: soon)
        let alone = try await leader.delivery(0)
        async let second = forwarder.submit(streamBatch(1), deadline: soon)
        try await eventually { forwarder.depth >= 2 }
        async let third = forwarder.submit(streamBatch(2), deadline: soon)
        try await eventually { forwarder.depth >= 3 }
        // A request need not wait for them, nor they for it.
        async let request = forwarder.submit(payment(9), deadline: soon)
        let own = try await leader.delivery(1)
        #expect(own.groups[0].stream == nil)
        // The leader falls: all of them go to the next one, still in order, and as they were.
        forwarder.leadershipChanged(leader: n2, term: Term(2))
        let deliveries = [try await leader.delivery(2), try await leader.delivery(3)]
        let streams = try #require(deliveries.first { $0.groups[0].stream != nil })
        #expect(streams.groups.compactMap { $0.stream?.range.firstOffset } == [0, 1, 2])
        #expect(streams.groups.map(\.mayBeKnown) == [true, false, true])
        let receipt = GroupOutcome.streamRefused(.offsetConflict(next: 1))
        forwarder.answered(batch: alone.batch, .committed(LogIndex(1), .groups([receipt])))
        forwarder.answered(batch: streams.batch, .committed(LogIndex(2), .groups([receipt, receipt, receipt])))
        let requests = try #require(deliveries.first { $0.groups[0].stream == nil })
        forwarder.answered(batch: requests.batch, .committed(LogIndex(3), .groups([accepted])))
        for index in try await [first.index, second.index, third.index] { #expect(index == LogIndex(2)) }
        #expect(try await request.index == LogIndex(3))
    }

    private let accepted = GroupOutcome.accepted([
        .accepted(ScoredDecision(decision: .approve, score: 0, reasons: []))
    ])
    private var soon: ContinuousClock.Instant { .now + patience }

    @Test func `a request leaves at once and is answered with its own outcome`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        async let answer = forwarder.submit(payment(1), deadline: soon)
        let delivery = try await leader.delivery(0)
        #expect(delivery.leader == n1)
        forwarder.answered(batch: delivery.batch, .committed(LogIndex(9), .groups([accepted])))
        let (index, own) = try await answer
        #expect(index == LogIndex(9))
        #expect(own == .groups([accepted]))
        #expect(forwarder.depth == 0)
    }

    @Test func `requests that come while batches are under way leave together`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        async let first = forwarder.submit(payment(1), deadline: soon)
        let alone = try await leader.delivery(0)
        async let second = forwarder.submit(payment(2), deadline: soon)
        async let third = forwarder.submit(payment(3), deadline: soon)
        try await eventually { forwarder.depth >= 3 }
        #expect(leader.all.count == 1)
        forwarder.answered(batch: alone.batch, .committed(LogIndex(1), .groups([accepted])))
        let together = try await leader.delivery(1)
        #expect(together.groups.count == 2)
        forwarder.answered(batch: together.batch, .committed(LogIndex(2), .groups([accepted, accepted])))
        _ = try await (first, second, third)
    }

    @Test(arguments: [false, true])
    func `many payments leave as a second batch, but never as a third, and streams wait`(isStream: Bool) async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        var answers: [Task<Void, Never>] = []
        for number in 0..<30 {
            let proposal = isStream ? streamBatch(number) : payment(number)
            answers.append(Task { _ = try? await forwarder.submit(proposal, deadline: soon) })
            try await eventually { forwarder.depth >= answers.count }
            // The tick sends what is due, if the task has not yet.
            forwarder.tick(now: .now - .seconds(60))
        }
        forwarder.stop()
        for answer in answers { await answer.value }
        #expect(leader.all.map(\.groups.count).sorted() == (isStream ? [1] : [1, 8]))
    }

    @Test func `both batches under way go to the next leader, each payment once`() async throws {
        let leader = Leader()
        var limits = LeaderForwarder.Limits()
        limits.requestsForSecondBatch = 1
        let forwarder = leader.forwarder(limits)
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        async let first = forwarder.submit(payment(1), deadline: soon)
        _ = try await leader.delivery(0)
        async let second = forwarder.submit(payment(2), deadline: soon)
        let late = try await leader.delivery(1)
        forwarder.leadershipChanged(leader: n2, term: Term(2))
        let again = try await leader.delivery(2)
        #expect(again.groups.map { $0.records[0].id.rawValue } == [1, 2])
        #expect(again.groups.map(\.mayBeKnown) == [true, true])
        forwarder.answered(batch: late.batch, .committed(LogIndex(1), .groups([accepted])))
        forwarder.answered(batch: again.batch, .committed(LogIndex(2), .groups([accepted, accepted])))
        #expect(try await [first.index, second.index] == [LogIndex(2), LogIndex(2)])
    }

    @Test func `a batch whose leader falls goes to the next one with the same ids, as a repetition`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        async let answer = forwarder.submit(payment(7), deadline: soon)
        let first = try await leader.delivery(0)
        #expect(!first.groups[0].mayBeKnown)
        forwarder.leadershipChanged(leader: nil, term: Term(1))
        forwarder.leadershipChanged(leader: n2, term: Term(2))
        let second = try await leader.delivery(1)
        #expect(second.leader == n2)
        #expect(second.groups[0].records == first.groups[0].records)
        #expect(second.groups[0].mayBeKnown)
        // The old leader's late answer counts for nothing.
        forwarder.answered(batch: first.batch, .committed(LogIndex(3), .groups([accepted])))
        forwarder.answered(batch: second.batch, .committed(LogIndex(4), .groups([.accepted([.duplicate])])))
        #expect(try await answer.index == LogIndex(4))
    }

    @Test func `an answer that was lost with the connection is asked for again`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n2, term: Term(1))
        async let answer = forwarder.submit(payment(7), deadline: soon)
        _ = try await leader.delivery(0)
        forwarder.peerLost(n2)
        #expect(leader.all.count == 1)
        forwarder.peerConnected(n2)
        let second = try await leader.delivery(1)
        forwarder.answered(batch: second.batch, .committed(LogIndex(4), .groups([accepted])))
        _ = try await answer
    }

    @Test func `without a leader a request waits until its deadline and says that nothing was taken`() async throws {
        let forwarder = Leader().forwarder()
        let deadline = ContinuousClock.now + .milliseconds(1)
        let answer = Task { try await forwarder.submit(payment(1), deadline: deadline) }
        try await eventually { forwarder.depth >= 1 }
        forwarder.tick(now: deadline + .milliseconds(1))
        await #expect(
            throws: BackendError.unavailable(reason: "no leader: a majority may be away", retryAfterSeconds: 1)
        ) { _ = try await answer.value }
    }

    @Test func `each request ends at its own deadline, in whatever order they came`() async throws {
        let forwarder = Leader().forwarder()
        let start = ContinuousClock.now
        var answers: [Task<Void, any Error>] = []
        for seconds in [20, 10, 30] {
            answers.append(
                Task { _ = try await forwarder.submit(payment(seconds), deadline: start + .seconds(seconds)) })
            try await eventually { forwarder.depth >= answers.count }
        }
        for (seconds, left) in [(9, 3), (11, 2), (19, 2), (21, 1), (31, 0)] {
            forwarder.tick(now: start + .seconds(seconds))
            #expect(forwarder.depth == left)
        }
        forwarder.stop()
        for answer in answers { await #expect(throws: BackendError.self) { try await answer.value } }
    }

    @Test func `past its deadline a request that was under way has an open outcome`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let deadline = ContinuousClock.now + .seconds(10)
        let answer = Task { try await forwarder.submit(payment(1), deadline: deadline) }
        _ = try await leader.delivery(0)
        forwarder.tick(now: deadline + .milliseconds(1))
        await #expect(throws: BackendError.deadlineExceeded) { _ = try await answer.value }
        #expect(forwarder.depth == 0)
    }

    @Test func `at its bound the forwarder refuses at once`() async throws {
        let leader = Leader()
        var limits = LeaderForwarder.Limits()
        limits.proposalsWaiting = 1
        let forwarder = leader.forwarder(limits)
        async let first = forwarder.submit(payment(1), deadline: soon)
        try await eventually { forwarder.depth >= 1 }
        await #expect(throws: BackendError.self) { try await forwarder.submit(payment(2), deadline: soon) }
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let delivery = try await leader.delivery(0)
        forwarder.answered(batch: delivery.batch, .committed(LogIndex(1), .groups([accepted])))
        _ = try await first
    }

    @Test func `a leader at its bound is said so to the client`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let answer = Task { try await forwarder.submit(payment(1), deadline: soon) }
        forwarder.answered(batch: try await leader.delivery(0).batch, .refused(.overloaded))
        await #expect(throws: BackendError.overloaded(reason: "the leader's queue is full", retryAfterSeconds: 1)) {
            _ = try await answer.value
        }
    }

    @Test func `a refusal that says nothing was taken is not passed on when a copy may have been`()
        async throws
    {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let deadline = ContinuousClock.now + .seconds(10)
        let answer = Task { try await forwarder.submit(payment(1), deadline: deadline) }
        _ = try await leader.delivery(0)
        forwarder.leadershipChanged(leader: n2, term: Term(2))
        forwarder.answered(batch: try await leader.delivery(1).batch, .refused(.overloaded))
        #expect(forwarder.depth == 1)
        forwarder.tick(now: deadline + .milliseconds(1))
        await #expect(throws: BackendError.deadlineExceeded) { _ = try await answer.value }
    }

    @Test func `a payment that is surely new does not wait for the look-up of a possible repetition`() async throws {
        let leader = Leader()
        let forwarder = leader.forwarder()
        forwarder.leadershipChanged(leader: n1, term: Term(1))
        let repeated = Task { try await forwarder.submit(payment(1).asRepetition, deadline: soon) }
        let first = try await leader.delivery(0)
        let fresh = Task { try await forwarder.submit(payment(2), deadline: soon) }
        let second = try await leader.delivery(1)
        forwarder.answered(batch: second.batch, .committed(LogIndex(1), .groups([accepted])))
        _ = try await fresh.value
        // PostgreSQL is away: the repetition waits for it, and is taken when it is back.
        forwarder.answered(batch: first.batch, .refused(.lookUpUnavailable))
        forwarder.tick()
        let third = try await leader.delivery(2)
        forwarder.answered(batch: third.batch, .committed(LogIndex(2), .groups([.accepted([.duplicate])])))
        _ = try await repeated.value
    }
}

extension Proposal {
    fileprivate var asRepetition: Proposal {
        guard case .groups(var groups) = self else { return self }
        groups[0].mayBeKnown = true
        return .groups(groups)
    }
}
