/// Which voters must agree to a decision: a majority of the voters and, while a membership is joint, also a majority of
/// the outgoing voters. Elections, commitment, reads and the leader's own check all count here, so that none of them
/// can forget the second majority. Learners are never counted.
package struct Quorum: Equatable, Sendable {
    package let voters: VoterSet
    package let outgoing: VoterSet?

    package init(voters: VoterSet, outgoing: VoterSet? = nil) {
        self.voters = voters
        self.outgoing = outgoing
    }

    package func isReached(_ agrees: (_ position: Int) -> Bool) -> Bool {
        voters.isReached(agrees) && (outgoing?.isReached(agrees) ?? true)
    }

    /// The highest index that a quorum has reached, given the index of each voter.
    package func reachedIndex(_ reached: (_ position: Int) -> LogIndex) -> LogIndex {
        let index = voters.reachedIndex(reached)
        guard let outgoing else { return index }
        return min(index, outgoing.reachedIndex(reached))
    }
}

/// One set of voters, by their positions in the member table. Its majority decides.
package struct VoterSet: Equatable, Sendable {
    package let positions: [Int]

    package init(_ positions: [Int]) { self.positions = positions }

    /// The smallest number of voters such that any two groups of that size share one. An empty set never reaches it.
    package var majority: Int { positions.count / 2 + 1 }

    package func isReached(_ agrees: (_ position: Int) -> Bool) -> Bool {
        var number = 0
        for position in positions where agrees(position) { number += 1 }
        return number >= majority
    }

    package func reachedIndex(_ reached: (_ position: Int) -> LogIndex) -> LogIndex {
        var best = LogIndex.zero
        for candidate in positions {
            let index = reached(candidate)
            if index > best, isReached({ reached($0) >= index }) { best = index }
        }
        return best
    }
}

/// A membership as the core uses it: each member has a position, in the order of the ids, by which its progress and its
/// answers are stored. It is made once for a membership, so that a message costs one search for an id.
package struct MemberTable: Equatable, Sendable {
    package let ids: [NodeID]
    package let quorum: Quorum
    /// This node's position; nil if it is not a member.
    package let own: Int?
    /// The positions of all members but this node.
    package let others: [Int]
    private let voterFlags: [Bool]

    package init(_ membership: Membership, own node: NodeID) {
        let ids = membership.members
        func positions(_ nodes: [NodeID]) -> VoterSet { VoterSet(ids.indices.filter { nodes.contains(ids[$0]) }) }
        self.ids = ids
        quorum = Quorum(
            voters: positions(membership.voters), outgoing: membership.isJoint ? positions(membership.outgoing) : nil)
        own = ids.firstIndex(of: node)
        others = ids.indices.filter { ids[$0] != node }
        voterFlags = ids.map(membership.isVoter)
    }

    package var count: Int { ids.count }
    package func position(of node: NodeID) -> Int? { ids.firstIndex(of: node) }
    package func isVoter(_ position: Int) -> Bool { voterFlags[position] }

    /// The place of `node` among the voters that remain without `leader`, and their number.
    package func succession(of node: NodeID, after leader: NodeID) -> (rank: Int, count: Int)? {
        let voters = ids.indices.filter { voterFlags[$0] && ids[$0] != leader }
        guard let rank = voters.firstIndex(where: { ids[$0] == node }) else { return nil }
        return (rank, voters.count)
    }

    /// The index that even the slowest member has reached.
    package func lowestIndex(_ reached: (_ position: Int) -> LogIndex) -> LogIndex {
        ids.indices.lazy.map(reached).min() ?? .zero
    }
}

/// The answers to one round of requests, by positions in the member table.
package struct VoteTally: Equatable, Sendable {
    package enum Result: Sendable { case pending, won, lost }

    private var answers: [Bool?]

    package init(members: Int) { answers = Array(repeating: nil, count: members) }

    /// A grant is final. A refusal may change when a pre-candidate asks again: the node may have lost its leader since.
    /// A vote that was refused is never granted in the same term.
    package mutating func record(_ granted: Bool, at position: Int) {
        if answers[position] != true { answers[position] = granted }
    }

    package func result(in quorum: Quorum) -> Result {
        if quorum.isReached({ answers[$0] == true }) { return .won }
        // The round is lost as soon as the members that have not refused are too few.
        return quorum.isReached({ answers[$0] != false }) ? .pending : .lost
    }
}
