internal import DequeModule
internal import Raft

/// The kept entries without their payloads, and the places of their records.
struct EntryTable: Sendable {
    struct Slot: Sendable {
        var term: Term
        /// The segment that holds the record; zero while the record is not yet durable.
        var sequence: UInt64
        /// The record's offset in its segment. While `sequence` is zero, the number of the request that contained the
        /// entry.
        var offset: Int
        var byteCount: UInt32
        var kind: EntryKind
    }

    /// The entry before the first kept one.
    private(set) var baseIndex: LogIndex
    private(set) var baseTerm: Term
    private var slots = Deque<Slot>()

    init(baseIndex: LogIndex, baseTerm: Term) {
        self.baseIndex = baseIndex
        self.baseTerm = baseTerm
    }

    var firstIndex: LogIndex { baseIndex.next }
    var lastIndex: LogIndex { baseIndex.advanced(by: slots.count) }
    var lastTerm: Term { slots.last?.term ?? baseTerm }

    /// - Parameter memberships: those of all membership entries; others are not looked at.
    func outlines(_ memberships: [LogIndex: Membership]) -> [EntryOutline] {
        slots.enumerated().map { place, slot in
            EntryOutline(
                term: slot.term, kind: slot.kind, byteCount: Int(slot.byteCount),
                membership: slot.kind == .membership ? memberships[firstIndex.advanced(by: place)] : nil)
        }
    }

    subscript(index: LogIndex) -> Slot { slots[index.distance(from: firstIndex)] }

    /// The term at `baseIndex` or at a kept entry.
    func term(at index: LogIndex) -> Term { index == baseIndex ? baseTerm : self[index].term }

    /// Drops the entries at and after `index`, a kept one or the next.
    mutating func removeSuffix(from index: LogIndex) {
        let excess = slots.count - index.distance(from: firstIndex)
        if excess > 0 { slots.removeLast(excess) }
    }

    mutating func append(_ slot: Slot) { slots.append(slot) }

    /// Drops all entries and continues after another one: at a reset, or when a later record replaces the base.
    mutating func restart(after index: LogIndex, term: Term) {
        slots.removeAll(keepingCapacity: true)
        baseIndex = index
        baseTerm = term
    }

    /// The record of this entry from request `number` is durable; nothing changes if the entry was replaced since.
    mutating func settle(_ index: LogIndex, request number: Int, sequence: UInt64, offset: Int) {
        guard index > baseIndex, !(lastIndex < index) else { return }
        let place = index.distance(from: firstIndex)
        guard slots[place].sequence == 0, slots[place].offset == number else { return }
        slots[place].sequence = sequence
        slots[place].offset = offset
    }

    /// Drops the entries whose records are in segments before `sequence`. They are the first ones: a record is never
    /// older than that of the entry before it.
    mutating func removeEntries(before sequence: UInt64) {
        let count = slots.prefix { $0.sequence != 0 && $0.sequence < sequence }.count
        guard count > 0 else { return }
        baseTerm = slots[count - 1].term
        baseIndex = baseIndex.advanced(by: count)
        slots.removeFirst(count)
    }
}

/// The last entries of the log with their payloads, without a gap up to its end.
struct EntryCache: Sendable {
    private var entries = Deque<LogEntry>()
    private(set) var byteCount = 0

    var firstIndex: LogIndex? { entries.first?.index }

    subscript(index: LogIndex) -> LogEntry { entries[index.distance(from: entries[0].index)] }

    /// Replaces all entries at and after the first of `suffix`.
    mutating func replaceSuffix(with suffix: [LogEntry]) {
        guard let first = suffix.first?.index else { return }
        while let last = entries.last, !(last.index < first) {
            byteCount -= last.payload.count
            entries.removeLast()
        }
        entries.append(contentsOf: suffix)
        for entry in suffix { byteCount += entry.payload.count }
    }

    /// Drops the oldest entries while there are more than `limit` bytes, but none after `durableIndex`: only the cache
    /// has them until their records can be read.
    mutating func evict(limit: Int, durableIndex: LogIndex) {
        while byteCount > limit { guard removeFirst(through: durableIndex) else { return } }
    }

    mutating func removeAll() { self = EntryCache() }

    mutating func removeAll(through index: LogIndex) { while removeFirst(through: index) {} }

    private mutating func removeFirst(through index: LogIndex) -> Bool {
        guard let first = entries.first, !(index < first.index) else { return false }
        byteCount -= first.payload.count
        entries.removeFirst()
        return true
    }
}

/// The entries that a read returns and the place of each, determined under the lock. Records are never overwritten, so
/// the disk can be read after the lock is released, and still has the log's entries of that moment.
struct ReadPlan: Sendable {
    struct Place: Sendable {
        var index: LogIndex
        var slot: EntryTable.Slot
        var segment: Segment

        var span: Int { Record.span(payloadBytes: Int(slot.byteCount)) }
        var end: Int { slot.offset + span }
    }

    /// The most that is read at once of neighbouring records, unless a single one is longer.
    private static let runBytes = 1 << 20

    /// To be read from disk; they come before the cached ones.
    var stored: [Place] = []
    var cached: [LogEntry] = []

    func run() throws(RaftLogError) -> [LogEntry] {
        guard !stored.isEmpty else { return cached }
        var entries: [LogEntry] = []
        entries.reserveCapacity(stored.count + cached.count)
        var start = 0
        while start < stored.count {
            var end = start + 1
            while end < stored.count, stored[end].slot.sequence == stored[start].slot.sequence,
                stored[end].slot.offset == stored[end - 1].end,
                stored[end].end - stored[start].slot.offset <= Self.runBytes
            {
                end += 1
            }
            try Self.read(stored[start..<end], into: &entries)
            start = end
        }
        entries.append(contentsOf: cached)
        return entries
    }

    private static func read(_ run: ArraySlice<Place>, into entries: inout [LogEntry]) throws(RaftLogError) {
        let segment = run.first!.segment
        let start = run.first!.slot.offset
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: run.last!.end - start, alignment: 8)
        defer { buffer.deallocate() }
        guard try segment.file.read(into: buffer, at: start) else {
            throw .damaged(file: segment.file.path, offset: start, reason: "the file ends before the record")
        }
        for place in run {
            let head = UnsafeRawPointer(buffer.baseAddress! + (place.slot.offset - start))
            guard case .record(let record) = Record.read(head, seed: segment.seed),
                case .entry(place.index, place.slot.term, place.slot.kind, _) = record.content,
                record.payloadBytes == Int(place.slot.byteCount), record.hasPayload(after: head, seed: segment.seed)
            else {
                throw .damaged(
                    file: segment.file.path, offset: place.slot.offset,
                    reason: "it does not hold entry \(place.index)")
            }
            let payload = UnsafeRawBufferPointer(start: head + Record.headBytes, count: record.payloadBytes)
            entries.append(
                LogEntry(index: place.index, term: place.slot.term, kind: place.slot.kind, payload: [UInt8](payload)))
        }
    }
}
