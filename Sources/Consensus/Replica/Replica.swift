public import Basics
import DequeModule
public import EventLoop
public import Identity
public import Logging
public import PeerTransport
public import Raft
public import RaftLog
import Synchronization

/// Drives one consensus core: gives it time, messages and disk outcomes, and carries out what it asks for.
///
/// Everything here runs on the event loop's thread, which also owns the connections; the log's disk work, snapshots and
/// the state machine run elsewhere and are reached by hand-off, so a heartbeat never waits for any of them.
public actor Replica {
    public struct Options: Sendable {
        public var raft: RaftConfiguration
        /// Length of the core's unit of time.
        public var tickMilliseconds: Int
        /// A write of the log that has waited this long means that others would do better as leader.
        public var diskStallMilliseconds: Int
        /// For snapshots on their way.
        public var snapshotDirectory: String
        /// Whom a node asks to be admitted.
        public var introducers: [NodeID: PeerAddress]
        /// Of the snapshots that this node sends.
        package var pace: Pace

        package init(
            raft: RaftConfiguration, tickMilliseconds: Int, diskStallMilliseconds: Int = 1_000,
            snapshotDirectory: String, introducers: [NodeID: PeerAddress] = [:], pace: Pace = .unlimited
        ) {
            self.raft = raft
            self.tickMilliseconds = tickMilliseconds
            self.diskStallMilliseconds = diskStallMilliseconds
            self.snapshotDirectory = snapshotDirectory
            self.introducers = introducers
            self.pace = pace
        }
    }

    nonisolated let loop: EventLoop
    public nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }
    /// What the node can say about its consensus at any time, from any thread; renewed by ticks and changes.
    public nonisolated let overview: ReplicaOverview

    let options: Options
    let log: RaftLog
    let logger: Logger
    let snapshots: SnapshotFiles
    var core: Raft
    var delegate: (any ReplicaDelegate)?
    var snapshotDelegate: (any SnapshotDelegate)?
    var cluster: (any ClusterDelegate)?
    var transport: PeerTransport?
    var ticker: Timer?
    var sleep: Sleep?
    /// Since the last event that was no heartbeat.
    var idleTicks = 0

    private var effects: [Effect] = []
    /// Messages that must not leave before their ticket is durable, in the order of the tickets.
    var heldMessages: Deque<(message: Message, after: PersistTicket)> = []
    var durable = PersistTicket.none
    /// The last entry that the core has reported as committed.
    var committed: LogIndex
    // What waits for the core's answer, by a tag that no other request of any life of this node has had.
    var reads: [UInt64: CheckedContinuation<LogIndex?, Never>] = [:]
    var changes: [UInt64: CheckedContinuation<Result<LogIndex, ChangeRefused>, Never>] = [:]
    var transfers: [UInt64: CheckedContinuation<TransferOutcome, Never>] = [:]
    var lastTag = UInt64.random(in: 1...(UInt64.max / 2))
    var diskHealth = DiskHealth.healthy
    var reasonsNotToLead: Set<ReasonNotToLead> = []
    var isMakingSnapshot = false
    /// Of the snapshot that is being received, on disk.
    var incomingSnapshotBytes = 0
    /// Proposals of this epoch and earlier ones are refused: see `propose`.
    private var refusedEpoch: UInt64 = 0

    /// - Parameters:
    ///   - membership: the newest that is known from elsewhere than the log.
    ///   - commit: what the state machine has applied.
    public init(
        loop: EventLoop, log: RaftLog, recovered: RecoveredLog, membership: (index: LogIndex, Membership),
        commit: LogIndex, options: Options, logger: Logger
    ) {
        self.loop = loop
        self.log = log
        self.options = options
        self.logger = logger
        committed = commit
        snapshots = SnapshotFiles(
            directory: options.snapshotDirectory, pace: options.pace, logger: logger)
        let outline = LogOutline(
            baseIndex: recovered.baseIndex, baseTerm: recovered.baseTerm, outlines: recovered.outlines)
        core = Raft(
            configuration: options.raft, hardState: recovered.hardState, log: outline, membership: membership,
            commit: commit)
        overview = ReplicaOverview(ReplicaOverview.Content(core, log))
    }

    /// Takes over the connections and all their events, and begins to count time.
    public func start(
        transport: PeerTransport, delegate: any ReplicaDelegate, snapshots: any SnapshotDelegate,
        cluster: any ClusterDelegate
    ) throws {
        precondition(self.transport == nil, "a replica starts once")
        self.delegate = delegate
        snapshotDelegate = snapshots
        self.cluster = cluster
        self.transport = transport
        transport.handler = { [unowned self] event in
            // The event's bytes are borrowed for this call, which stays on this thread.
            nonisolated(unsafe) let event = event
            self.assumeIsolated { $0.take(event) }
        }
        connectMembers()
        cluster.membershipChanged(
            core.membership, index: core.membershipIndex, isCommitted: core.isMembershipCommitted)
        ticker = try Timer(loop: loop) { [unowned self] in
            self.assumeIsolated { $0.timerFired() }
        }
        tickSteadily()
    }

    public func stop() {
        ticker?.close()
        transport = nil
        delegate = nil
        snapshotDelegate = nil
        cluster = nil
        for read in reads.values { read.resume(returning: nil) }
        for change in changes.values { change.resume(returning: .failure(.stopped)) }
        for transfer in transfers.values { transfer.resume(returning: .refused(.notLeader(leader: nil))) }
        (reads, changes, transfers) = ([:], [:], [:])
    }

    // MARK: - From the state machine and the gateways, on any thread

    /// Appends a command to the log if this node leads in `term`; `completion` hears, on the loop, whether it was
    /// taken.
    ///
    /// The commands of one epoch were prepared one upon the other: after a refusal all later ones of the same epoch are
    /// refused too, so that no gap can arise; the caller goes on with a higher epoch.
    public nonisolated func propose(
        _ payload: [UInt8], term: Term, epoch: UInt64, completion: @escaping @Sendable (Bool) -> Void
    ) {
        loop.execute { [self] in
            assumeIsolated { completion($0.propose(payload, term: term, epoch: epoch)) }
        }
    }

    /// Committed entries of the log, from memory or disk; at least one.
    public nonisolated func entries(
        from: LogIndex, through: LogIndex, maxBytes: Int
    ) throws(RaftLogError) -> [LogEntry] {
        try log.entries(from: from, through: through, maxBytes: maxBytes)
    }

    /// Has the log written in the format of this version of the cluster.
    public nonisolated func upgradeLog(to version: ClusterVersion) { log.upgrade(to: version) }

    /// See `RaftLog.beginSegment`.
    public nonisolated func beginLogSegment() { log.beginSegment() }

    /// See `RaftLog.isNewer`.
    public nonisolated func isLogNewer(than version: ClusterVersion) -> Bool { log.isNewer(than: version) }

    public nonisolated var logBytes: Int { overview.logBytes }
    public nonisolated var lastIndex: LogIndex { log.lastIndex }

    /// Sends a frame to another node; `completion` hears, on the loop, whether it is on its way.
    public nonisolated func send(
        _ frame: [UInt8], to node: NodeID, over channel: Channel = .bulk,
        completion: @escaping @Sendable (Bool) -> Void = { _ in }
    ) {
        loop.execute { [self] in
            assumeIsolated { completion($0.transport?.send(frame, to: node, over: channel) ?? false) }
        }
    }

    /// Sends a frame to every node that can be reached.
    public func broadcast(_ frame: [UInt8]) {
        guard let transport else { return }
        for peer in transport.connectedPeers(over: .bulk) { _ = transport.send(frame, to: peer, over: .bulk) }
    }

    /// What was asked of the log up to this ticket is on disk.
    public nonisolated func persisted(_ ticket: PersistTicket) {
        loop.execute { [self] in assumeIsolated { $0.becameDurable(ticket) } }
    }

    /// The index that a linearizable read must see applied; nil if no leader could confirm one: ask again.
    public func readIndex() async -> LogIndex? {
        guard transport != nil else { return nil }
        return await withCheckedContinuation { continuation in
            lastTag += 1
            reads[lastTag] = continuation
            step(.read(tag: lastTag))
        }
    }

    /// Drops the log's old segments. The caller vouches that no state needs them.
    ///
    /// - Parameter keepsSnapshots: what snapshots on their way need after them stays.
    public func compact(through index: LogIndex, keepsSnapshots: Bool) {
        // The state has an installed snapshot, and the log begins after it, before that counts as committed here.
        let index = min(index, committed)
        log.compact(through: keepsSnapshots ? core.snapshotsInUse.reduce(index) { min($0, $1.index) } : index)
        step(.compacted(through: min(log.firstIndex.previous, committed)))
        releaseSnapshots()
    }

    /// Removes the snapshots that nobody is sent any more.
    public func releaseSnapshots() { snapshots.keep(Set(core.snapshotsInUse.map(\.id))) }

    private func propose(_ payload: [UInt8], term: Term, epoch: UInt64) -> Bool {
        guard epoch > refusedEpoch else { return false }
        var accepted = false
        step(.propose(byteCounts: [payload.count], term: term), payloads: [payload]) { effect in
            if case .proposalAccepted = effect { accepted = true }
        }
        if !accepted { refusedEpoch = epoch }
        return accepted
    }

    // MARK: - The core

    /// One event in, its effects carried out in order. `payloads` belong to the entries, or the piece of a snapshot,
    /// that the event brings.
    func step(_ event: Event, payloads: [[UInt8]] = [], observing: (Effect) -> Void = { _ in }) {
        keepTime(before: event)
        var effects = self.effects
        self.effects = []
        effects.removeAll(keepingCapacity: true)
        core.step(event, into: &effects)
        for effect in effects {
            observing(effect)
            perform(effect, event: event, payloads: payloads)
        }
        self.effects = effects
    }
}

