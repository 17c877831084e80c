public struct Status: Equatable, Sendable {
    public enum Role: String, Sendable { case follower, preCandidate, candidate, leader }

    public var role: Role
    public var term: Term
    public var leader: NodeID?
    /// As leader: the no-op of this term is committed, so reads and the state machine's commands may begin.
    public var established: Bool

    public init(role: Role, term: Term, leader: NodeID?, established: Bool) {
        self.role = role
        self.term = term
        self.leader = leader
        self.established = established
    }
}

/// One member, as the leader sees it.
public struct MemberProgress: Equatable, Sendable {
    public enum State: String, Sendable {
        /// The leader itself.
        case leader
        /// The leader finds out where the logs agree: one append at a time.
        case probe
        /// Appends are sent ahead of their answers.
        case replicate
        /// The member lacks entries that are compacted, and gets a snapshot as soon as there is one.
        case snapshot
    }

    public let id: NodeID
    /// On this member's disk up to here.
    public let match: LogIndex
    /// The next append to it begins here.
    public let next: LogIndex
    public let state: State
    /// Appends sent and not yet answered.
    public internal(set) var inflightMessages = 0
    public internal(set) var inflightBytes = 0
    public internal(set) var isLearner = false
    /// The bytes of the snapshot being sent: those on the member's disk, and the total. Zero without a snapshot.
    public internal(set) var snapshotStoredBytes = 0
    public internal(set) var snapshotBytes = 0
}

/// What a driver may look at.
extension Raft {
    public var id: NodeID { configuration.id }
    public var term: Term { hardState.term }
    public var lastIndex: LogIndex { log.lastIndex }
    /// The log, as it is in memory, is on this node's disk up to here.
    public var durableIndex: LogIndex { durability.durableIndex }
    /// Whether the membership is final.
    public var isMembershipCommitted: Bool { membershipIndex <= commitIndex }

    public var status: Status {
        Status(role: role, term: hardState.term, leader: leader, established: isEstablished)
    }

    /// Once the commit of the no-op has been reported: a driver that knows of it knows of every commit before.
    var isEstablished: Bool {
        guard let leadership else { return false }
        return reportedCommit >= leadership.noopIndex
    }

    /// What is committed in the cluster, as far as this node has been told since it started; its own log may end before
    /// that. Nil until a leader has announced it.
    public var clusterCommit: LogIndex? { isEstablished ? commitIndex : heardCommit.map { max($0, commitIndex) } }

    /// This node leads, or has heard the leader within the shortest time after which that one could be replaced.
    public var isInTouch: Bool { role == .leader || role == .follower && hearsLeader }

    /// As follower: the snapshot that is being received or installed.
    public var incomingSnapshot: SnapshotOutline? {
        // Another leader may have sent the entries instead.
        guard let incoming, incoming.isInstalling || incoming.outline.index > commitIndex else { return nil }
        return incoming.outline
    }

    /// As leader: the snapshots that are being sent or may yet be. Their files must stay, and so must the log after the
    /// lowest of their indexes: without it a follower that installs that snapshot would need another at once.
    public var snapshotsInUse: [SnapshotOutline] {
        guard let leadership else { return [] }
        var snapshots = [leadership.snapshots.outline].compactMap { $0 }
        for outline in leadership.progress.compactMap({ $0.sending?.outline })
        where !snapshots.contains(where: { $0.id == outline.id }) {
            snapshots.append(outline)
        }
        return snapshots
    }

    /// As leader: how much of the log each member has, in the order of their ids. Empty otherwise.
    public var progress: [MemberProgress] {
        guard let leadership else { return [] }
        return members.ids.enumerated().map { position, member in
            if member == id {
                return MemberProgress(id: id, match: durableIndex, next: lastIndex.next, state: .leader)
            }
            let progress = leadership.progress[position]
            return MemberProgress(
                id: member, match: progress.match, next: progress.next,
                state: MemberProgress.State(rawValue: progress.state.rawValue)!,
                inflightMessages: progress.inflights.count, inflightBytes: progress.inflights.byteCount,
                isLearner: !members.isVoter(position), snapshotStoredBytes: progress.sending?.stored ?? 0,
                snapshotBytes: progress.sending?.outline.byteCount ?? 0)
        }
    }
}
