/// The consensus of one node, as a value: events go in, effects come out, and nothing else happens. It has no clock, no
/// disk, no network, and no randomness but its seed: the same events give the same effects.
///
/// It follows Ongaro's dissertation (2014): elections with pre-vote (§9.6), a leader that steps down without a quorum
/// (§6.2), replication (§3.5), leadership transfer (§3.10), joint consensus (§4.3), reads by ReadIndex (§6.4).
///
/// The driver must
/// - carry out effects in their order, and send a message only when its `after` ticket is durable;
/// - report what became durable, in the order of the tickets;
/// - give reads tags that it has never used before, not even before a restart;
/// - write `Membership.encode()` as the payload of a membership entry, and keep the newest membership of what it
///   compacts or installs, for the next start.
public struct Raft: Sendable {
    let configuration: RaftConfiguration
    var random: SplitMix64

    // What must survive a crash, as it will be when the disk has done all that it was asked for.
    var hardState: HardState
    var isHardStateUnsaved = false
    var log: LogOutline
    var durability: Durability

    /// The newest membership that is known from another source than the log's entries.
    var membershipBase: (index: LogIndex, membership: Membership)
    /// The newest of all, committed or not: it is the one in force.
    public internal(set) var membership: Membership
    /// Where `membership` comes from: the index of its entry or snapshot; zero for the founding.
    public internal(set) var membershipIndex: LogIndex
    var isMembershipReportedCommitted: Bool
    /// `membership` by positions.
    var members: MemberTable
    /// The state of the log's memberships that `membership` was taken from.
    var membershipVersion: Int

    /// What this node knows to be committed. The commit effect may trail it: see `reportProgress`.
    public internal(set) var commitIndex: LogIndex
    var reportedCommit: LogIndex
    /// The highest commit index that a leader has announced since this node started, even if this node's log is
    /// shorter; nil until one has.
    var heardCommit: LogIndex?
    /// Every member has the log up to here on its disk.
    var compactionFloor = LogIndex.zero
    var reportedFloor: LogIndex

    var role = Status.Role.follower
    var leader: NodeID?
    var timer: ElectionTimer
    /// Ticks since this node last led, or heard a leader that is a voter.
    var leaderlessTicks = 0
    /// True if a candidate that considers this node a voter was refused for its older log, and no leader was heard
    /// since.
    var isLogNeeded = false
    /// The answers in the present round, as candidate or pre-candidate.
    var votes = VoteTally(members: 0)
    /// As leader only.
    var leadership: Leadership?
    /// Outlives the leadership that it ends, until the next leader is known.
    var transfer: Transfer?
    /// As follower: the log equals the present leader's up to here.
    var matchedIndex: LogIndex
    /// As follower: what this node has acknowledged to the present leader.
    var acknowledgedIndex = LogIndex.zero
    var forwardedReads = ForwardedReads()
    var incoming: IncomingSnapshot?

    var disk = DiskHealth.healthy
    var mayLead = true

    var effects: [Effect] = []
    var reportedStatus: Status

    /// A node as it starts from its disk: `log` and `hardState` are what recovery found, all of it durable; `commit` is
    /// what is already known to be committed, such as what the state machine has applied. `membership` is the newest at
    /// or below `commit` that is known from another source than the log: the founding (at index zero), a snapshot, or a
    /// checkpoint. Memberships that the log holds above its index are found there. A node that knows of none starts
    /// with `Membership.none`, and never campaigns.
    public init(
        configuration: RaftConfiguration, hardState: HardState, log: LogOutline,
        membership: (index: LogIndex, Membership), commit: LogIndex
    ) {
        configuration.validate()
        precondition(commit >= log.baseIndex, "only committed entries are ever compacted")
        precondition(commit <= log.lastIndex, "the log holds all that is known to be committed")
        precondition(hardState.term >= log.lastTerm, "a node has seen the terms of its own log")
        precondition(membership.index <= commit, "a membership from another source than the log is committed")
        self.configuration = configuration
        self.random = SplitMix64(seed: configuration.randomSeed)
        self.hardState = hardState
        self.log = log
        self.durability = Durability(durableIndex: log.lastIndex)
        self.membershipBase = (membership.index, membership.1)
        let newest = Self.newestMembership(in: log, over: membershipBase)
        self.membership = newest.membership
        self.membershipIndex = newest.index
        self.isMembershipReportedCommitted = newest.index <= commit
        self.membershipVersion = log.membershipVersion
        self.members = MemberTable(newest.membership, own: configuration.id)
        self.commitIndex = commit
        self.reportedCommit = commit
        self.reportedFloor = log.baseIndex
        self.matchedIndex = commit
        self.timer = ElectionTimer(electionTicks: configuration.electionTicks, random: &random)
        self.reportedStatus = Status(role: .follower, term: hardState.term, leader: nil, established: false)
    }

