/// Consensus treats all kinds alike except memberships.
public enum EntryKind: UInt8, Sendable {
    /// Written by a new leader, so that it can commit the entries of its predecessors.
    case noop = 0
    /// A command of the state machine.
    case command = 1
    /// The membership in force from this entry on. Its payload is `Membership.encode()`.
    case membership = 2
}

/// What consensus needs to know of an entry. The driver keeps the payload, and finds it by the entry's index.
public struct EntryOutline: Equatable, Sendable {
    /// Boxed, because very few entries have one.
    private final class Box: Sendable {
        let membership: Membership
        init(_ membership: Membership) { self.membership = membership }
    }

    public let term: Term
    public let kind: EntryKind
    /// Payload size, for flow control.
    public let byteCount: Int
    private let box: Box?

    public var membership: Membership? { box?.membership }

    public init(term: Term, kind: EntryKind, byteCount: Int, membership: Membership?) {
        precondition((kind == .membership) == (membership != nil), "membership entries, and no others, hold one")
        self.term = term
        self.kind = kind
        self.byteCount = byteCount
        self.box = membership.map(Box.init)
    }

    /// For any kind but `.membership`.
    public init(term: Term, kind: EntryKind, byteCount: Int) {
        precondition(kind != .membership, "membership entries hold one")
        self.term = term
        self.kind = kind
        self.byteCount = byteCount
        self.box = nil
    }

    public init(term: Term, membership: Membership) {
        self.init(term: term, kind: .membership, byteCount: membership.encode().count, membership: membership)
    }

    public static func == (left: EntryOutline, right: EntryOutline) -> Bool {
        left.term == right.term && left.kind == right.kind && left.byteCount == right.byteCount
            && (left.box === right.box || left.membership == right.membership)
    }
}

/// A log without its payloads: where each term begins, and how large each entry is. Costs 9 bytes an entry.
///
/// Everything up to `baseIndex` has been compacted away, except for the last term.
public struct LogOutline: Sendable {
    /// Counted for each entry beside its payload, so that the limits in bytes also bound the number of small entries.
    public static let entryOverheadBytes = 32

    private struct Run: Equatable, Sendable {
        var first: LogIndex
        var term: Term
    }

    public private(set) var baseIndex: LogIndex
    public private(set) var baseTerm: Term
    public private(set) var lastIndex: LogIndex
    private var runs: [Run] = []
    private var kinds: [EntryKind] = []
    /// The few entries that hold one, in the order of the log.
    private var memberships: [(index: LogIndex, outline: EntryOutline)] = []
    /// Rises whenever the kept memberships change.
    package private(set) var membershipVersion = 0
    /// `offsets[k]` is where the k-th kept entry begins; the last one is the end.
    private var offsets: [Int] = [0]
    /// Compacted entries that are still at the front of the arrays.
    private var dropped = 0

    public init(baseIndex: LogIndex = .zero, baseTerm: Term = .zero, outlines: [EntryOutline] = []) {
        self.baseIndex = baseIndex
        self.baseTerm = baseTerm
        self.lastIndex = baseIndex
        kinds.reserveCapacity(outlines.count)
        offsets.reserveCapacity(outlines.count + 1)
        for outline in outlines { append(outline) }
    }

    public var count: Int { lastIndex.distance(from: baseIndex) }
    public var lastTerm: Term { runs.last?.term ?? baseTerm }

    /// nil for an entry that is compacted or does not exist yet. Logarithmic in the number of terms.
    public func term(at index: LogIndex) -> Term? {
        if index == baseIndex { return baseTerm }
        guard index > baseIndex, index <= lastIndex else { return nil }
        return runs[runPosition(of: index)].term
    }