/// The state machine above the log. Called on the event loop's thread: hand off, never block.
public protocol ReplicaDelegate: AnyObject, Sendable {
    /// The role, the term, the known leader, or whether the leader may take commands, has changed.
    func statusChanged(_ status: Status)
    /// All entries up to here are committed.
    func committed(through index: LogIndex)
    /// What another node's state machine has sent. The node need not be a member.
    func received(_ content: [UInt8], from node: NodeID)
    /// With every tick; on an idle node with every heartbeat. A timer of the delegate's own would wake more threads.
    func timePassed()
    func peerConnected(_ node: NodeID)
    func peerLost(_ node: NodeID)
    /// Every member has the log up to here on disk.
    func compactionFloorRose(to index: LogIndex)
    /// The node can't go on: damage or a failed disk.
    func failed(_ error: any Error)
}

/// Makes and installs the snapshots that consensus asks for. Called on the event loop's thread, too.
public protocol SnapshotDelegate: AnyObject, Sendable {
    /// A follower needs a snapshot. The answer, nil if there can be none now, may come at any time, on any thread.
    func snapshotWanted(_ answer: @escaping @Sendable (SnapshotFile?) -> Void)
    /// The state machine is to become what the snapshot in this file holds; true once it has, durably. A crash before
    /// that leaves the old one or the new. The file is the delegate's to remove.
    func install(_ outline: SnapshotOutline, path: String, _ answer: @escaping @Sendable (Bool) -> Void)
    /// The received file that a restart would need, if any. Blocks, and is not read on the event loop.
    var unfinishedSnapshot: String? { get }
    /// All entries up to here are committed.
    func committed(through index: LogIndex)
    /// The content of a frame of kind `piece`. The node need not be a member.
    func receivedPieceMessage(_ content: [UInt8], from node: NodeID)
    func peerLost(_ node: NodeID)
}

