/// What consensus needs to know of a snapshot: the state machine after entry `index`. The driver keeps the bytes.
public struct SnapshotOutline: Equatable, Sendable {
    /// Random: names one file, with these bytes and no others.
    public let id: UInt64
    /// The last included entry. It is committed, like everything in a snapshot.
    public let index: LogIndex
    /// The term of the entry at `index`.
    public let term: Term
    /// The membership at `index`.
    public let membership: Membership
    public let byteCount: Int

    public init(id: UInt64, index: LogIndex, term: Term, membership: Membership, byteCount: Int) {
        precondition(byteCount > 0, "a snapshot has bytes")
        self.id = id
        self.index = index
        self.term = term
        self.membership = membership
        self.byteCount = byteCount
    }
}

// MARK: - Sending

/// The leader's side of snapshots, for followers whose next entry is compacted.
extension Raft {
    /// Sends what the follower may take, or asks the driver for a snapshot.
    mutating func serveSnapshot(to position: Int) {
        if leadership!.progress[position].lacksSnapshot {
            let match = leadership!.progress[position].match
            guard let offered = leadership!.snapshots.outline, offered.index > match else {
                if leadership!.snapshots.mayAsk(everyTicks: configuration.electionTicks) {
                    effects.append(.snapshotWanted(for: members.ids[position]))
                }
                return
            }
            leadership!.progress[position].send(offered)
        }
        while let chunk = leadership!.progress[position].nextChunk(
            chunkBytes: configuration.snapshotChunkBytes, windowBytes: configuration.maxInflightSnapshotBytes)
        {
            send(chunk, to: position)
        }
    }

    /// The follower can be reached. After a silence about its snapshot it is asked how much it has.
    mutating func askAboutSnapshot(_ position: Int) {
        let question = leadership!.progress[position].question(chunkBytes: configuration.snapshotChunkBytes)
        if let question { send(question, to: position) }
    }

    private mutating func send(_ chunk: (offset: Int, byteCount: Int), to position: Int) {
        let outline = leadership!.progress[position].sending!.outline
        send(.snapshotChunk(outline, offset: chunk.offset, byteCount: chunk.byteCount), to: members.ids[position])
    }

    mutating func snapshotReady(_ outline: SnapshotOutline) {
        // Requested in an earlier term, or overtaken by the log's compaction: another one will be requested.
        guard role == .leader, outline.index >= log.baseIndex else { return }
        precondition(outline.index <= commitIndex, "a snapshot holds only what is committed")
        precondition(log.term(at: outline.index) == outline.term, "a snapshot is of this log")
        leadership!.snapshots.offer(outline)
    }

    mutating func snapshotReceived(id: UInt64, through: Int, from position: Int) {
        guard role == .leader else { return }
        let isValid = leadership!.progress[position].received(snapshot: id, through: through)
        // The follower had the whole file and discarded it, so the file may be damaged: the next attempt uses another.
        if !isValid, leadership!.snapshots.outline?.id == id { leadership!.snapshots.withdraw() }
    }

    mutating func snapshotTick() {
        let offered = leadership!.snapshots.outline?.id
        let isInUse = leadership!.progress.contains { $0.sending != nil && $0.sending!.outline.id == offered }
        leadership!.snapshots.tick(isInUse: isInUse, lingerTicks: configuration.snapshotLingerTicks)
    }
}

/// The snapshot that a leader can send, and when it asks its driver for one.
struct SnapshotOffer: Sendable {
    private(set) var outline: SnapshotOutline?
    private var ticksUntilNextRequest = 0
    private var idleTicks = 0

    /// True if the driver should be asked now. Once in an election timeout is enough: a snapshot takes long to make.
    mutating func mayAsk(everyTicks: Int) -> Bool {
        guard ticksUntilNextRequest == 0 else { return false }
        ticksUntilNextRequest = everyTicks
        return true
    }

    mutating func offer(_ outline: SnapshotOutline) {
        self.outline = outline
        idleTicks = 0
    }

    mutating func withdraw() { outline = nil }

    /// A snapshot that is not being sent to any follower is withdrawn after a while: it keeps a file and a part of the
    /// log.
    mutating func tick(isInUse: Bool, lingerTicks: Int) {
        if ticksUntilNextRequest > 0 { ticksUntilNextRequest -= 1 }
        idleTicks = isInUse ? 0 : idleTicks + 1
        if idleTicks > lingerTicks { outline = nil }
    }
}