    /// Takes one event and appends what follows from it to `effects`.
    public mutating func step(_ event: Event, into effects: inout [Effect]) {
        swap(&self.effects, &effects)
        defer { swap(&self.effects, &effects) }
        switch event {
        case .tick: tick()
        case .receive(let message): receive(message)
        case .persisted(let ticket): persisted(ticket)
        case .propose(let byteCounts, let term): propose(byteCounts: byteCounts, term: term)
        case .read(let tag): read(tag: tag)
        case .peerLost(let peer): peerLost(peer)
        case .compacted(let index): compacted(through: index)
        case .changeMembership(let target, let tag): changeMembership(to: target, tag: tag)
        case .transferLeadership(let target, let tag): transferLeadership(to: target, tag: tag)
        case .disk(let health): diskChanged(health)
        case .mayLead(let mayLead): maintenanceChanged(mayLead: mayLead)
        case .snapshotReady(let outline): snapshotReady(outline)
        case .snapshotUnavailable: break  // The driver is asked again later.
        case .chunkStored(let id, let through): chunkStored(id: id, through: through)
        case .snapshotInstalled(let id): snapshotInstalled(id: id)
        case .snapshotFailed(let id): snapshotFailed(id: id)
        }
        settle()
    }

    private mutating func tick() {
        refuseReads(forwardedReads.tick(generationTicks: configuration.electionTicks))
        transferTick()
        if role == .leader { leaderTick() } else { electionTick() }
    }

    /// Draws the consequences of what the event changed.
    private mutating func settle() {
        if role == .leader {
            advanceCommit()
            raiseCompactionFloor()
            advanceMembership()
        }
        // The leader may have stepped down in `advanceMembership`.
        if role == .leader {
            serveFollowers()
            advanceTransfer()
        }
        reportProgress()
        resolveTransfer()
        if isHardStateUnsaved { persist(entriesFrom: nil) }
        let status = status
        if status != reportedStatus {
            reportedStatus = status
            effects.append(.statusChanged(status))
        }
    }

    /// Commit is reported no further than this node's own disk reaches. So what is applied is never ahead of the log
    /// after a crash.
    private mutating func reportProgress() {
        // While the state machine is being replaced, it can't apply anything.
        guard !isInstalling else { return }
        let commit = min(commitIndex, durableIndex)
        if commit > reportedCommit {
            reportedCommit = commit
            effects.append(.commit(commit))
        }
        reportMembership()
        let floor = min(compactionFloor, reportedCommit)
        if floor > reportedFloor {
            reportedFloor = floor
            effects.append(.compactionFloor(floor))
        }
    }

    /// The message waits until the present term and vote are durable: a node must not forget a term in which it has
    /// sent anything.
    mutating func send(_ body: Message.Body, to peer: NodeID, term: Term? = nil) {
        precondition(peer != id, "a node sends nothing to itself")
        if isHardStateUnsaved { persist(entriesFrom: nil) }
        let message = Message(from: id, to: peer, term: term ?? hardState.term, body: body)
        effects.append(.send(message, after: durability.hardStateBarrier))
    }

    /// Asks the disk for the hard state, if it has changed, and for the log's entries from `first` on, in one write.
    mutating func persist(entriesFrom first: LogIndex?) {
        let state = takeUnsavedHardState()
        let entries = first.map {
            AppendedEntries(first: $0, outlines: log.outlines(from: $0, through: log.lastIndex))
        }
        let ticket = durability.begin(hardState: state != nil, entries: first.map { ($0, log.lastIndex) })
        effects.append(.persist(ticket: ticket, hardState: state, entries: entries))
    }

    mutating func takeUnsavedHardState() -> HardState? {
        defer { isHardStateUnsaved = false }
        return isHardStateUnsaved ? hardState : nil
    }

    /// The disk has done what it was asked for, up to `ticket`.
    private mutating func persisted(_ ticket: PersistTicket) {
        durability.complete(ticket)
        switch role {
        case .candidate: countOwnVote()
        case .follower: acknowledgeDurable()
        case .leader, .preCandidate: break
        }
    }

    /// The driver has dropped the log up to and including `index`.
    private mutating func compacted(through index: LogIndex) {
        precondition(index <= reportedCommit, "only what is committed and durable may be compacted")
        if let last = log.lastMembership(atOrBefore: index), last.index > membershipBase.index { membershipBase = last }
        log.compact(through: index)
        reportedFloor = max(reportedFloor, log.baseIndex)
        guard role == .leader else { return }
        if let offered = leadership!.snapshots.outline, offered.index < log.baseIndex {
            leadership!.snapshots.withdraw()
        }
        for position in members.others { leadership!.progress[position].compacted(to: log.baseIndex) }
    }
}
