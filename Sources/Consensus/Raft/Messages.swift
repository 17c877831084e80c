/// What one node's core sends to another's.
///
/// `term` is the sender's term, except in a pre-vote request and its granted response: there it is the term that the
/// sender would campaign in.
public struct Message: Equatable, Sendable {
    public var from: NodeID
    public var to: NodeID
    public var term: Term
    public var body: Body

    public init(from: NodeID, to: NodeID, term: Term, body: Body) {
        self.from = from
        self.to = to
        self.term = term
        self.body = body
    }

    public enum Body: Equatable, Sendable {
        /// Would you vote for me? Changes nothing at the receiver (dissertation §9.6).
        case preVoteRequest(lastIndex: LogIndex, lastTerm: Term)
        case preVoteResponse(granted: Bool)
        /// With `isTransfer` the leader itself has asked for this election, and is not protected from it.
        case voteRequest(lastIndex: LogIndex, lastTerm: Term, isTransfer: Bool)
        case voteResponse(granted: Bool)
        /// Entries that follow `previousIndex`. The driver puts the payloads of
        /// `previousIndex + 1 ... previousIndex + entries.count` beside this message on the wire.
        case append(
            previousIndex: LogIndex, previousTerm: Term, entries: [EntryOutline], commit: LogIndex,
            compactionFloor: LogIndex)
        /// The receiver's log equals the leader's, durably, up to `matchIndex`.
        case appendAccepted(matchIndex: LogIndex)
        /// The receiver has no entry (`previousIndex`, its term). The hint is the last place where the logs may still
        /// agree, with the receiver's term there, so that a leader skips a whole term per round trip.
        case appendRejected(previousIndex: LogIndex, hintIndex: LogIndex, hintTerm: Term)
        /// Sent apart from appends, so that it never waits behind them. `round` is the round of the quorum check, or
        /// zero.
        case heartbeat(commit: LogIndex, round: UInt64, compactionFloor: LogIndex)
        /// `mayLead`: could take over the leadership (its disk is healthy, it is not under maintenance).
        case heartbeatResponse(round: UInt64, mayLead: Bool)
        /// A follower asks the leader for a read index. It never uses `tag` again, not even after a restart: an answer
        /// from before must not pass for the answer to a later request.
        case readRequest(tag: UInt64)
        /// nil: the receiver can't answer (it does not lead, or has committed nothing in its term yet); ask again.
        case readResponse(tag: UInt64, index: LogIndex?)
        /// The leader asks the receiver to campaign at once (§3.10).
        case timeoutNow
        /// A piece of a snapshot. The driver puts bytes `offset ..< offset + byteCount` of its file beside this message
        /// on the wire. A piece without bytes asks how much the receiver has.
        case snapshotChunk(SnapshotOutline, offset: Int, byteCount: Int)
        /// The receiver has all bytes below `through` on its disk.
        case snapshotReceived(id: UInt64, through: Int)

        /// Taken from any sender. Everything else is an answer or a request to the leader, and counts only from
        /// members.
        fileprivate var isForAnyone: Bool {
            switch self {
            case .preVoteRequest, .voteRequest, .append, .heartbeat, .snapshotChunk, .timeoutNow: true
            case .preVoteResponse, .voteResponse, .appendAccepted, .appendRejected, .heartbeatResponse, .readRequest,
                .readResponse, .snapshotReceived:
                false
            }
        }
    }
}