    public func outlines(from first: LogIndex, through last: LogIndex) -> [EntryOutline] {
        guard first <= last else { return [] }
        precondition(first > baseIndex && last <= lastIndex, "only entries that are kept have an outline")
        var outlines: [EntryOutline] = []
        outlines.reserveCapacity(last.distance(from: first) + 1)
        var run = runPosition(of: first)
        var index = first
        while index <= last {
            if run + 1 < runs.count, runs[run + 1].first <= index { run += 1 }
            let place = place(of: index)
            let byteCount = offsets[place + 1] - offsets[place] - Self.entryOverheadBytes
            if kinds[place] == .membership {
                outlines.append(membershipOutline(at: index))
            } else {
                outlines.append(EntryOutline(term: runs[run].term, kind: kinds[place], byteCount: byteCount))
            }
            index = index.next
        }
        return outlines
    }

    /// Bytes of the entries after `low` up to and including `high`, each with its overhead.
    public func byteCount(after low: LogIndex, through high: LogIndex) -> Int {
        precondition(low >= baseIndex && high <= lastIndex && low <= high, "only entries that are kept have a size")
        return offsets[place(of: high.next)] - offsets[place(of: low.next)]
    }

    /// The last index such that the entries from `first` to it fit in `maxBytes`; at least `first`.
    public func lastIndex(from first: LogIndex, fitting maxBytes: Int) -> LogIndex {
        precondition(first > baseIndex && first <= lastIndex, "only entries that are kept have a size")
        let start = place(of: first)
        var fits = start + 1
        var tooFar = offsets.count
        while fits + 1 < tooFar {
            let middle = (fits + tooFar) / 2
            if offsets[middle] - offsets[start] <= maxBytes { fits = middle } else { tooFar = middle }
        }
        return first.advanced(by: fits - start - 1)
    }

    /// The last entry at or before `limit` whose term is not above `term`. No later one can agree with a log that has
    /// `term` at `limit`, because terms never fall along a log. Ends at the base, below which nothing is known.
    public func lastEntry(atOrBefore limit: LogIndex, termAtMost term: Term) -> (index: LogIndex, term: Term) {
        var limit = min(limit, lastIndex)
        for run in runs.reversed() where run.first <= limit {
            if run.term <= term { return (limit, run.term) }
            limit = run.first.previous
        }
        return (baseIndex, baseTerm)
    }

    /// The last membership at or before `limit` among the kept entries.
    public func lastMembership(atOrBefore limit: LogIndex) -> (index: LogIndex, membership: Membership)? {
        memberships.last { $0.index <= limit }.map { ($0.index, $0.outline.membership!) }
    }

    public mutating func append(_ outline: EntryOutline) {
        precondition(outline.term >= lastTerm, "terms never fall along a log")
        precondition(outline.byteCount >= 0, "an entry's size is not negative")
        lastIndex = lastIndex.next
        if runs.isEmpty || outline.term > lastTerm { runs.append(Run(first: lastIndex, term: outline.term)) }
        kinds.append(outline.kind)
        if outline.kind == .membership {
            memberships.append((lastIndex, outline))
            membershipVersion += 1
        }
        offsets.append(offsets[offsets.count - 1] + outline.byteCount + Self.entryOverheadBytes)
    }

    /// Removes `index` and all after it.
    public mutating func truncate(from index: LogIndex) {
        precondition(index > baseIndex, "a compacted entry can't be removed")
        guard index <= lastIndex else { return }
        let removed = lastIndex.distance(from: index) + 1
        kinds.removeLast(removed)
        offsets.removeLast(removed)
        lastIndex = index.previous
        while let run = runs.last, run.first > lastIndex { runs.removeLast() }
        while let last = memberships.last, last.index > lastIndex {
            memberships.removeLast()
            membershipVersion += 1
        }
    }

    /// Drops everything up to and including `index`.
    public mutating func compact(through index: LogIndex) {
        guard index > baseIndex else { return }
        guard let term = term(at: index) else { preconditionFailure("only entries that exist can be compacted") }
        dropped += index.distance(from: baseIndex)
        baseIndex = index
        baseTerm = term
        memberships.removeAll { $0.index <= index }
        let kept = runs.firstIndex { $0.first > index } ?? runs.count
        runs.removeFirst(kept)
        if lastIndex > index, runs.first?.first != index.next {
            runs.insert(Run(first: index.next, term: term), at: 0)
        }
        // Moving the rest to the front costs its length, so wait until as many entries are dropped.
        if dropped >= kinds.count - dropped {
            kinds.removeFirst(dropped)
            offsets.removeFirst(dropped)
            dropped = 0
        }
    }

