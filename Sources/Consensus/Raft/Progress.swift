/// How much of the log one follower has, as its leader knows it, and what may be sent to it next.
///
/// In `probe` the leader does not know yet where the follower's log agrees with its own: it sends one append at a time,
/// and the next only when that one is answered or given up. In `replicate` appends are sent ahead of their answers, as
/// far as the in-flight window allows. In `snapshot` the follower lacks entries that are compacted here: it gets no
/// appends until a snapshot has brought it to where the log begins. The follower's answers end each state, and so does
/// their absence: no state waits for a report that a crash can swallow.
struct Progress: Sendable {
    enum State: String, Sendable { case probe, replicate, snapshot }

    /// What follows from a rejected append.
    enum Rejection { case isOld, triesEarlier, needsSnapshot }

    /// What was sent is taken for lost when no answer has moved `match` for this many heartbeat intervals.
    private static let patienceIntervals = 2

    /// The follower has the leader's log up to here on its disk.
    private(set) var match = LogIndex.zero
    /// The next append begins here.
    private(set) var next: LogIndex
    private(set) var state = State.probe
    private(set) var inflights: Inflights
    /// In `probe`: an append is not answered yet.
    private var awaitsAnswer = false
    /// Heartbeat intervals in which something was unanswered and no answer moved `match`.
    private var stalledIntervals = 0
    private var matchAtLastHeartbeat = LogIndex.zero
    /// The highest commit index that the follower was told.
    private(set) var toldCommit = LogIndex.zero
    /// In `snapshot`, once there is one.
    private(set) var sending: SnapshotSending?
    var activity = PeerActivity()

    init(next: LogIndex, inflights: Inflights) {
        self.next = next
        self.inflights = inflights
    }

    var maySend: Bool {
        switch state {
        case .probe: !awaitsAnswer
        case .replicate: !inflights.isFull
        case .snapshot: false
        }
    }

    /// An append of the entries `next ... last` is sent; without entries, `last` is before `next`.
    mutating func sent(through last: LogIndex, byteCount: Int, commit: LogIndex) {
        precondition(maySend, "an append is sent only when the follower may take one")
        toldCommit = max(toldCommit, min(commit, last))
        guard state == .replicate else {
            awaitsAnswer = true
            stalledIntervals = 0
            return
        }
        guard last >= next else { return }
        inflights.add(last: last, byteCount: byteCount)
        next = last.next
    }

    mutating func told(commit: LogIndex) { toldCommit = max(toldCommit, commit) }

    /// The follower has everything up to `index`.
    mutating func accepted(through index: LogIndex, base: LogIndex) {
        // A late answer must not lower `match`: an entry that is acknowledged only once might never be committed.
        guard index >= match else { return }
        if index > match { stalledIntervals = 0 }
        match = index
        guard state != .replicate else {
            inflights.free(through: match)
            next = max(next, match.next)
            return
        }
        // A snapshot that brings nothing more is of no use; a later one will be.
        if let sending, sending.outline.index <= match { self.sending = nil }
        // The entries that follow may be compacted here; then the probing, or the snapshot, goes on.
        guard match >= base else { return }
        state = .replicate
        sending = nil
        awaitsAnswer = false
        next = match.next
    }

    /// The follower has no entry at `previous` like the leader's; the logs may agree at `hint`.
    mutating func rejected(previous: LogIndex, hint: LogIndex, base: LogIndex) -> Rejection {
        switch state {
        case .snapshot: return .isOld
        case .replicate:
            guard previous > match else { return .isOld }
            probe(base: base)
            return .triesEarlier
        case .probe:
            guard previous.next == next else { return .isOld }
            if previous == base, match < base {
                // There is nothing older to try.
                beginSnapshot()
                return .needsSnapshot
            }
            let old = next
            next = max(match.next, min(previous, hint.next), base.next)
            guard next < old else { return .isOld }
            awaitsAnswer = false
            return .triesEarlier
        }
    }

    /// The follower has answered a heartbeat, so it can be reached. True if an append, even an empty one, should go to
    /// it now: because what was sent before is lost, or because the leader still has to find out where the logs agree.
    mutating func shouldProbe(base: LogIndex) -> Bool {
        guard state != .snapshot else { return false }
        if stalledIntervals >= Self.patienceIntervals { probe(base: base) }
        return state == .probe && !awaitsAnswer
    }

    /// Takes everything in flight for lost, and continues after the last known match. Probing goes on where it was.
    private mutating func probe(base: LogIndex) {
        if state == .replicate { next = match.next }
        next = max(next, base.next)
        enter(.probe)
    }

    private mutating func enter(_ newState: State) {
        state = newState
        inflights.removeAll()
        awaitsAnswer = false
        stalledIntervals = 0
    }

