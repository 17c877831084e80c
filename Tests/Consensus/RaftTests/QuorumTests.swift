import Raft
import Testing

@Suite("A quorum")
struct QuorumTests {
    /// Of positions 0, 1, 2 going over to 2, 3, 4.
    private static let joint = Quorum(voters: VoterSet([2, 3, 4]), outgoing: VoterSet([0, 1, 2]))

    @Test("needs a majority of the outgoing and of the incoming voters while joint")
    func joint() {
        func isReached(_ positions: Set<Int>) -> Bool { Self.joint.isReached { positions.contains($0) } }
        #expect(!isReached([0, 1, 2]) && !isReached([2, 3, 4]) && !isReached([0, 1, 3]))
        #expect(isReached([0, 1, 3, 4]) && isReached([1, 2, 4]))
    }

    @Test("has reached an index while joint when both sets have")
    func reached() {
        func reachedIndex(_ reached: [UInt64]) -> LogIndex { Self.joint.reachedIndex { LogIndex(reached[$0]) } }
        #expect(reachedIndex([9, 9, 9, 0, 0]) == .zero)
        #expect(reachedIndex([9, 9, 5, 4, 0]) == LogIndex(4))
        #expect(reachedIndex([1, 2, 7, 7, 7]) == LogIndex(2))
    }

    @Test("shares a voter with every majority of the membership before it and after it")
    func overlap() {
        // All subsets of five nodes: as outgoing voters, as incoming voters, and as those that agree.
        for old in 1..<32 {
            for new in 1..<32 {
                func set(_ mask: Int) -> VoterSet { VoterSet((0..<5).filter { mask >> $0 & 1 == 1 }) }
                let single = Quorum(voters: set(old))
                let joint = Quorum(voters: set(new), outgoing: set(old))
                for consent in 0..<32 {
                    let isBoth = joint.isReached { consent >> $0 & 1 == 1 }
                    let isOldByTheRest = single.isReached { consent >> $0 & 1 == 0 }
                    let isNewByTheRest = Quorum(voters: set(new)).isReached { consent >> $0 & 1 == 0 }
                    #expect(!isBoth || !(isOldByTheRest || isNewByTheRest))
                }
            }
        }
    }

    @Test("without voters is never reached")
    func nobody() {
        let quorum = MemberTable(.none, own: NodeID(1)).quorum
        #expect(!quorum.isReached { _ in true })
        #expect(quorum.reachedIndex { _ in LogIndex(9) } == .zero)
    }
}

@Suite("A vote tally")
struct VoteTallyTests {
    @Test("is won or lost as soon as the missing answers can't change that")
    func decided() {
        let quorum = Quorum(voters: VoterSet([0, 1, 2, 3]))
        var won = VoteTally(members: 4)
        for position in 0..<3 {
            #expect(won.result(in: quorum) == .pending)
            won.record(true, at: position)
        }
        #expect(won.result(in: quorum) == .won)

        var lost = VoteTally(members: 4)
        lost.record(false, at: 0)
        lost.record(false, at: 0)
        #expect(lost.result(in: quorum) == .pending)
        lost.record(false, at: 1)
        #expect(lost.result(in: quorum) == .lost)
    }

    @Test("lets a refusal change, and never a grant")
    func afterthoughts() {
        let quorum = Quorum(voters: VoterSet([0, 1, 2]))
        var tally = VoteTally(members: 3)
        tally.record(true, at: 0)
        tally.record(false, at: 1)
        #expect(tally.result(in: quorum) == .pending)
        tally.record(true, at: 1)
        #expect(tally.result(in: quorum) == .won)
        tally.record(false, at: 1)
        #expect(tally.result(in: quorum) == .won)
    }

    @Test("is lost while joint when one of the sets refuses")
    func joint() {
        let joint = Quorum(voters: VoterSet([2, 3, 4]), outgoing: VoterSet([0, 1, 2]))
        var tally = VoteTally(members: 5)
        for position in 2..<5 { tally.record(true, at: position) }
        #expect(tally.result(in: joint) == .pending)
        tally.record(false, at: 0)
        tally.record(false, at: 1)
        #expect(tally.result(in: joint) == .lost)
    }
}

@Suite("A voter set")
struct VoterSetTests {
    private static func voters(_ count: Int) -> VoterSet { VoterSet(Array(0..<count)) }

    @Test(
        "has a majority such that any two share a voter, in even sizes too",
        arguments: [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)])
    func majority(size: Int, majority: Int) {
        #expect(Self.voters(size).majority == majority)
        #expect(2 * Self.voters(size).majority > size)
    }

    @Test(
        "has reached what a majority of it has reached (B11, B55)",
        arguments: [
            ([5], 5), ([5, 4], 4), ([1, 2, 3], 2), ([3, 1, 3], 3), ([0, 0, 9], 0), ([4, 3, 2, 1], 2),
            ([9, 9, 2, 1], 2), ([1, 2, 3, 4, 5], 3), ([5, 5, 1, 1, 1], 1), ([0, 0, 0], 0),
        ] as [([UInt64], UInt64)])
    func reachedIndex(reached: [UInt64], committed: UInt64) {
        let voters = Self.voters(reached.count)
        #expect(voters.reachedIndex { LogIndex(reached[$0]) } == LogIndex(committed))
    }
}

@Suite("A member table")
struct MemberTableTests {
    private static let table = MemberTable(
        MembershipTests.membership([2, 4, 6], outgoing: [1, 2, 4], learners: [1, 3]), own: NodeID(3))

    @Test("gives every member a position, and a vote only to voters")
    func positions() {
        let table = Self.table
        #expect(table.ids == [1, 2, 3, 4, 6].map { NodeID($0) })
        #expect(table.ids.indices.map(table.isVoter) == [true, true, false, true, true])
        #expect(table.quorum == Quorum(voters: VoterSet([1, 3, 4]), outgoing: VoterSet([0, 1, 3])))
        #expect(table.position(of: NodeID(6)) == 4 && table.position(of: NodeID(5)) == nil)
        #expect(table.own == 2 && table.others == [0, 1, 3, 4])
    }

    @Test("ranks the voters that remain without a leader by their ids")
    func succession() {
        func rank(_ node: UInt64, after leader: UInt64) -> Int? {
            Self.table.succession(of: NodeID(node), after: NodeID(leader))?.rank
        }
        #expect(rank(1, after: 2) == 0 && rank(6, after: 2) == 2 && rank(6, after: 9) == 3)
        #expect(rank(3, after: 2) == nil && rank(2, after: 2) == nil)
        #expect(Self.table.succession(of: NodeID(1), after: NodeID(2))?.count == 3)
    }

    @Test("knows what the slowest member has, learners included")
    func lowest() {
        #expect(Self.table.lowestIndex { LogIndex([9, 9, 2, 5, 9][$0]) } == LogIndex(2))
    }
}