    private func membershipOutline(at index: LogIndex) -> EntryOutline {
        memberships.first { $0.index == index }!.outline
    }

    private func place(of index: LogIndex) -> Int { dropped + index.distance(from: baseIndex) - 1 }

    private func runPosition(of index: LogIndex) -> Int {
        var low = 0
        var high = runs.count
        while high - low > 1 {
            let middle = (low + high) / 2
            if runs[middle].first <= index { low = middle } else { high = middle }
        }
        return low
    }
}

extension LogOutline: Equatable {
    public static func == (left: LogOutline, right: LogOutline) -> Bool {
        left.baseIndex == right.baseIndex && left.baseTerm == right.baseTerm && left.lastIndex == right.lastIndex
            && left.outlines(from: left.baseIndex.next, through: left.lastIndex)
                == right.outlines(from: right.baseIndex.next, through: right.lastIndex)
    }
}

/// Which writes this node has asked its disk for, and which of them are done.
///
/// A ticket covers the log up to some index. When a later write replaces part of that, the ticket covers less at once:
/// the late report of an overwritten write must not pass for one of its successor.
package struct Durability: Equatable, Sendable {
    private struct Write: Equatable, Sendable {
        let ticket: PersistTicket
        var through: LogIndex
    }

    /// The log, as it is in memory, is on disk up to here.
    package private(set) var durableIndex: LogIndex
    package private(set) var durableTicket = PersistTicket.none
    package private(set) var lastTicket = PersistTicket.none
    /// The ticket that holds the present term and vote.
    private var hardStateTicket = PersistTicket.none
    private var pending: [Write] = []

    package init(durableIndex: LogIndex) { self.durableIndex = durableIndex }

    /// What a message must wait for, because it shows the present term or vote.
    package var hardStateBarrier: PersistTicket { isHardStateDurable ? .none : hardStateTicket }
    package var isHardStateDurable: Bool { hardStateTicket <= durableTicket }

    /// A ticket for a write of the hard state (if `hardState`), and of the entries `first ... last` (if given), which
    /// replace all at and after `first`.
    package mutating func begin(hardState: Bool, entries: (first: LogIndex, last: LogIndex)?) -> PersistTicket {
        precondition(entries.map { $0.first <= $0.last } ?? true, "a write of entries holds at least one")
        return begin(hardState: hardState, log: entries.map { (untouched: $0.first.previous, through: $0.last) })
    }

    /// A ticket for a write that drops the whole log, and lets it continue after `index`. Until it is done, only what
    /// the old log and the new one have in common counts as durable: everything up to `common`.
    package mutating func beginReset(hardState: Bool, to index: LogIndex, common: LogIndex) -> PersistTicket {
        precondition(common < index, "a reset brings the log forward")
        return begin(hardState: hardState, log: (untouched: common, through: index))
    }

    private mutating func begin(
        hardState: Bool, log: (untouched: LogIndex, through: LogIndex)?
    ) -> PersistTicket {
        lastTicket = PersistTicket(lastTicket.rawValue + 1)
        if hardState { hardStateTicket = lastTicket }
        if let log {
            durableIndex = min(durableIndex, log.untouched)
            for write in pending.indices { pending[write].through = min(pending[write].through, log.untouched) }
            pending.append(Write(ticket: lastTicket, through: log.through))
        }
        return lastTicket
    }

    /// The disk has done everything up to `ticket`.
    package mutating func complete(_ ticket: PersistTicket) {
        precondition(ticket <= lastTicket, "the disk can't have done what it was not asked for")
        guard ticket > durableTicket else { return }
        durableTicket = ticket
        let done = pending.firstIndex { $0.ticket > ticket } ?? pending.count
        for write in pending[..<done] { durableIndex = max(durableIndex, write.through) }
        pending.removeFirst(done)
    }
}
