public import Basics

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

    /// Changes the current value (or `initial`) like `set`, but in place and without undo.
    @inlinable
    public mutating func update(_ key: Key, default initial: @autoclosure () -> Value, _ body: (inout Value) -> Void) {
        if let position = young.find(key).position {
            body(&young.values[position])
            return
        }
        var value = old[key] ?? initial()
        body(&value)
        if young.count == generationCapacity { rotate() }
        young.append(key, value)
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

extension GenerationalMap where Key: ByteCodable, Value: ByteCodable {
    /// Both generations in the order of insertion. Equal maps have equal bytes. `progress` is called after each entry
    /// with the size of the writer's content.
    @inlinable
    public func encode(into writer: inout ByteWriter, progress: (Int) -> Void = { _ in }) {
        for generation in [young, old] {
            writer.write(UInt32(generation.count))
            for position in 0..<generation.count {
                generation.keys[position].encode(into: &writer)
                generation.values[position].encode(into: &writer)
                progress(writer.count)
            }
        }
    }

    /// Decodes the result of `encode` for the same capacity.
    @inlinable
    public init(capacity: Int, from reader: inout ByteReader) throws(MalformedBytes) {
        self.init(capacity: capacity)
        for isYoung in [true, false] {
            let start = reader.offset
            let count = try reader.readCount(elementsOfAtLeast: Key.minimumByteCount + Value.minimumByteCount)
            guard count <= generationCapacity else {
                throw MalformedBytes(
                    offset: start, reason: "\(count) entries, at most \(generationCapacity) configured")
            }
            var generation = Generation<Key, Value>(reserving: count)
            for _ in 0..<count {
                let key = try Key(from: &reader)
                guard generation.find(key).position == nil else {
                    throw MalformedBytes(offset: start, reason: "a key appears twice in one generation")
                }
                generation.append(key, try Value(from: &reader))
            }
            if isYoung { young = generation } else { old = generation }
        }
    }
}

extension GenerationalMap {
    /// Completes the key's latest write, in whichever generation that is by now.
    mutating func amend(_ key: Key, _ body: (inout Value) -> Void) {
        if let position = young.find(key).position {
            body(&young.values[position])
        } else if let position = old.find(key).position {
            body(&old.values[position])
        }
    }

    /// The old generation first, so a key's present value comes last.
    package func forEachWrite(_ body: (Key, Value) -> Void) {
        for generation in [old, young] {
            for (key, value) in zip(generation.keys, generation.values) { body(key, value) }
        }
    }

    /// Changes all values, and removes those for which `stays` is false.
    mutating func keep(where stays: (inout Value) -> Bool) {
        func rest(of generation: Generation<Key, Value>) -> Generation<Key, Value> {
            var rest = Generation<Key, Value>(reserving: generation.count)
            for (key, var value) in zip(generation.keys, generation.values) {
                if stays(&value) { rest.append(key, value) }
            }
            return rest
        }
        (young, old) = (rest(of: young), rest(of: old))
    }

    /// Keeps the order of the other entries. O(n) if the map has one of the keys.
    mutating func remove(_ keys: [Key]) {
        func without(_ generation: Generation<Key, Value>) -> Generation<Key, Value> {
            guard keys.contains(where: { generation[$0] != nil }) else { return generation }
            var rest = Generation<Key, Value>(reserving: generation.count)
            for (key, value) in zip(generation.keys, generation.values) where !keys.contains(key) {
                rest.append(key, value)
            }
            return rest
        }
        (young, old) = (without(young), without(old))
    }
}