    /// The connection is gone: nothing more is sent until the follower is heard again.
    mutating func lost(base: LogIndex) {
        activity.isLost = true
        guard state != .snapshot else {
            sending?.lost()
            return
        }
        probe(base: base)
        awaitsAnswer = true
        stalledIntervals = Self.patienceIntervals
        matchAtLastHeartbeat = match
    }

    /// The leader's log now begins after `base`.
    mutating func compacted(to base: LogIndex) {
        // A snapshot from before `base` does not reach the log's first entry.
        if let sending, sending.outline.index < base { self.sending = nil }
        if state != .snapshot, next <= base { probe(base: base) }
    }

    /// A heartbeat interval has passed.
    mutating func heartbeatTick() {
        sending?.heartbeatTick()
        let isWaiting =
            switch state {
            case .probe: awaitsAnswer
            case .replicate: !inflights.isEmpty
            case .snapshot: false
            }
        stalledIntervals = isWaiting && match == matchAtLastHeartbeat ? stalledIntervals + 1 : 0
        matchAtLastHeartbeat = match
    }

    // MARK: Snapshot

    private mutating func beginSnapshot() {
        enter(.snapshot)
        sending = nil
    }

    var lacksSnapshot: Bool { state == .snapshot && sending == nil }

    mutating func send(_ snapshot: SnapshotOutline) {
        precondition(lacksSnapshot, "one snapshot at a time")
        sending = SnapshotSending(snapshot)
    }

    mutating func nextChunk(chunkBytes: Int, windowBytes: Int) -> (offset: Int, byteCount: Int)? {
        sending?.nextChunk(chunkBytes: chunkBytes, windowBytes: windowBytes)
    }

    mutating func question(chunkBytes: Int) -> (offset: Int, byteCount: Int)? {
        sending?.question(chunkBytes: chunkBytes)
    }

    /// False if the follower had the whole snapshot and has lost it again: then another is needed.
    mutating func received(snapshot id: UInt64, through: Int) -> Bool {
        guard sending?.outline.id == id, sending?.received(through: through) == .isLost else { return true }
        sending = nil
        return false
    }
}

/// Whether the leader hears a member, by intervals of an election timeout, and whether that member could lead.
struct PeerActivity: Sendable {
    private var isHeardNow = false
    private var wasHeardInLastInterval = false
    /// The connection broke, and nothing was heard since.
    var isLost = false
    var mayLead = true

    /// Heard within one to two election timeouts, and the connection has not broken since.
    var isAlive: Bool { !isLost && (isHeardNow || wasHeardInLastInterval) }

    mutating func heard() {
        isHeardNow = true
        isLost = false
    }

    mutating func endInterval() {
        wasHeardInLastInterval = isHeardNow
        isHeardNow = false
    }
}

/// The appends in flight to one follower, oldest first, in a ring: bounded in number and in bytes.
package struct Inflights: Sendable {
    private struct Append: Sendable {
        var last: LogIndex
        var byteCount: Int
    }

    private var ring: [Append] = []
    private var head = 0
    package private(set) var count = 0
    package private(set) var byteCount = 0
    private let maxMessages: Int
    private let maxBytes: Int

    package init(maxMessages: Int, maxBytes: Int) {
        precondition(maxMessages > 0 && maxBytes > 0, "at least one append may be in flight")
        self.maxMessages = maxMessages
        self.maxBytes = maxBytes
    }

    package var isEmpty: Bool { count == 0 }
    /// The append that crosses the bound in bytes is still sent; the one after it waits.
    package var isFull: Bool { count == maxMessages || byteCount >= maxBytes }

    /// Adds an append whose last entry is `last`, above that of every append before it.
    package mutating func add(last: LogIndex, byteCount bytes: Int) {
        precondition(!isFull, "an append is sent only while the window is open")
        precondition(isEmpty || self[count - 1].last < last, "appends in flight rise")
        let append = Append(last: last, byteCount: bytes)
        if ring.isEmpty { ring = Array(repeating: append, count: maxMessages) }
        ring[slot(count)] = append
        count += 1
        byteCount += bytes
    }

    /// Frees every append that ends at or before `match`.
    package mutating func free(through match: LogIndex) {
        while count > 0, self[0].last <= match {
            byteCount -= self[0].byteCount
            head = slot(1)
            count -= 1
        }
        if count == 0 {
            precondition(byteCount == 0, "an empty window holds no bytes")
            head = 0
        }
    }

    package mutating func removeAll() {
        head = 0
        count = 0
        byteCount = 0
    }

    private subscript(offset: Int) -> Append { ring[slot(offset)] }
    private func slot(_ offset: Int) -> Int {
        let place = head + offset
        return place < maxMessages ? place : place - maxMessages
    }
}
