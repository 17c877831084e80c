import Raft
import Testing

@Suite("What a node knows of its cluster")
struct StatusTests {
    private var follower = Raft.fixture(3, of: [1, 2, 3], term: 1)
    private var effects: [Effect] = []

    private mutating func receive(_ body: Message.Body) {
        follower.step(
            .receive(Message(from: NodeID(1), to: NodeID(3), term: Term(1), body: body)), into: &effects)
    }

    @Test("A follower learns from its leader, not from its own log, what is committed")
    mutating func clusterCommit() {
        #expect(follower.clusterCommit == nil)
        // Heartbeats announce only what this node has.
        receive(.heartbeat(commit: .zero, round: 1, compactionFloor: .zero))
        #expect(follower.clusterCommit == nil)
        receive(
            .append(
                previousIndex: LogIndex(900), previousTerm: Term(1), entries: [], commit: LogIndex(1_000),
                compactionFloor: .zero))
        #expect(follower.commitIndex == .zero)
        #expect(follower.clusterCommit == LogIndex(1_000))
        // What is committed stays committed, also after a late message.
        receive(
            .append(
                previousIndex: LogIndex(900), previousTerm: Term(1), entries: [], commit: LogIndex(5),
                compactionFloor: .zero))
        #expect(follower.clusterCommit == LogIndex(1_000))
    }

    @Test("A follower commits no entry of an earlier leader that the new one has not confirmed")
    mutating func unconfirmedEntries() {
        let entries = Array(repeating: EntryOutline(term: Term(1), kind: .command, byteCount: 1), count: 3)
        receive(
            .append(previousIndex: .zero, previousTerm: .zero, entries: entries, commit: .zero, compactionFloor: .zero))
        let append = Message.Body.append(
            previousIndex: LogIndex(1), previousTerm: Term(1), entries: [], commit: LogIndex(3), compactionFloor: .zero)
        follower.step(.receive(Message(from: NodeID(2), to: NodeID(3), term: Term(2), body: append)), into: &effects)
        #expect(follower.commitIndex == LogIndex(1))
    }

    @Test("A follower is in touch until it has not heard its leader for an election timeout")
    mutating func inTouch() {
        #expect(!follower.isInTouch)
        receive(.heartbeat(commit: .zero, round: 1, compactionFloor: .zero))
        #expect(follower.isInTouch)
        // A node that may not lead does not campaign: only its timer shows that the leader is gone.
        follower.step(.mayLead(false), into: &effects)
        for _ in 0..<9 { follower.step(.tick, into: &effects) }
        #expect(follower.isInTouch)
        follower.step(.tick, into: &effects)
        #expect(!follower.isInTouch)
        receive(.heartbeat(commit: .zero, round: 1, compactionFloor: .zero))
        #expect(follower.isInTouch)
        follower.step(.peerLost(NodeID(1)), into: &effects)
        #expect(!follower.isInTouch)
    }

    @Test("A leader is in touch, and knows what is committed once its no-op is")
    mutating func leader() {
        while follower.status.role == .follower { follower.step(.tick, into: &effects) }
        receive(.preVoteResponse(granted: false))
        #expect(!follower.isInTouch && follower.clusterCommit == nil)
        var alone = Raft.fixture(1, of: [1])
        while alone.status.role == .follower { alone.step(.tick, into: &effects) }
        for ticket in 1...2 { alone.step(.persisted(PersistTicket(UInt64(ticket))), into: &effects) }
        #expect(alone.isInTouch && alone.clusterCommit == LogIndex(1))
    }
}
