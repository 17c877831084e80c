internal import DequeModule
internal import Raft

/// One call of `persist` or `reset`.
struct PersistRequest: Sendable {
    var ticket: PersistTicket
    var hardState: HardState?
    /// Drops everything before it; then there are no entries.
    var reset: Base?
    var entries: [LogEntry] = []
    /// When it was made, by the monotonic clock.
    var timeMilliseconds: UInt64

    // Set when it is enqueued.
    var number = 0
    /// The term of the entry before `entries[0]`.
    var previousTerm = Term.zero

    struct Base: Sendable {
        var index: LogIndex
        var term: Term
    }

    var byteCount: Int { entries.reduce(Record.headBytes) { $0 + Record.span(payloadBytes: $1.payload.count) } }
}

struct SegmentExtent: Sendable {
    var segment: Segment
    /// The highest index of any record in the segment, including replaced ones; zero without entries. Final when there
    /// is a next segment.
    var highestIndex: LogIndex
}

/// What a group commit has made durable.
struct GroupReceipt: Sendable {
    struct Place: Sendable {
        var index: LogIndex
        var request: Int
        var sequence: UInt64
        var offset: Int
    }

    var ticket: PersistTicket
    /// The end of the log as the group leaves it.
    var lastIndex: LogIndex
    var places: [Place]
    /// The segment that holds the group's last reset. Earlier segments are obsolete.
    var resetSequence: UInt64?
    /// The segment that was active before, and those begun since.
    var extents: [SegmentExtent]
}

/// Everything that the threads share, under one lock. Nothing here waits for the disk.
struct LogState: Sendable {
    enum Phase {
        case open
        /// Queued requests are still written; no more are taken.
        case closing
        /// Closed or failed.
        case ended
    }

    /// A group commit of this size takes no more requests, so that the first ones need not wait for long.
    private static let groupBytes = 8 << 20

    var phase = Phase.open
    /// The format in which the log is to be written.
    var version: UInt32 = 2
    var wantsSegment = false
    private(set) var isClosed = false
    private(set) var table: EntryTable
    private(set) var cache = EntryCache()
    /// The log, as it is in memory, is durable up to here.
    private(set) var durableIndex: LogIndex
    private(set) var segments: Deque<SegmentExtent>
    private var requests = Deque<PersistRequest>()
    /// When the oldest request of the group that is being written was made.
    private var groupTimeMilliseconds: UInt64?
    private var lastTicket = PersistTicket.none
    private var lastNumber = 0
    private let cacheBytes: Int

    init(table: EntryTable, segments: [SegmentExtent], cacheBytes: Int) {
        self.table = table
        self.durableIndex = table.lastIndex
        self.segments = Deque(segments)
        self.cacheBytes = cacheBytes
    }

    var segmentBytes: Int { segments.reduce(0) { $0 + $1.segment.file.byteCount } }

    /// When the oldest unfinished request was made; nil if there is none.
    var oldestPendingMilliseconds: UInt64? { groupTimeMilliseconds ?? requests.first?.timeMilliseconds }

    mutating func enqueue(_ new: PersistRequest) {
        precondition(new.ticket > lastTicket, "tickets rise")
        lastTicket = new.ticket
        lastNumber += 1
        var request = new
        request.number = lastNumber
        if let base = new.reset {
            precondition(!(base.index < table.baseIndex), "a reset never goes back before the base")
            table.restart(after: base.index, term: base.term)
            cache.removeAll()
            durableIndex = .zero
        }
        if let first = new.entries.first?.index {
            precondition(table.baseIndex < first, "a compacted entry is never replaced")
            precondition(!(table.lastIndex.next < first), "entries leave no gap")
            request.previousTerm = table.term(at: first.previous)
            table.removeSuffix(from: first)
            for (place, entry) in new.entries.enumerated() {
                precondition(entry.index == first.advanced(by: place), "entries follow each other")
                precondition(entry.payload.count <= RaftLog.maximumPayloadBytes, "a payload has at most 32 MiB")
                table.append(
                    EntryTable.Slot(
                        term: entry.term, sequence: 0, offset: lastNumber, byteCount: UInt32(entry.payload.count),
                        kind: entry.kind))
            }
            cache.replaceSuffix(with: new.entries)
            durableIndex = min(durableIndex, first.previous)
        }
        requests.append(request)
    }

