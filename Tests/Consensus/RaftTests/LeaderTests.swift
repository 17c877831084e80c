import Raft
import Testing

@Suite("A leader whose heartbeats are not answered")
struct UnansweredLeaderTests {
    private var leader: Raft
    private var effects: [Effect] = []

    init() {
        leader = .fixture(1, of: [1, 2, 3], term: 1)
        receive(.timeoutNow, term: 1)
        leader.step(.persisted(PersistTicket(1)), into: &effects)
        receive(.voteResponse(granted: true), term: 2)
        precondition(leader.status.role == .leader, "one vote and its own are a majority")
        leader.step(.persisted(PersistTicket(2)), into: &effects)
        receive(.appendAccepted(matchIndex: LogIndex(1)), term: 2)
    }

    private mutating func receive(_ body: Message.Body, term: UInt64) {
        leader.step(.receive(Message(from: NodeID(2), to: NodeID(1), term: Term(term), body: body)), into: &effects)
    }

    private mutating func propose(bytes: Int) {
        leader.step(.propose(byteCounts: [bytes], term: Term(2)), into: &effects)
    }

    private mutating func ticksUntilItStepsDown() -> Int {
        var ticks = 0
        while leader.status.role == .leader {
            leader.step(.tick, into: &effects)
            ticks += 1
        }
        return ticks
    }

    @Test("steps down two election timeouts after the first of them")
    mutating func nothingQueued() {
        #expect(ticksUntilItStepsDown() == 2 + 20)
    }

    @Test("stays a tick longer for each 64 KiB that were sent before them")
    mutating func queuedBefore() {
        propose(bytes: 10 * 64 << 10)
        #expect(ticksUntilItStepsDown() == 2 + 20 + 10)
    }

    @Test("does not stay longer for what is proposed later, or new proposals would keep it forever")
    mutating func queuedLater() {
        for _ in 0..<2 { leader.step(.tick, into: &effects) }
        propose(bytes: 10 * 64 << 10)
        #expect(ticksUntilItStepsDown() == 20)
    }
}

@Suite("A leader that gets messages from a node that is no member")
struct NonMemberTests {
    private var leader: Raft

    init() {
        leader = .fixture(1, of: [1])
        var effects: [Effect] = []
        while leader.status.role == .follower { leader.step(.tick, into: &effects) }
        leader.step(.persisted(PersistTicket(1)), into: &effects)
        leader.step(.persisted(PersistTicket(2)), into: &effects)
    }

    @Test(
        "is not deposed by the term of its answers (B50)",
        arguments: [
            .appendAccepted(matchIndex: LogIndex(9)), .heartbeatResponse(round: 0, mayLead: true),
            .voteResponse(granted: false), .preVoteResponse(granted: false), .readRequest(tag: 1),
            .snapshotReceived(id: 1, through: 1),
        ] as [Message.Body])
    mutating func answers(body: Message.Body) {
        #expect(leader.status.established)
        var effects: [Effect] = []
        let message = Message(from: NodeID(9), to: NodeID(1), term: Term(7), body: body)
        leader.step(.receive(message), into: &effects)
        #expect(effects == [] && leader.status.role == .leader && leader.term == Term(1))
    }
}
