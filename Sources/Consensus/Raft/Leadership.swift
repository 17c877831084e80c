/// What a node knows only while it leads.
struct Leadership: Sendable {
    /// The no-op of this term. Once it is committed, so is everything before it.
    let noopIndex: LogIndex
    /// By position in the member table; the leader's own element is unused.
    var progress: [Progress]
    var quorumCheck = QuorumCheck()
    var snapshots = SnapshotOffer()
    var ticksSinceHeartbeat = 0
    /// Ticks since the current interval of member activity began.
    var activityTicks = 0
    /// What should be committed when `commitTicksLeft` have passed.
    var expectedCommit = LogIndex.zero
    var commitTicksLeft = 0
    /// The time until a leader that should not lead tries to hand over again.
    var ticksUntilHandover = 0
}

extension Raft {
    /// Each of these amounts of uncommitted bytes gives the leader one more tick, because a long queue is not a
    /// standstill.
    private static let queuedBytesPerTick = 64 << 10

    mutating func leaderTick() {
        activityTick()
        leadership!.quorumCheck.tick()
        guard !leadership!.quorumCheck.isOverdue else { return handOverAtOnce() }
        watchCommits()
        guard role == .leader else { return }
        snapshotTick()
        handoverTick()
        leadership!.ticksSinceHeartbeat += 1
        guard leadership!.ticksSinceHeartbeat >= configuration.heartbeatTicks else { return announceCommit() }
        leadership!.ticksSinceHeartbeat = 0
        for position in members.others { leadership!.progress[position].heartbeatTick() }
        beginHeartbeatRound()
    }

    private mutating func activityTick() {
        leadership!.activityTicks += 1
        guard leadership!.activityTicks >= configuration.electionTicks else { return }
        leadership!.activityTicks = 0
        for position in members.others { leadership!.progress[position].activity.endInterval() }
    }

    /// A leader that is heard but commits nothing blocks the whole cluster. It hands over if a quorum that could commit
    /// its entries does not. Members that lack earlier entries are not able: another leader would have to wait for them
    /// too.
    private mutating func watchCommits() {
        if commitIndex < leadership!.expectedCommit {
            leadership!.commitTicksLeft -= 1
            guard leadership!.commitTicksLeft <= 0 else { return }
            let isQuorumAble = members.quorum.isReached { position in
                guard position != members.own else { return true }
                let progress = leadership!.progress[position]
                return progress.activity.isAlive && progress.state != .snapshot && progress.match >= commitIndex
            }
            if isQuorumAble, !isQuorumAlone { return handOverAtOnce() }
        }
        leadership!.expectedCommit = log.lastIndex
        leadership!.commitTicksLeft = configuration.commitPatienceTicks + queueTicks
    }

    /// For what is queued now: a request that is sent at this moment may reach the others behind it.
    var queueTicks: Int {
        log.byteCount(after: commitIndex, through: log.lastIndex) / Self.queuedBytesPerTick
    }

    /// This node alone is a quorum.
    var isQuorumAlone: Bool { members.quorum.isReached { $0 == members.own } }
}
