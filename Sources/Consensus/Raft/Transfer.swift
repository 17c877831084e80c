/// A leadership transfer that is under way.
struct Transfer: Sendable {
    let target: NodeID
    /// The request named the target; otherwise any successor will do.
    let isNamed: Bool
    /// The tag of the request that waits for an answer; nil if the core started the transfer.
    let tag: UInt64?
    /// The term in which this node leads.
    let term: Term
    var ticksLeft: Int
    /// The target was told to campaign.
    var isCalled = false
}

/// How a leadership transfer ended, as far as the old leader knows.
public enum TransferOutcome: Equatable, Sendable {
    /// The named node leads; or, if none was named, another node than this one.
    case done
    case refused(TransferRefusal)
    /// It did not succeed within an election timeout, and this node still leads.
    case timedOut
}

public enum TransferRefusal: Equatable, Sendable {
    /// This node does not lead, or another node than the named one has taken over.
    case notLeader(leader: NodeID?)
    case transferUnderWay
    case alreadyLeader
    /// It has no vote, or will soon have none.
    case notVoter(NodeID)
    /// It was not heard lately.
    case unreachable(NodeID)
    /// It is under maintenance, or its disk is not healthy.
    case mayNotLead(NodeID)
    /// No voter is fit to take over.
    case nobodyFit
}

/// Leadership transfer: on request (dissertation §3.10), or because this node should not lead.
///
/// A transfer is an election that the leader asks for. It is as safe as any other, because the votes decide; it only
/// saves the wait for a timeout.
extension Raft {
    mutating func transferLeadership(to named: NodeID?, tag: UInt64) {
        func refuse(_ refusal: TransferRefusal) { effects.append(.transferEnded(tag: tag, .refused(refusal))) }
        guard role == .leader else { return refuse(.notLeader(leader: leader)) }
        guard transfer == nil else { return refuse(.transferUnderWay) }
        if let refusal = named.flatMap(refusal(toTransferTo:)) { return refuse(refusal) }
        guard let target = named ?? bestSuccessor() else { return refuse(.nobodyFit) }
        beginTransfer(to: target, isNamed: named != nil, tag: tag)
    }

    private func refusal(toTransferTo target: NodeID) -> TransferRefusal? {
        if target == id { return .alreadyLeader }
        guard membership.voters.contains(target), let position = members.position(of: target) else {
            return .notVoter(target)
        }
        let activity = leadership!.progress[position].activity
        guard activity.isAlive else { return .unreachable(target) }
        return activity.mayLead ? nil : .mayNotLead(target)
    }

    private mutating func beginTransfer(to target: NodeID, isNamed: Bool, tag: UInt64?) {
        transfer = Transfer(
            target: target, isNamed: isNamed, tag: tag, term: hardState.term, ticksLeft: configuration.electionTicks)
    }

    /// The fit voter that has most of the log.
    private func bestSuccessor(isFit: (Progress) -> Bool = { $0.activity.isAlive && $0.activity.mayLead }) -> NodeID? {
        var best: (match: LogIndex, node: NodeID)?
        for position in members.quorum.voters.positions where position != members.own {
            let progress = leadership!.progress[position]
            guard isFit(progress) else { continue }
            if best.map({ progress.match > $0.match }) ?? true { best = (progress.match, members.ids[position]) }
        }
        return best?.node
    }

    /// The target is called when it has the whole log: before that it could not win.
    mutating func advanceTransfer() {
        guard let target = transfer?.target, transfer?.isCalled == false else { return }
        guard let position = members.position(of: target), leadership!.progress[position].match == log.lastIndex
        else { return }
        transfer!.isCalled = true
        send(.timeoutNow, to: target)
    }

    /// Hands over without waiting for anything, and steps down. If no fit voter is heard, one that is silent is called:
    /// it may still hear this node. A voter that lacks committed entries is never called, because it could only keep
    /// others from being elected. If nobody takes over, the election timeouts of the others decide.
    mutating func handOverAtOnce() {
        func couldWin(_ progress: Progress) -> Bool { progress.activity.mayLead && progress.match >= commitIndex }
        if transfer?.isCalled != true,
            let target = bestSuccessor(isFit: { couldWin($0) && $0.activity.isAlive })
                ?? bestSuccessor(isFit: { couldWin($0) && !$0.activity.isLost })
        {
            send(.timeoutNow, to: target)
        }
        becomeFollower()
    }

    /// The leader asks this node to campaign.
    mutating func timeoutNow(from sender: NodeID) {
        guard role == .follower || role == .preCandidate, leader == nil || leader == sender, mayCampaign else { return }
        startElection(isTransfer: true)
    }

    mutating func transferTick() {
        guard transfer != nil else { return }
        transfer!.ticksLeft -= 1
        if transfer!.ticksLeft <= 0 { endTransfer(.timedOut) }
    }

    /// Ends the transfer when the leader of a later term is known.
    mutating func resolveTransfer() {
        guard let transfer, hardState.term > transfer.term, let leader else { return }
        if leader == id { return endTransfer(.timedOut) }
        let isAsAsked = leader == transfer.target || !transfer.isNamed
        endTransfer(isAsAsked ? .done : .refused(.notLeader(leader: leader)))
    }

    private mutating func endTransfer(_ outcome: TransferOutcome) {
        if let tag = transfer?.tag { effects.append(.transferEnded(tag: tag, outcome)) }
        transfer = nil
    }
}

// MARK: - Fitness

extension Raft {
    /// A leader with a slow disk slows everyone down, and its heartbeats keep the others from electing a better one
    /// (B30, B31). A leader that is a quorum by itself stays: no other node could do better.
    mutating func diskChanged(_ health: DiskHealth) {
        disk = health
        endCandidacyIfUnfit()
        guard role == .leader, disk != .healthy, !isQuorumAlone else { return }
        handOverAtOnce()
    }

    /// A leader hands over at its next tick.
    mutating func maintenanceChanged(mayLead: Bool) {
        self.mayLead = mayLead
        endCandidacyIfUnfit()
    }

    private mutating func endCandidacyIfUnfit() {
        guard role == .preCandidate || role == .candidate, !mayCampaign else { return }
        becomeFollower()
    }

    /// A leader under maintenance hands over with care: it leads until a successor has all of its log, and repeats the
    /// attempt until one succeeds.
    mutating func handoverTick() {
        guard !mayLead, transfer == nil else { return }
        leadership!.ticksUntilHandover -= 1
        guard leadership!.ticksUntilHandover <= 0, let target = bestSuccessor() else { return }
        leadership!.ticksUntilHandover = 2 * configuration.electionTicks
        beginTransfer(to: target, isNamed: false, tag: nil)
    }
}
