/// A core's own id, its timeouts and its limits. Times are in ticks; the driver decides how long a tick lasts.
public struct RaftConfiguration: Equatable, Sendable {
    public var id: NodeID
    /// A leader that was not heard for this long may be replaced. Each wait is random, up to a fifth longer.
    public var electionTicks: Int
    public var heartbeatTicks: Int
    /// A leader hands over if a living quorum has not taken its entries for this long, and a tick more for each 64 KiB.
    public var commitPatienceTicks: Int
    /// When the connection to the leader breaks, the survivors campaign at this interval, one after the other.
    public var peerLostStaggerTicks: Int
    /// Appends in flight to one follower.
    public var maxInflightMessages: Int
    public var maxInflightBytes: Int
    /// Bytes of one append; a larger entry is sent alone.
    public var maxAppendBytes: Int
    /// The leader's bound on what is not committed yet; a larger proposal is taken only when there is nothing else.
    public var maxUncommittedBytes: Int
    /// Reads that wait at one node.
    public var maxPendingReads: Int
    /// The most bytes of a snapshot in one message.
    public var snapshotChunkBytes: Int
    /// Bytes of a snapshot in flight to one follower; the chunk that crosses the bound is still sent.
    public var maxInflightSnapshotBytes: Int
    /// A learner that has all but this many entries of the leader's log on disk may become a voter.
    public var promotionLagEntries: Int
    /// How long a snapshot stays available while it is not being sent: see `Raft.snapshotsInUse`.
    public var snapshotLingerTicks: Int
    /// Should differ between nodes and between starts, or elections may collide forever.
    public var randomSeed: UInt64

    public init(
        id: NodeID, electionTicks: Int, heartbeatTicks: Int, commitPatienceTicks: Int = 200, peerLostStaggerTicks: Int,
        maxInflightMessages: Int, maxInflightBytes: Int, maxAppendBytes: Int, maxUncommittedBytes: Int,
        maxPendingReads: Int = 10_000, snapshotChunkBytes: Int = 256 << 10, maxInflightSnapshotBytes: Int = 4 << 20,
        promotionLagEntries: Int = 1_000, snapshotLingerTicks: Int = 3_000, randomSeed: UInt64
    ) {
        self.id = id
        self.electionTicks = electionTicks
        self.heartbeatTicks = heartbeatTicks
        self.commitPatienceTicks = commitPatienceTicks
        self.peerLostStaggerTicks = peerLostStaggerTicks
        self.maxInflightMessages = maxInflightMessages
        self.maxInflightBytes = maxInflightBytes
        self.maxAppendBytes = maxAppendBytes
        self.maxUncommittedBytes = maxUncommittedBytes
        self.maxPendingReads = maxPendingReads
        self.snapshotChunkBytes = snapshotChunkBytes
        self.maxInflightSnapshotBytes = maxInflightSnapshotBytes
        self.promotionLagEntries = promotionLagEntries
        self.snapshotLingerTicks = snapshotLingerTicks
        self.randomSeed = randomSeed
    }

    /// A leader hands over if no quorum has answered a heartbeat for this long, and a tick more for each 64 KiB that
    /// are not committed. That is more than an election takes: a leader that is slower could not be elected again.
    var confirmationTicks: Int { 2 * electionTicks }

    func validate() {
        precondition(heartbeatTicks > 0, "heartbeats are at least a tick apart")
        precondition(electionTicks > heartbeatTicks, "an election timeout outlasts a heartbeat")
        precondition(
            commitPatienceTicks > electionTicks, "an election ends before a leader has to hand over")
        precondition(peerLostStaggerTicks > 0, "survivors of a lost leader campaign at different times")
        precondition(maxInflightMessages > 0 && maxInflightBytes > 0, "at least one append may be in flight")
        precondition(maxAppendBytes > 0 && maxUncommittedBytes > 0 && maxPendingReads > 0, "limits are positive")
        precondition(snapshotChunkBytes > 0 && maxInflightSnapshotBytes > 0, "at least one chunk may be in flight")
        precondition(promotionLagEntries >= 0 && snapshotLingerTicks >= 0, "limits are not negative")
    }
}
