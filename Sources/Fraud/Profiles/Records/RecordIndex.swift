import RecordStore

/// Finds the records of one shard in a `RecordLayer`: a hash table with linear probing that is at most half full.
struct RecordIndex: BitwiseCopyable {
    private struct Slot: BitwiseCopyable {
        var hash = 0
        var record: Arena.Box<CachedRecord>?
    }

    /// The number of slots is zero or a power of two, so that `mask` turns a hash into a position.
    private static let minimumSlots = 4

    private var slots = Arena.List<Slot>()
    private(set) var count = 0
    /// `RecordLayer.generation` when the slots were allocated.
    private(set) var generation: UInt64 = 0

    init() {}

    /// An index that shares no slots with the other, and has room for one more record.
    init(copying other: RecordIndex, generation: UInt64, in arena: inout Arena) {
        self.generation = generation
        count = other.count
        guard other.isFull else {
            slots = Arena.List(copying: other.slots, in: &arena)
            return
        }
        slots = Arena.List(repeating: Slot(), count: max(Self.minimumSlots, 2 * other.slots.count), in: &arena)
        for slot in other.slots where slot.record != nil {
            var position = slot.hash & mask
            while slots[position].record != nil { position = next(after: position) }
            slots[position] = slot
        }
    }

    var isFull: Bool { 2 * count >= slots.count }

    private var mask: Int { slots.count &- 1 }

    private func next(after position: Int) -> Int { (position &+ 1) & mask }

    /// The key's slot, or the free one where it belongs.
    @inline(__always)
    private func position(of key: RecordKey, hash: Int) -> Int {
        var position = hash & mask
        while let record = slots[position].record, slots[position].hash != hash || record.value.key != key {
            position = next(after: position)
        }
        return position
    }

    @inline(__always)
    subscript(key: RecordKey) -> Arena.Box<CachedRecord>? {
        count == 0 ? nil : slots[position(of: key, hash: key.tableHash)].record
    }

    /// Adds the record, or replaces the one with its key. The index must not be full.
    mutating func set(_ record: Arena.Box<CachedRecord>) {
        let hash = record.value.key.tableHash
        let position = position(of: record.value.key, hash: hash)
        if slots[position].record == nil { count += 1 }
        slots[position] = Slot(hash: hash, record: record)
    }

    /// The key must be there. The records behind it move up, so that no search ends at the gap.
    mutating func remove(_ key: RecordKey) {
        var gap = position(of: key, hash: key.tableHash)
        var position = next(after: gap)
        while slots[position].record != nil {
            let isGapOnItsWay = (position &- slots[position].hash) & mask >= (position &- gap) & mask
            if isGapOnItsWay {
                slots[gap] = slots[position]
                gap = position
            }
            position = next(after: position)
        }
        slots[gap] = Slot()
        count -= 1
    }

    @inline(__always)
    func forEach(_ body: (Arena.Box<CachedRecord>) -> Void) {
        for slot in slots { slot.record?.prefetch() }
        for slot in slots {
            if let record = slot.record { body(record) }
        }
    }

    /// Prefetches the key's slot into the processor's cache.
    @inline(__always)
    func prefetchSlot(of key: RecordKey) {
        let position = key.tableHash & mask
        if count > 0 { slots.prefetch(position..<position + 1) }
    }

    /// Prefetches the record that is probably the key's. It reads only slots.
    @inline(__always)
    func prefetchRecord(of key: RecordKey) {
        guard count > 0 else { return }
        let hash = key.tableHash
        var position = hash & mask
        while slots[position].record != nil, slots[position].hash != hash { position = next(after: position) }
        slots[position].record?.prefetch()
    }
}
