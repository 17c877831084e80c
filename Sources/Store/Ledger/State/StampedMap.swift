import Basics
public import Detection
import Raft

/// A bounded map that also knows through which entry of the log it may have forgotten what it held.
///
/// A leader inserts before it knows the index of its entry. So a
/// generation is stamped with a proposal's ordinal first, which the index replaces when it becomes known.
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

    /// The oldest pending proposal has got its index.
    mutating func settle(_ ordinal: UInt64, at index: LogIndex) {
        undoLog.removeAll { $0.ordinal == ordinal }
        stamps.settle(ordinal, at: index)
    }

    /// Takes back the writes of the newest pending proposal.
    mutating func undo(_ ordinal: UInt64) {
        while undoLog.last?.ordinal == ordinal { map.undo(undoLog.removeLast().change) }
        stamps.undo(ordinal)
    }
}

extension TransactionID: MapKey {
    public var bits: UInt128 { rawValue }
}

/// Which entry touched a map: known by its index, or proposed and not committed yet.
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

    /// Nil while the last one is pending: its index is not known, but higher than every known one.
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
    /// Of the generation dropped last.
    private(set) var evicted = InsertionStamp()
    /// What `evicted` was before each rotation by a pending entry.
    private var displaced: [Displaced] = []

    private struct Displaced: Equatable {
        let ordinal: UInt64
        var evicted: InsertionStamp
    }

    /// `entry` wrote to the young generation; with `rotating`, it had the old one dropped first.
    mutating func mark(_ entry: EntryMark, rotating: Bool) {
        if rotating {
            if case .pending(let ordinal) = entry {
                displaced.append(
                    Displaced(
                        ordinal: ordinal, evicted: evicted))
            }
            evicted = old
            old = young
            young = InsertionStamp()
        }
        young.mark(entry)
    }

    /// The oldest pending entry has got its index.
    mutating func settle(_ ordinal: UInt64, at index: LogIndex) {
        young.settle(ordinal, at: index)
        old.settle(ordinal, at: index)
        evicted.settle(ordinal, at: index)
        while displaced.first?.ordinal == ordinal { displaced.removeFirst() }
        for position in displaced.indices { displaced[position].evicted.settle(ordinal, at: index) }
    }

    /// The newest pending entry is taken back.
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

    /// For an empty map that knows nothing of the entries up to here.
    init(forgottenThrough index: LogIndex) {
        young = InsertionStamp(settled: index)
        old = young
        evicted = young
    }

}
