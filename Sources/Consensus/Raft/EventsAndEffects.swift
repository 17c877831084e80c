/// Everything that can happen to a core. Time, the network and the disk are inputs.
public enum Event: Equatable, Sendable {
    /// One unit of time has passed.
    case tick
    case receive(Message)
    /// All writes up to and including this ticket are on disk.
    case persisted(PersistTicket)
    /// Append entries of these payload sizes, in order, if this node leads in `term`. Answered by
    /// `Effect.proposalAccepted` or `.proposalRefused`, all or none. A node that leads again in a later term refuses:
    /// what was prepared in the earlier term may not fit the new one.
    case propose(byteCounts: [Int], term: Term)
    /// A linearizable read is wanted. Answered by `Effect.readReady` or `.readRefused` with the same tag.
    case read(tag: UInt64)
    /// The kernel says that a peer's connection is gone: a hint, never a proof.
    case peerLost(NodeID)
    /// The driver has dropped the log up to and including this index.
    case compacted(through: LogIndex)

    /// Another membership is wanted. Answered by `Effect.membershipAccepted` or `.membershipRefused` with the same tag;
    /// `Effect.membershipChanged` then reports each step.
    case changeMembership(to: TargetMembership, tag: UInt64)
    /// Another leader is wanted: this one, or (nil) the fittest. Answered by `Effect.transferEnded` with the same tag,
    /// within an election timeout.
    case transferLeadership(to: NodeID?, tag: UInt64)
    /// The state of this node's disk. A core starts with a healthy one.
    case disk(DiskHealth)
    /// Whether this node may lead. False while it is under maintenance: then it hands leadership over, and does not
    /// campaign. It still votes and takes entries. A core starts with true.
    case mayLead(Bool)

    /// As leader, on `Effect.snapshotWanted`: this one can be sent. Its index is not below the log's base.
    case snapshotReady(SnapshotOutline)
    /// As leader, on `Effect.snapshotWanted`: there is none now. The driver will be asked again.
    case snapshotUnavailable
    /// As follower, on `Effect.storeChunk`: all bytes of this snapshot below `through` are on disk now.
    case chunkStored(id: UInt64, through: Int)
    /// As follower, on `Effect.installSnapshot`: the state machine is now what the snapshot holds, durably.
    case snapshotInstalled(id: UInt64)
    /// As follower, on `Effect.installSnapshot`: the snapshot was damaged, and none of it is kept.
    case snapshotFailed(id: UInt64)
}

public enum DiskHealth: String, Sendable {
    case healthy
    /// Writes take so long that another node would be a better leader.
    case stalled
    /// There is no room for entries.
    case full
}

/// What the driver must do, in the order given. Each effect says what must be durable before it.
public enum Effect: Equatable, Sendable {
    /// Make durable, in the order of the tickets: the hard state (if given), then the entries, which replace all
    /// entries at and after their first index. May run in parallel with everything that follows; report with
    /// `Event.persisted`.
    case persist(ticket: PersistTicket, hardState: HardState?, entries: AppendedEntries?)
    /// Send, but not before `after` is durable (`.none`: at once). May be lost.
    case send(Message, after: PersistTicket)
    /// Entries up to here are committed, that is on disk at a majority, and on this node's own disk too: what is
    /// applied is never ahead of what the log holds after a crash. Only rises. After a snapshot its own index is
    /// reported as well, though there is nothing to apply for it.
    case commit(LogIndex)
    /// The proposal has the indexes `first ..< first + count` in `term`. Comes before the persist effect that holds it.
    case proposalAccepted(first: LogIndex, count: Int, term: Term)
    case proposalRefused(ProposalRefusal)
    /// A read that waits until the state machine has applied `index` is linearizable.
    case readReady(tag: UInt64, index: LogIndex)
    /// There is no leader, or leadership was lost while the read waited: ask again.
    case readRefused(tag: UInt64)
    /// The role, the term or the known leader has changed.
    case statusChanged(Status)
    /// Every member, learners too, has all entries up to here on disk, as far as the leader knows. A hint: a follower
    /// that needs a compacted entry gets a snapshot.
    case compactionFloor(LogIndex)

    /// The change has been appended at `index`, and so takes effect. It may still be lost with this leader.
    case membershipAccepted(tag: UInt64, index: LogIndex)
    case membershipRefused(tag: UInt64, MembershipRefusal)
    /// The newest membership in the log is another, or has become committed. `index` is that of its entry, or of the
    /// snapshot that brought it. One that is not committed may be taken back.
    case membershipChanged(Membership, index: LogIndex, isCommitted: Bool)
    case transferEnded(tag: UInt64, TransferOutcome)

    /// As leader: this follower lacks entries that are compacted. Answer with `Event.snapshotReady` or
    /// `.snapshotUnavailable`, however long it takes; repeated at most once in an election timeout.
    case snapshotWanted(for: NodeID)
    /// As follower: write these bytes, which came with the message, to the snapshot's file, if the file reaches to
    /// `offset`; and in any case report with `Event.chunkStored` how far it reaches. A `byteCount` of zero asks for
    /// that report only. A file with another id may be dropped.
    case storeChunk(SnapshotOutline, offset: Int, byteCount: Int)
    /// As follower: the file is whole. Replace the state machine by it; report with `Event.snapshotInstalled` or
    /// `.snapshotFailed`. Until then no commit is reported. A crash leaves the old state machine or the new one.
    ///
    /// Keep the snapshot's index, term and membership with the state machine. If a node starts with the snapshot's
    /// state but its log does not have (index, term), it crashed before `resetLog` was done: do that first.
    case installSnapshot(SnapshotOutline)
    /// Like `persist`, in the same order of tickets: the hard state (if given), and a log without entries that
    /// continues after `index`. A crash leaves the old log or the new one, and no part of either.
    case resetLog(ticket: PersistTicket, hardState: HardState?, index: LogIndex, term: Term)
}

/// Entries to be written at `first` and after it.
public struct AppendedEntries: Equatable, Sendable {
    public let first: LogIndex
    public let outlines: [EntryOutline]
}

public enum ProposalRefusal: Equatable, Sendable {
    case notLeader(leader: NodeID?)
    /// The bound on uncommitted entries is reached: try again when some are committed.
    case tooMuchUncommitted
    /// Leadership is being transferred: ask again in a moment, there or here.
    case transferring
}