/// One snapshot that is being sent to one follower.
///
/// Only the follower knows how much it has, and each of its answers says so. After a silence the leader believes the
/// next answer even if it reports less than before. So a follower that lost its part in a crash does not block the
/// transfer (B32), and a late answer does not set a running one back.
///
/// Repeated chunks must not look like another silence, or they would fill a slow line for good. So an answer without
/// progress ends a silence too, and each repetition doubles the patience, until the line proves fast.
package struct SnapshotSending: Sendable {
    /// The follower is silent after this many heartbeat intervals without an answer. That is more than for appends,
    /// because a chunk is larger, takes longer to write, and costs more to repeat.
    private var patienceIntervals = minPatienceIntervals
    private static let minPatienceIntervals = 5
    private static let maxPatienceIntervals = 80

    let outline: SnapshotOutline
    /// The follower has all before this on its disk.
    private(set) var stored = 0
    /// All before this was sent.
    private var sent = 0
    private var silentIntervals = 0
    /// The follower was asked after a silence; its answer is believed.
    private var isAsking = false
    /// Where the chunk ends that the follower was asked with in this heartbeat interval.
    private var askedThrough: Int?

    package init(_ outline: SnapshotOutline) { self.outline = outline }

    /// The next piece that may be sent; noted as sent.
    package mutating func nextChunk(chunkBytes: Int, windowBytes: Int) -> (offset: Int, byteCount: Int)? {
        guard !isAsking, sent < outline.byteCount, sent - stored < windowBytes else { return nil }
        let offset = sent
        sent = min(sent + chunkBytes, outline.byteCount)
        return (offset, sent - offset)
    }

    /// The piece to ask a silent follower with: the next one, or an empty one if it has all and is still installing it.
    package mutating func question(chunkBytes: Int) -> (offset: Int, byteCount: Int)? {
        guard silentIntervals >= patienceIntervals else { return nil }
        silentIntervals = 0
        isAsking = true
        sent = min(stored + chunkBytes, outline.byteCount)
        askedThrough = sent
        if sent > stored { patienceIntervals = min(2 * patienceIntervals, Self.maxPatienceIntervals) }
        return (stored, sent - stored)
    }

    package enum Answer { case goesOn, isLost }

    /// `isLost` if the follower had the whole snapshot and has less now: it found the file damaged.
    package mutating func received(through: Int) -> Answer {
        guard (0...outline.byteCount).contains(through), through >= stored || isAsking else { return .goesOn }
        silentIntervals = 0
        // One prompt answer may be chance on a slow line, so it takes the next chunk too.
        let isFast = askedThrough.map { through > $0 } ?? false
        if isFast || through == outline.byteCount { patienceIntervals = Self.minPatienceIntervals }
        let wasComplete = stored == outline.byteCount
        if isAsking { sent = through }
        isAsking = false
        stored = through
        sent = max(sent, stored)
        return wasComplete && stored < outline.byteCount ? .isLost : .goesOn
    }

    package mutating func heartbeatTick() {
        silentIntervals += 1
        askedThrough = nil
    }

    /// The connection is gone: the follower is asked as soon as it is heard again.
    package mutating func lost() { silentIntervals = patienceIntervals }
}

// MARK: - Receiving

/// The snapshot that a follower is receiving.
struct IncomingSnapshot: Sendable {
    let outline: SnapshotOutline
    /// It is whole, and the driver is replacing the state machine by it.
    var isInstalling = false
}

/// The follower's side of snapshots.
extension Raft {
    var isInstalling: Bool { incoming?.isInstalling ?? false }

    mutating func snapshotChunk(_ outline: SnapshotOutline, offset: Int, byteCount: Int) {
        if isCovered(outline) { return acknowledge() }
        if isInstalling {
            // One at a time (B38). A leader that sends another one asks again.
            if incoming?.outline.id == outline.id {
                send(.snapshotReceived(id: outline.id, through: outline.byteCount), to: leader!)
            }
            return
        }
        guard disk != .full else { return }
        if incoming?.outline.id != outline.id { incoming = IncomingSnapshot(outline: outline) }
        // Only the driver knows how much of it is on disk already, perhaps from before a restart.
        effects.append(.storeChunk(outline, offset: offset, byteCount: byteCount))
    }

    /// Whether this node's log has the snapshot's last entry. Then there is nothing to install: that entry is
    /// committed, because it is in a snapshot, and so is everything before it in this log.
    private mutating func isCovered(_ outline: SnapshotOutline) -> Bool {
        guard outline.index <= commitIndex || log.term(at: outline.index) == outline.term else { return false }
        matchedIndex = max(matchedIndex, outline.index)
        commitIndex = max(commitIndex, outline.index)
        return true
    }

    mutating func chunkStored(id: UInt64, through: Int) {
        guard let incoming, incoming.outline.id == id, !incoming.isInstalling, role == .follower else { return }
        precondition((0...incoming.outline.byteCount).contains(through), "a file is not longer than its snapshot")
        if isCovered(incoming.outline) {
            self.incoming = nil
            return acknowledgeDurable()
        }
        if let leader { send(.snapshotReceived(id: id, through: through), to: leader) }
        guard through == incoming.outline.byteCount else { return }
        self.incoming!.isInstalling = true
        effects.append(.installSnapshot(incoming.outline))
    }

    /// The state machine is what the snapshot holds, and the log follows it in one step on disk. A log that has the
    /// snapshot's last entry is right up to there, and the entries after it may be acknowledged, so it stays. Any other
    /// log ends before that entry or disagrees with what is committed, so all of it goes (B39).
    mutating func snapshotInstalled(id: UInt64) {
        guard let outline = incoming?.outline, outline.id == id, isInstalling else { return }
        precondition(role == .follower, "a node that installs a snapshot does not campaign")
        incoming = nil
        if !isCovered(outline) { resetLog(to: outline) }
        if outline.index > membershipIndex { adoptMembership(of: outline) }
        if leader != nil { acknowledgeDurable() }
    }

    /// The leader will ask, and learn from the driver that the file is gone.
    mutating func snapshotFailed(id: UInt64) {
        guard incoming?.outline.id == id, isInstalling else { return }
        incoming = nil
    }

    private mutating func resetLog(to outline: SnapshotOutline) {
        let state = takeUnsavedHardState()
        let ticket = durability.beginReset(hardState: state != nil, to: outline.index, common: commitIndex)
        log = LogOutline(baseIndex: outline.index, baseTerm: outline.term)
        effects.append(.resetLog(ticket: ticket, hardState: state, index: outline.index, term: outline.term))
        matchedIndex = outline.index
        commitIndex = outline.index
        reportedFloor = max(reportedFloor, outline.index)
        adoptMembership(of: outline)
    }

    private mutating func adoptMembership(of outline: SnapshotOutline) {
        membershipBase = (outline.index, outline.membership)
        membershipVersion = -1
        followMembership()
    }
}