/// Hears who belongs to the cluster and who leads it, and what nodes say about that. Called on the event loop's thread,
/// too.
public protocol ClusterDelegate: AnyObject, Sendable {
    func statusChanged(_ status: Status)
    /// Another membership counts, or the present one has become committed.
    func membershipChanged(_ membership: Membership, index: LogIndex, isCommitted: Bool)
    func snapshotInstalled(_ outline: SnapshotOutline)
    func received(_ message: BootMessage, from node: NodeID)
    /// The content of a frame of kind `cluster`. The node need not be a member.
    func received(_ content: [UInt8], from node: NodeID)
    /// Over the channel for control.
    func peerConnected(_ node: NodeID)
    /// As above, and there is no other such connection.
    func peerLost(_ node: NodeID)
}

/// The replica's state as others may see it, from any thread.
public final class ReplicaOverview: Sendable {
    public struct Content: Sendable {
        public let status: Status
        public fileprivate(set) var commit: LogIndex
        /// See `Raft.clusterCommit`.
        public let clusterCommit: LogIndex?
        /// See `Raft.isInTouch`.
        public let isInTouch: Bool
        public let last: LogIndex
        public let first: LogIndex
        public let logBytes: Int
        public let membership: Membership
        public let membershipIndex: LogIndex
        public let isMembershipCommitted: Bool
        /// As leader: what it knows of each member's log.
        public let members: [MemberProgress]
        /// Members that this node can send to.
        public let reachable: Set<NodeID>
        /// Members that this node reaches elsewhere than the membership says.
        public let relocated: [NodeID: PeerAddress]
        public let disk: DiskHealth
        /// As follower: a snapshot is being received or installed.
        public let incomingSnapshot: SnapshotOutline?
        /// The bytes of it that are on disk.
        public let incomingSnapshotBytes: Int

        init(
            _ core: Raft, _ log: RaftLog, reachable: Set<NodeID> = [], relocated: [NodeID: PeerAddress] = [:],
            disk: DiskHealth = .healthy, incomingSnapshotBytes: Int = 0
        ) {
            status = core.status
            commit = core.commitIndex
            clusterCommit = core.clusterCommit
            isInTouch = core.isInTouch
            last = core.lastIndex
            first = log.firstIndex
            logBytes = log.diskBytes
            membership = core.membership
            membershipIndex = core.membershipIndex
            isMembershipCommitted = core.isMembershipCommitted
            members = core.progress
            self.reachable = reachable
            self.relocated = relocated
            self.disk = disk
            incomingSnapshot = core.incomingSnapshot
            self.incomingSnapshotBytes = incomingSnapshotBytes
        }
    }

    private let content: Mutex<Content>

    init(_ content: Content) { self.content = Mutex(content) }

    public var current: Content { content.withLock { $0 } }
    public var status: Status { content.withLock { $0.status } }
    public var logBytes: Int { content.withLock { $0.logBytes } }

    func commitAdvanced(to index: LogIndex) { content.withLock { $0.commit = max($0.commit, index) } }
    func replace(by content: Content) { self.content.withLock { $0 = content } }
}