    /// The requests of the next group commit: all that are queued, up to a size.
    mutating func takeGroup() -> [PersistRequest] {
        var group: [PersistRequest] = []
        var byteCount = 0
        while byteCount < Self.groupBytes, let request = requests.popFirst() {
            byteCount += request.byteCount
            group.append(request)
        }
        groupTimeMilliseconds = group.first?.timeMilliseconds
        return group
    }

    /// - Returns: sequence numbers of segments that a reset has made obsolete, to be removed in this order.
    mutating func complete(_ receipt: GroupReceipt) -> [UInt64] {
        groupTimeMilliseconds = nil
        for place in receipt.places {
            table.settle(place.index, request: place.request, sequence: place.sequence, offset: place.offset)
        }
        // A queued request may already have replaced entries of this group.
        durableIndex = requests.reduce(receipt.lastIndex) { lowest, request in
            // Until a reset is durable, a crash brings back what it drops: no segment of that may go yet.
            if request.reset != nil { return .zero }
            return request.entries.first.map { min(lowest, $0.index.previous) } ?? lowest
        }
        segments.removeLast()
        segments.append(contentsOf: receipt.extents)
        cache.evict(limit: cacheBytes, durableIndex: durableIndex)
        return receipt.resetSequence.map { removeSegments(before: $0) } ?? []
    }

    /// Drops the segments before `sequence`, which hold no kept entry.
    mutating func removeSegments(before sequence: UInt64) -> [UInt64] {
        var removed: [UInt64] = []
        while segments[0].segment.file.sequence < sequence {
            removed.append(segments.removeFirst().segment.file.sequence)
        }
        return removed
    }

    /// Takes no more requests. A failed log stays ended.
    mutating func closeOnce() {
        isClosed = true
        if phase == .open { phase = .closing }
    }

    mutating func fail() {
        phase = .ended
        requests.removeAll()
        groupTimeMilliseconds = nil
    }

    /// Drops the first segments, as far as they hold nothing after `index`.
    /// - Returns: their sequence numbers, to be removed in this order.
    mutating func compact(through index: LogIndex) -> [UInt64] {
        // An entry that is committed but not durable here must not lose the record that it replaces.
        let bound = min(index, durableIndex)
        var removed: [UInt64] = []
        while segments.count > 1, !(bound < segments[0].highestIndex) {
            removed.append(segments.removeFirst().segment.file.sequence)
        }
        guard !removed.isEmpty else { return [] }
        table.removeEntries(before: segments[0].segment.file.sequence)
        cache.removeAll(through: table.baseIndex)
        return removed
    }

    /// Entries of `from ... through` with at most `maxBytes` of payload, but at least one if there is one.
    func plan(from: LogIndex, through: LogIndex, maxBytes: Int) throws(RaftLogError) -> ReadPlan {
        guard table.baseIndex < from else { throw .compacted(first: table.firstIndex) }
        var plan = ReadPlan()
        var byteCount = 0
        var index = from
        let last = min(through, table.lastIndex)
        while !(last < index) {
            let slot = table[index]
            byteCount += Int(slot.byteCount)
            guard byteCount <= maxBytes || index == from else { break }
            if let first = cache.firstIndex, !(index < first) {
                plan.cached.append(cache[index])
            } else {
                let extent = segments[Int(slot.sequence - segments[0].segment.file.sequence)]
                plan.stored.append(ReadPlan.Place(index: index, slot: slot, segment: extent.segment))
            }
            index = index.next
        }
        return plan
    }
}
