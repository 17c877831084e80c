/// Elections: when a node campaigns, what it does with the answers, and what follows.
extension Raft {
    mutating func electionTick() {
        leaderlessTicks += 1
        if timer.tick() {
            if mayCampaign { startPreVote() } else { forgetLeader() }
        } else if role == .preCandidate, timer.elapsed.isMultiple(of: configuration.heartbeatTicks) {
            // A node that still heard the leader a moment ago may have lost it by now.
            askForPreVotes()
        }
    }

    /// Votes are counted by the newest membership that the candidate knows, committed or not.
    var mayCampaign: Bool { (mayLead || isLastResort) && canAppend && mayBeNeededAsLeader }

    /// A node that should not lead may be the only one that can win: its log is the longest of the connected majority, or
    /// all others should not lead either. So it campaigns once the fit nodes have had their chance. As leader it brings
    /// them up to date, and hands over as soon as one can take over.
    private var isLastResort: Bool { leaderlessTicks >= Self.lastResortTimeouts * configuration.electionTicks }

    private static let lastResortTimeouts = 3

    /// There is no last resort for this: a majority that needs such a node commits nothing under any leader.
    private var canAppend: Bool { disk == .healthy && !isInstalling }

    /// What this node tells the leader about its fitness to succeed it.
    var isFitToLead: Bool { mayLead && canAppend }

    /// Asks the others whether an election could be won, before any term is spent on it.
    private mutating func startPreVote() {
        refuseForwardedReads()
        role = .preCandidate
        leader = nil
        restartElectionTimer()
        votes = VoteTally(members: members.count)
        recordOwnVote()
        askForPreVotes()
        countVotes()
    }

    private mutating func askForPreVotes() {
        askVoters(.preVoteRequest(lastIndex: log.lastIndex, lastTerm: log.lastTerm), term: hardState.term.next)
    }

    /// With `isTransfer` the leader has asked for the election, so there is no pre-vote.
    mutating func startElection(isTransfer: Bool) {
        precondition(mayCampaign, "only a node that may be needed, and is fit or the last resort, campaigns")
        refuseForwardedReads()
        role = .candidate
        leader = nil
        setTerm(hardState.term.next, vote: id)
        restartElectionTimer()
        timer.endSearch()
        votes = VoteTally(members: members.count)
        askVoters(.voteRequest(lastIndex: log.lastIndex, lastTerm: log.lastTerm, isTransfer: isTransfer))
    }

    /// What a node that may not campaign does instead.
    private mutating func forgetLeader() {
        guard role == .follower, leader == nil else { return becomeFollower() }
        restartElectionTimer()
    }

    private mutating func askVoters(_ body: Message.Body, term: Term? = nil) {
        for position in members.others where members.isVoter(position) {
            send(body, to: members.ids[position], term: term)
        }
    }

    /// A candidate's own vote is like any other: it counts when it is durable.
    mutating func countOwnVote() {
        guard !isHardStateUnsaved, durability.isHardStateDurable else { return }
        recordOwnVote()
        countVotes()
    }

    private mutating func recordOwnVote() {
        if let own = members.own { votes.record(true, at: own) }
    }

    mutating func preVoteAnswered(_ granted: Bool, term: Term, from position: Int) {
        // A grant names the term that was asked about; one for another term answers an earlier request.
        guard role == .preCandidate, !granted || term == hardState.term.next else { return }
        votes.record(granted, at: position)
        countVotes()
    }

    mutating func voteAnswered(_ granted: Bool, from position: Int) {
        guard role == .candidate else { return }
        votes.record(granted, at: position)
        countVotes()
    }

    private mutating func countVotes() {
        switch votes.result(in: members.quorum) {
        case .pending: break
        case .won: if role == .preCandidate { startElection(isTransfer: false) } else { becomeLeader() }
        case .lost: becomeFollower()
        }
    }

    private mutating func becomeLeader() {
        precondition(role == .candidate && hardState.vote == id, "only a candidate becomes leader")
        role = .leader
        leader = id
        leaderlessTicks = 0
        isLogNeeded = false
        incoming = nil
        let noopIndex = log.lastIndex.next
        leadership = Leadership(
            noopIndex: noopIndex, progress: Array(repeating: freshProgress(next: noopIndex), count: members.count))
        // Without an entry of its own a leader can't know which of its predecessors' are committed (§3.6.2, §6.4).
        log.append(EntryOutline(term: hardState.term, kind: .noop, byteCount: 0))
        persist(entriesFrom: noopIndex)
    }

    /// In the present term, unless another one is given.
    mutating func becomeFollower(term newTerm: Term? = nil, leader newLeader: NodeID? = nil) {
        let term = newTerm ?? hardState.term
        precondition(term >= hardState.term, "a term never falls")
        let isSameLeadership = term == hardState.term && newLeader == leader
        if term > hardState.term { setTerm(term, vote: nil) }
        role = .follower
        leader = newLeader
        abandonLeadership()
        if !isSameLeadership {
            refuseForwardedReads()
            matchedIndex = commitIndex
            acknowledgedIndex = .zero
        }
        restartElectionTimer()
    }

