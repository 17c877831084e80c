import Basics

/// A dictionary of limited size. Evictions depend only on the sequence of writes, so equal writes give equal content on
/// every node.
///
/// Entries are in two generations. A write puts its entry into the young one, even if the old one has the key; the
/// young value then counts. When the young generation is full, it replaces the old one, and a new young one starts. So
/// an entry survives at least `generationCapacity` later insertions. Reads do not prolong its life.
///
/// `set` returns its undo. Undos in reverse order restore the exact state, even across a rotation. The undo of a
/// rotation keeps the dropped generation in memory, but causes no copies.
public struct GenerationalMap<Key: MapKey, Value: Sendable>: Sendable {
    // Everything is inlinable, because other modules use the map with their own types in inner loops.
    @usableFromInline package var young: Generation<Key, Value>
    @usableFromInline package var old: Generation<Key, Value>
    /// The maximum of entries in each generation.
    public let generationCapacity: Int

    /// Reverts one `set`.
    public enum Undo: Sendable {
        case inserted
        case replaced(position: Int, previous: Value)
        case rotated(dropped: Generation<Key, Value>)

        /// Whether the write dropped the old generation.
        @inlinable
        public var isRotation: Bool {
            if case .rotated = self { true } else { false }
        }
    }

    /// `capacity`: the maximum of entries, at least 2. Odd numbers are rounded down.
    @inlinable
    public init(capacity: Int) {
        precondition(capacity >= 2, "a generation holds at least one entry")
        generationCapacity = capacity / 2
        young = Generation()
        old = Generation()
    }

    /// Keys in both generations count twice.
    @inlinable
    public var count: Int { young.count + old.count }

    @inlinable
    public subscript(key: Key) -> Value? { young[key] ?? old[key] }

    /// Changes with nearly every rotation, and with little else.
    package var turnMark: UInt128? { old.keys.first?.bits }

    /// Amortised O(1).
    @inlinable
    public mutating func set(_ key: Key, _ value: Value) -> Undo {
        if let position = young.find(key).position {
            let previous = young.values[position]
            young.values[position] = value
            return .replaced(position: position, previous: previous)
        }
        guard young.count == generationCapacity else {
            young.append(key, value)
            return .inserted
        }
        let dropped = old
        rotate()
        young.append(key, value)
        return .rotated(dropped: dropped)
    }

    /// Reverts the latest `set` that was not reverted yet; `undo` is its result.
    @inlinable
    public mutating func undo(_ undo: Undo) {
        switch undo {
        case .inserted:
            precondition(young.count > 0, "an undo out of order")
            young.removeLast()
        case .replaced(let position, let previous):
            precondition(position < young.count, "an undo out of order")
            young.values[position] = previous
        case .rotated(let dropped):
            precondition(young.count == 1, "an undo out of order")
            young = old
            old = dropped
        }
    }

    @inlinable
    mutating func rotate() {
        old = young
        // It will become full as well. Growing step by step would delay some writes.
        young = Generation(reserving: generationCapacity)
    }
}