/// The rules about terms, which come before what a message says.
extension Raft {
    mutating func receive(_ message: Message) {
        guard message.to == id, message.from != id else { return }
        let position = members.position(of: message.from)
        // A sender that is not a member here may know a newer membership, so it may ask for votes, or lead. But its
        // answers are ignored, with their term: otherwise a removed node could depose a leader with one message (B50).
        guard position != nil || message.body.isForAnyone else { return }
        if message.term < hardState.term { return answerEarlierTerm(message) }
        if message.term > hardState.term {
            switch message.body {
            case .voteRequest(_, _, isTransfer: false) where isLeaderProtected(from: message.from):
                // Its term is not adopted either: that would depose the leader that this node hears.
                return
            case .preVoteRequest, .preVoteResponse(granted: true):
                break  // Nobody is in that term yet.
            case .append, .heartbeat, .timeoutNow, .snapshotChunk:
                becomeFollower(term: message.term, leader: message.from)
            default:
                becomeFollower(term: message.term)
            }
        }
        handle(message, from: position)
    }

    private mutating func handle(_ message: Message, from position: Int?) {
        switch message.body {
        case .preVoteRequest(let lastIndex, let lastTerm):
            answerPreVote(message, lastIndex: lastIndex, lastTerm: lastTerm)
        case .voteRequest(let lastIndex, let lastTerm, _):
            answerVote(message.from, lastIndex: lastIndex, lastTerm: lastTerm)
        case .append(let previousIndex, let previousTerm, let entries, let commit, let floor):
            follow(message.from)
            compactionFloor = max(compactionFloor, floor)
            heardCommit = max(heardCommit ?? .zero, commit)
            append(entries, after: previousIndex, previousTerm: previousTerm, commit: commit)
        case .heartbeat(let commit, let round, let floor):
            follow(message.from)
            compactionFloor = max(compactionFloor, floor)
            heartbeat(commit: commit, round: round)
        case .snapshotChunk(let outline, let offset, let byteCount):
            follow(message.from)
            snapshotChunk(outline, offset: offset, byteCount: byteCount)
        case .timeoutNow:
            timeoutNow(from: message.from)
        default:
            if let position { handleAnswer(message, from: position) }
        }
    }

    /// What only members send, mostly to a leader.
    private mutating func handleAnswer(_ message: Message, from position: Int) {
        if message.term == hardState.term { leadership?.progress[position].activity.heard() }
        switch message.body {
        case .preVoteResponse(let granted):
            preVoteAnswered(granted, term: message.term, from: position)
        case .voteResponse(let granted):
            voteAnswered(granted, from: position)
        case .appendAccepted(let matchIndex):
            appendAccepted(matchIndex: matchIndex, from: position)
        case .appendRejected(let previousIndex, let hintIndex, let hintTerm):
            appendRejected(previousIndex: previousIndex, hintIndex: hintIndex, hintTerm: hintTerm, from: position)
        case .heartbeatResponse(let round, let mayLead):
            heartbeatAnswered(round: round, mayLead: mayLead, from: position)
        case .readRequest(let tag):
            takeRead(origin: .member(message.from), tag: tag)
        case .readResponse(let tag, let index):
            readAnswered(tag: tag, index: index)
        case .snapshotReceived(let id, let through):
            snapshotReceived(id: id, through: through, from: position)
        case .preVoteRequest, .voteRequest, .append, .heartbeat, .snapshotChunk, .timeoutNow:
            preconditionFailure("these are handled for any sender")
        }
    }

    /// Tells a sender in an earlier term of the present one. Without an answer, a node with a higher term and a shorter
    /// log would be cut off from its cluster forever: it rejects the leader, and the others refuse their votes.
    private mutating func answerEarlierTerm(_ message: Message) {
        switch message.body {
        case .append, .heartbeat, .snapshotChunk:
            send(.heartbeatResponse(round: 0, mayLead: isFitToLead), to: message.from)
        case .preVoteRequest: send(.preVoteResponse(granted: false), to: message.from)
        case .voteRequest: send(.voteResponse(granted: false), to: message.from)
        case .readRequest(let tag): send(.readResponse(tag: tag, index: nil), to: message.from)
        case .preVoteResponse, .voteResponse, .appendAccepted, .appendRejected, .heartbeatResponse, .readResponse,
            .snapshotReceived, .timeoutNow:
            break
        }
    }
}
