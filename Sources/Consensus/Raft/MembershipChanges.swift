/// Membership changes (dissertation, chapter 4).
///
/// - A membership is in force from the moment it is in a node's log, committed or not. If it took effect only when
///   committed, the old majority could commit it, and then other nodes, which do not know of that commit, could elect a
///   leader by the old majority while the new one already decides.
/// - Voters change through a joint phase, so any set may follow any other: see `Quorum`.
/// - There is one change at a time, and none before an entry of the leader's own term is committed. Otherwise two
///   successive leaders could each begin a change from the same old membership without knowing of the other's, and the
///   two new majorities might decide independently (B2, B3).
/// - A new voter has the log already. One without it only raises the number of members that a decision must wait for
///   (B51).
extension Raft {
    static func newestMembership(
        in log: LogOutline, over base: (index: LogIndex, membership: Membership)
    ) -> (index: LogIndex, membership: Membership) {
        guard let last = log.lastMembership(atOrBefore: log.lastIndex), last.index > base.index else { return base }
        return last
    }

    mutating func changeMembership(to target: TargetMembership, tag: UInt64) {
        if let refusal = refusal(of: target) { return effects.append(.membershipRefused(tag: tag, refusal)) }
        effects.append(.membershipAccepted(tag: tag, index: log.lastIndex.next))
        append(target.step(from: membership))
    }

    private func refusal(of target: TargetMembership) -> MembershipRefusal? {
        guard role == .leader else { return .notLeader(leader: leader) }
        guard transfer == nil else { return .transferUnderWay }
        guard isEstablished else { return .notEstablished }
        guard isMembershipCommitted, !membership.isJoint else { return .changeUnderWay }
        guard !target.voters.isEmpty else { return .noVoters }
        guard target.memberCount(from: membership) <= Membership.maxMembers else { return .tooManyMembers }
        guard target.step(from: membership) != membership else { return .unchanged }
        for node in target.voters where !membership.isVoter(node) && !isCaughtUp(node) { return .notCaughtUp(node) }
        return nil
    }

    private func isCaughtUp(_ node: NodeID) -> Bool {
        guard let position = members.position(of: node) else { return false }
        let progress = leadership!.progress[position]
        return progress.activity.isAlive && progress.state == .replicate
            && log.lastIndex.distance(from: progress.match) <= configuration.promotionLagEntries
    }

    /// Not subject to the bound on uncommitted entries: the cluster may need this change to commit again.
    private mutating func append(_ membership: Membership) {
        log.append(EntryOutline(term: hardState.term, membership: membership))
        persist(entriesFrom: log.lastIndex)
        followMembership()
    }

    /// What a leader does when the membership is committed: it ends a joint phase; and if it is not a voter any more,
    /// it steps down. Until then it leads on, because no other node knows that the change is wanted.
    mutating func advanceMembership() {
        guard membershipIndex <= commitIndex, commitIndex >= leadership!.noopIndex, transfer == nil else { return }
        if membership.isJoint {
            // The entry takes effect at once, so that it can't be appended a second time (B52).
            append(membership.afterJoint)
        } else if !membership.isVoter(id) {
            handOverAtOnce()
        }
    }

    /// True for a voter, and in two other cases:
    ///
    /// 1. This node was a voter before the newest membership, and does not know that one to be committed. It may be the
    ///    only node that has the entry which takes its vote away. Then its log is longer, and it must refuse the others
    ///    its vote. If they need that vote, because they do not have the entry, only this node can be elected (§4.2.2).
    ///    It does not count its own vote, and as leader it commits the entry and steps down.
    /// 2. A candidate that takes this node for a voter was refused for its shorter log (`isLogNeeded`). Only a failed
    ///    leader knew of this learner's promotion, and its successor failed after it had sent an entry to this learner
    ///    and to no voter. The first leader, back again, needs this learner's vote and can't have it, and no other node
    ///    has the log that it takes to be elected.
    var mayBeNeededAsLeader: Bool {
        if membership.isVoter(id) || isLogNeeded { return true }
        guard !isMembershipCommitted else { return false }
        let previous = log.lastMembership(atOrBefore: membershipIndex.previous)
        guard let previous, previous.index > membershipBase.index else { return membershipBase.membership.isVoter(id) }
        return previous.membership.isVoter(id)
    }

    /// Puts the newest membership of the log in force; an older one, if the entry of the newest was removed (B53).
    mutating func followMembership() {
        guard membershipVersion != log.membershipVersion else { return }
        membershipVersion = log.membershipVersion
        let newest = Self.newestMembership(in: log, over: membershipBase)
        guard newest.index != membershipIndex || newest.membership != membership else { return }
        precondition(role == .leader || role == .follower, "a candidate's log does not change")
        let old = members
        membership = newest.membership
        membershipIndex = newest.index
        isMembershipReportedCommitted = newest.index <= reportedCommit
        members = MemberTable(membership, own: id)
        effects.append(
            .membershipChanged(membership, index: membershipIndex, isCommitted: isMembershipReportedCommitted))
        guard let progress = leadership?.progress else { return }
        // A new member begins at the log's end, and its answers lead back from there.
        leadership!.progress = members.ids.map { member in
            old.position(of: member).map { progress[$0] } ?? freshProgress(next: log.lastIndex)
        }
        restartReadRound()
    }

    func freshProgress(next: LogIndex) -> Progress {
        Progress(
            next: next,
            inflights: Inflights(
                maxMessages: configuration.maxInflightMessages, maxBytes: configuration.maxInflightBytes))
    }

    mutating func reportMembership() {
        guard !isMembershipReportedCommitted, membershipIndex <= reportedCommit else { return }
        isMembershipReportedCommitted = true
        effects.append(.membershipChanged(membership, index: membershipIndex, isCommitted: true))
    }
}
