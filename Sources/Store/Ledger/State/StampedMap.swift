import Basics
public import Detection
import Raft

/// A bounded map that also knows through which entry of the log it may have forgotten what it held.
///
/// The map has two generations, and drops the old one when the young one is full. Each generation has a stamp, which
/// names the last entry that wrote to it. Whatever an entry after the stamp `evicted` wrote is still in the map.
///
/// A leader writes before it knows the index of its entry. So a generation is first stamped with the proposal's
/// ordinal, which the index replaces when the entry is committed.
struct StampedMap<Key: MapKey, Value: Sendable>: Sendable {
    private(set) var map: GenerationalMap<Key, Value>
    var stamps = EvictionStamps()
    /// What undoes the writes of pending proposals, oldest first.
    private var undoLog: [(ordinal: UInt64, change: GenerationalMap<Key, Value>.Undo)] = []

    init(capacity: Int) { map = GenerationalMap(capacity: capacity) }

    var count: Int { map.count }

    subscript(key: Key) -> Value? { map[key] }

    mutating func set(_ key: Key, _ value: Value, _ entry: EntryMark) {
        let change = map.set(key, value)
        stamps.mark(entry, rotating: change.isRotation)
        if case .pending(let ordinal) = entry { undoLog.append((ordinal, change)) }
    }

    /// Records that the oldest pending proposal is committed at `index`.
    mutating func settle(_ ordinal: UInt64, at index: LogIndex) {
        undoLog.removeAll { $0.ordinal == ordinal }
        stamps.settle(ordinal, at: index)
    }

    /// Undoes the writes of the newest pending proposal.
    mutating func undo(_ ordinal: UInt64) {
        while undoLog.last?.ordinal == ordinal { map.undo(undoLog.removeLast().change) }
        stamps.undo(ordinal)
    }
}

extension TransactionID: MapKey {
    public var bits: UInt128 { rawValue }
}

/// Identifies the entry that writes to a map: by its index if it is committed, or else by its proposal.
enum EntryMark: Equatable {
    case settled(LogIndex)
    /// The ordinal counts a leader's proposals; it means nothing to other nodes.
    case pending(UInt64)
}

/// The last entry that inserted into one generation. Keeps those that are pending beside the last settled one, so that
/// settling the oldest and undoing the newest are both exact, in whatever order they come.
struct InsertionStamp: Equatable {
    private(set) var settled = LogIndex.zero
    private var pending: [UInt64] = []

    init(settled: LogIndex = .zero) { self.settled = settled }

    /// The index of the last entry. It is nil while that entry is pending: its index is then unknown, but higher than
    /// every known one.
    var index: LogIndex? { pending.isEmpty ? settled : nil }

    mutating func mark(_ entry: EntryMark) {
        switch entry {
        case .settled(let index): settled = index
        case .pending(let ordinal): if pending.last != ordinal { pending.append(ordinal) }
        }
    }

    mutating func settle(_ ordinal: UInt64, at index: LogIndex) {
        guard pending.first == ordinal else { return }
        pending.removeFirst()
        settled = index
    }

    mutating func undo(_ ordinal: UInt64) {
        if pending.last == ordinal { pending.removeLast() }
    }
}

/// The stamps of a map's generations.
struct EvictionStamps: Equatable {
    private(set) var young = InsertionStamp()
    private(set) var old = InsertionStamp()
    /// The stamp of the generation that was dropped last.
    private(set) var evicted = InsertionStamp()
    /// What `evicted` was before each rotation by a pending entry.
    private var displaced: [Displaced] = []

    private struct Displaced: Equatable {
        let ordinal: UInt64
        var evicted: InsertionStamp
    }

    /// Records that `entry` has written to the young generation. With `rotating`, that write dropped the old one first.
    mutating func mark(_ entry: EntryMark, rotating: Bool) {
        if rotating {
            if case .pending(let ordinal) = entry {
                displaced.append(Displaced(ordinal: ordinal, evicted: evicted))
            }
            evicted = old
            old = young
            young = InsertionStamp()
        }
        young.mark(entry)
    }

    /// Records that the oldest pending entry is committed at `index`.
    mutating func settle(_ ordinal: UInt64, at index: LogIndex) {
        young.settle(ordinal, at: index)
        old.settle(ordinal, at: index)
        evicted.settle(ordinal, at: index)
        while displaced.first?.ordinal == ordinal { displaced.removeFirst() }
        for position in displaced.indices { displaced[position].evicted.settle(ordinal, at: index) }
    }

    /// Undoes the rotations and the stamp of the newest pending entry.
    mutating func undo(_ ordinal: UInt64) {
        while let last = displaced.last, last.ordinal == ordinal {
            displaced.removeLast()
            young = old
            old = evicted
            evicted = last.evicted
        }
        young.undo(ordinal)
    }

    init() {}

    /// Makes the stamps of an empty map that knows nothing of the entries up to `index`.
    init(forgottenThrough index: LogIndex) {
        young = InsertionStamp(settled: index)
        old = young
        evicted = young
    }
}