    /// For a message that only the leader of this term can have sent.
    mutating func follow(_ sender: NodeID) {
        precondition(role != .leader, "two leaders in one term")
        precondition(leader == nil || leader == sender, "two leaders in one term")
        if role != .follower || leader == nil { becomeFollower(leader: sender) }
        timer.leaderHeard()
        // A leader without a vote steps down at once. Elected again and again, it would put off the last resort for ever.
        if membership.isVoter(sender) { leaderlessTicks = 0 }
        isLogNeeded = false
    }

    private mutating func abandonLeadership() {
        let wasEstablished = isEstablished
        guard var abandoned = leadership.take() else { return }
        if wasEstablished { heardCommit = commitIndex }
        refuseReads(abandoned.quorumCheck.removeReads())
    }

    private mutating func setTerm(_ term: Term, vote: NodeID?) {
        precondition(term > hardState.term, "a vote is never taken back within its term")
        hardState = HardState(term: term, vote: vote)
        isHardStateUnsaved = true
    }

    private mutating func restartElectionTimer() {
        timer.restart(electionTicks: configuration.electionTicks, random: &random)
    }

    /// The kernel reports a lost connection before any timeout does.
    mutating func peerLost(_ peer: NodeID) {
        switch role {
        case .leader:
            guard let position = members.position(of: peer), position != members.own else { return }
            leadership!.progress[position].lost(base: log.baseIndex)
        case .follower where peer == leader && !timer.isLeaderLost:
            refuseForwardedReads()
            guard mayCampaign, let place = members.succession(of: id, after: peer) else { return timer.leaderLost() }
            let round = place.count * configuration.peerLostStaggerTicks
            let turn = place.rank == 0 ? round : place.rank * configuration.peerLostStaggerTicks
            timer.leaderLost(turnIn: turn, every: round)
            if place.rank == 0 { startPreVote() }
        case .follower, .preCandidate, .candidate:
            break
        }
    }
}

// MARK: - Votes

/// A node votes without checking whether it is a voter itself, or whether the candidate is one: the candidate counts
/// the votes by the newest membership that it knows. Otherwise a node that does not know of its own promotion yet
/// (B47), or of the candidate's, could keep the cluster without a leader, and only a leader could tell it.
extension Raft {
    /// While a node hears its leader, it ignores other candidates: otherwise a node that returns from a partition would
    /// depose the leader (§4.2.3). A request from the leader itself shows that it does not lead any more.
    func isLeaderProtected(from candidate: NodeID) -> Bool {
        switch role {
        case .leader: true
        case .follower: leader != candidate && hearsLeader
        case .preCandidate, .candidate: false
        }
    }

    /// As follower: within the shortest time after which the leader could be replaced.
    var hearsLeader: Bool {
        leader != nil && !timer.isLeaderLost && timer.elapsed < configuration.electionTicks
    }

    mutating func answerPreVote(_ message: Message, lastIndex: LogIndex, lastTerm: Term) {
        let isProtected = isLeaderProtected(from: message.from)
        let isUpToDate = isUpToDate(lastIndex: lastIndex, lastTerm: lastTerm)
        let isGranted =
            !isProtected && isUpToDate && (message.term > hardState.term || isVoteFree(for: message.from))
        if leader == nil, !isUpToDate { isLogNeeded = true }
        // A grant names the term that was asked about; a refusal names this node's own.
        send(
            .preVoteResponse(granted: isGranted), to: message.from,
            term: isGranted ? message.term : hardState.term)
        if isGranted {
            giveWay(to: message.from, lastIndex: lastIndex, lastTerm: lastTerm)
        } else if !isProtected, !isUpToDate, role == .follower, membership.isVoter(id), mayCampaign {
            // The node that lost the leader first often lacks its last entries, and can't win. This node has them, and
            // knows now that the leader is gone: it need not wait for its own timeout.
            startPreVote()
        }
    }

    /// Two candidates in one term may split the votes, and lose a whole timeout. So a node that grants a pre-vote waits
    /// a little before it campaigns itself, and when two ask each other, the one with the older log, or else the lower
    /// id, withdraws. The other one does not refuse because of that: its own request may not get through.
    private mutating func giveWay(to candidate: NodeID, lastIndex: LogIndex, lastTerm: Term) {
        switch role {
        case .follower:
            _ = timer.giveWay(configuration.heartbeatTicks)
        case .preCandidate where (lastTerm, lastIndex, candidate) > (log.lastTerm, log.lastIndex, id):
            if timer.giveWay(0) { becomeFollower() }
        case .preCandidate, .candidate, .leader:
            break
        }
    }

    mutating func answerVote(_ candidate: NodeID, lastIndex: LogIndex, lastTerm: Term) {
        let isGranted = isVoteFree(for: candidate) && isUpToDate(lastIndex: lastIndex, lastTerm: lastTerm)
        if isGranted, hardState.vote == nil {
            becomeFollower()
            timer.endSearch()
            hardState.vote = candidate
            isHardStateUnsaved = true
        }
        send(.voteResponse(granted: isGranted), to: candidate)
    }

    /// In the present term this node has not voted for another candidate, and knows no leader.
    private func isVoteFree(for candidate: NodeID) -> Bool {
        hardState.vote == candidate || (hardState.vote == nil && leader == nil)
    }

    /// The later last term wins; within one term, the longer log (§3.6.1).
    private func isUpToDate(lastIndex: LogIndex, lastTerm: Term) -> Bool {
        (lastTerm, lastIndex) >= (log.lastTerm, log.lastIndex)
    }
}
