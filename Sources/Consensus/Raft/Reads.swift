/// Linearizable reads by ReadIndex (§6.4), which trusts no clock. The leader notes what is committed when a read
/// arrives, and answers it when a quorum has confirmed since then that it still leads.
extension Raft {
    mutating func read(tag: UInt64) {
        if role == .leader { return takeRead(origin: .local, tag: tag) }
        guard let leader, role == .follower, !timer.isLeaderLost,
            forwardedReads.count < configuration.maxPendingReads
        else { return refuseReads([tag]) }
        forwardedReads.add(tag)
        send(.readRequest(tag: tag), to: leader)
    }

    mutating func takeRead(origin: PendingRead.Origin, tag: UInt64) {
        let read = PendingRead(origin: origin, tag: tag, index: commitIndex)
        // Before its no-op is committed, a leader may not know all that is (§6.4).
        guard isEstablished, leadership!.quorumCheck.readCount < configuration.maxPendingReads else {
            return refuseReads([read])
        }
        if isQuorumAlone { return answer(read, with: read.index) }
        leadership!.quorumCheck.add(read)
        confirmWaiting()
    }

    /// The membership has changed. The members that confirm the leader must be a quorum of the newest one: any later
    /// leader needs the vote of one of them.
    mutating func restartReadRound() {
        leadership!.quorumCheck.abandonRound()
        guard isQuorumAlone else { return confirmWaiting() }
        // No other member is left whose answer could confirm them.
        for read in leadership!.quorumCheck.removeReads() { answer(read, with: read.index) }
    }

    private mutating func confirmWaiting() {
        guard leadership!.quorumCheck.isRoundNeeded, beginRound() else { return }
        sendHeartbeats()
    }

    /// Heartbeats that are due begin a round even if no read waits: a leader must always know that it still leads.
    mutating func beginHeartbeatRound() {
        if !isQuorumAlone { _ = beginRound() }
        sendHeartbeats()
    }

    private mutating func beginRound() -> Bool {
        leadership!.quorumCheck.beginRound(
            own: members.own, members: members.count, patienceTicks: configuration.confirmationTicks + queueTicks)
    }

    mutating func confirmReads(round: UInt64, from position: Int) {
        let confirmed = leadership!.quorumCheck.confirm(round: round, from: position, quorum: members.quorum)
        for read in confirmed { answer(read, with: read.index) }
        confirmWaiting()
    }

    mutating func readAnswered(tag: UInt64, index: LogIndex?) {
        guard forwardedReads.remove(tag) else { return }
        guard let index else { return refuseReads([tag]) }
        effects.append(.readReady(tag: tag, index: index))
    }

    private mutating func answer(_ read: PendingRead, with index: LogIndex?) {
        switch (read.origin, index) {
        case (.local, let index?): effects.append(.readReady(tag: read.tag, index: index))
        case (.local, nil): effects.append(.readRefused(tag: read.tag))
        case (.member(let member), _): send(.readResponse(tag: read.tag, index: index), to: member)
        }
    }

    mutating func refuseReads(_ reads: [PendingRead]) {
        for read in reads { answer(read, with: nil) }
    }

    mutating func refuseReads(_ tags: [UInt64]) {
        for tag in tags { effects.append(.readRefused(tag: tag)) }
    }

    mutating func refuseForwardedReads() { refuseReads(forwardedReads.removeAll()) }
}

/// A linearizable read that a leader has not answered yet.
struct PendingRead: Equatable, Sendable {
    enum Origin: Equatable, Sendable {
        case local
        case member(NodeID)
    }

    let origin: Origin
    let tag: UInt64
    /// What was committed when the read arrived.
    let index: LogIndex
}

/// How a leader knows that it still leads: it sends its heartbeats in rounds, and a round that a quorum has answered
/// proves that it led when the round began. Reads wait for that proof (ReadIndex, §6.4).
///
/// Each round has its own number. Its answers confirm only the reads that came before it began; later ones wait for the
/// next round, so that a late answer can't confirm them.
struct QuorumCheck: Equatable, Sendable {
    private struct Round: Equatable, Sendable {
        var answers: VoteTally
        var ticksLeft: Int
    }

    private var lastNumber: UInt64 = 0
    /// The round that is not confirmed yet.
    private var current: Round?
    private var confirming: [PendingRead] = []
    private var waiting: [PendingRead] = []

    var readCount: Int { confirming.count + waiting.count }
    /// The round that heartbeats carry now; zero if there is none.
    var round: UInt64 { current == nil ? 0 : lastNumber }
    var isOverdue: Bool { current.map { $0.ticksLeft <= 0 } ?? false }
    /// Whether reads wait for a round that has not begun.
    var isRoundNeeded: Bool { !waiting.isEmpty }

    mutating func add(_ read: PendingRead) { waiting.append(read) }

    /// Begins a round for all waiting reads, unless another one is not confirmed yet.
    /// - Parameter position: the leader's own, if it is a member.
    /// - Parameter patienceTicks: how long the answers may take.
    mutating func beginRound(own position: Int?, members: Int, patienceTicks: Int) -> Bool {
        guard current == nil else { return false }
        lastNumber += 1
        var answers = VoteTally(members: members)
        if let position { answers.record(true, at: position) }
        current = Round(answers: answers, ticksLeft: patienceTicks)
        swap(&confirming, &waiting)
        return true
    }

    /// Gives up the present round, because it was sent to the members of an earlier membership.
    mutating func abandonRound() {
        waiting = confirming + waiting
        confirming = []
        current = nil
    }

    mutating func tick() { current?.ticksLeft -= 1 }

    /// The reads that this answer confirms: all of the round, or none.
    mutating func confirm(round answered: UInt64, from position: Int, quorum: Quorum) -> [PendingRead] {
        guard answered != 0, answered == round else { return [] }
        current?.answers.record(true, at: position)
        guard current?.answers.result(in: quorum) == .won else { return [] }
        current = nil
        defer { confirming = [] }
        return confirming
    }

    mutating func removeReads() -> [PendingRead] {
        defer {
            confirming = []
            waiting = []
        }
        return confirming + waiting
    }
}

/// The reads that this node has forwarded to its leader. If its request or answer is lost, a read is given up after one
/// to two election timeouts.
struct ForwardedReads: Equatable, Sendable {
    private var young: Set<UInt64> = []
    private var old: Set<UInt64> = []
    private var age = 0

    var count: Int { young.count + old.count }

    mutating func add(_ tag: UInt64) { young.insert(tag) }

    /// True if the read was still waiting.
    mutating func remove(_ tag: UInt64) -> Bool { young.remove(tag) != nil || old.remove(tag) != nil }

    /// The reads to be given up now, in the order of their tags.
    mutating func tick(generationTicks: Int) -> [UInt64] {
        guard count > 0 else { return [] }
        age += 1
        guard age >= generationTicks else { return [] }
        age = 0
        defer {
            old = young
            young = []
        }
        return old.sorted()
    }

    mutating func removeAll() -> [UInt64] {
        defer { self = ForwardedReads() }
        return young.union(old).sorted()
    }
}
