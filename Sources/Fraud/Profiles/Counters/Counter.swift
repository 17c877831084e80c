public import Basics
import Events
public import Rules

/// What one event adds to one counter.
public struct Contribution: Sendable, Equatable {
    public enum Effect: UInt8, Sendable, ByteCodable {
        case nothing, counts, resets
    }

    let key: UInt64
    let timeMicroseconds: Int64
    /// The bits of a number, or the hash of a distinct value.
    var value: UInt64 = 0
    var effect = Effect.counts
    /// The key of the record that holds the cells: see `CellStore`. Stored entries that need the conversion lack it.
    var owner: UInt64?

    var cellKey: CellKey { CellKey(owner: owner ?? key, key: key) }
}

/// A key of a counter, with the key of the record that has its cells.
struct CellKey {
    let owner: UInt64
    let key: UInt64
}

/// The cells of one counter, and when it forgets them. `Counter+Measures` has the sums. The cells are in a `CellStore`.
///
/// It reads no clock. Its time is that of the latest event, so a backtest forgets what the cluster forgot. That time is
/// kept in ticks, and never goes back.
public struct Counter: Sendable {
    /// A window consists of this many slots and the one in which it ends.
    static let slotsOfWindow: Int64 = 60
    private static let ticksOfDay: Int32 = 256
    private static let tickMicroseconds = Limits.dayMicroseconds / Int64(ticksOfDay)
    /// Unless a counter has a cell for each event, a group has 2^9 = 512 slots.
    private static let usualPeriodBits = 9

    public let shape: CounterShape
    let slotMicroseconds: Int64
    /// A window that ends in a slot begins this many slots earlier.
    let reach: Int64
    /// A group has 2^`periodBits` slots. That is enough for most windows to lie within one group, and keeps a group
    /// small.
    let periodBits: Int
    var store: CellStore
    private var marks = Marks()

    private struct Marks: Sendable {
        /// The tick of the latest event.
        var tick: Int32 = 0
        var missingThrough: Int64 = -1
        var evicted: UInt64 = 0
    }

    init(_ shape: CounterShape, in store: CellStore) {
        self.shape = shape
        self.store = store
        slotMicroseconds =
            shape.hasCellPerEvent ? 1 : (shape.windowMicroseconds + Self.slotsOfWindow - 1) / Self.slotsOfWindow
        reach = shape.hasCellPerEvent ? shape.windowMicroseconds : Self.slotsOfWindow
        periodBits = shape.hasCellPerEvent ? Int64.bitWidth - reach.leadingZeroBitCount : Self.usualPeriodBits
    }

    /// Whether evicted cells are still missing from the window. A stored counter may have such a gap, and is then
    /// filled again.
    var needsRefill: Bool {
        marks.evicted > 0
            && Self.tick(at: marks.missingThrough + (reach + 1) * slotMicroseconds) >= marks.tick
    }

    public var cellCount: Int { Int(store.count) }
    /// The cells that had to make room before their time, while counters had a capacity.
    public var evicted: UInt64 { marks.evicted }
    /// Events up to this time may be missing; negative if none is.
    public internal(set) var missingThroughMicroseconds: Int64 {
        get { marks.missingThrough }
        set { marks.missingThrough = newValue }
    }

    /// The slots of the window that ends at this time.
    func window(endingAt time: Int64) -> ClosedRange<Int64> {
        let last = time / slotMicroseconds
        return max(0, last - reach)...last
    }

    // MARK: Cells

    func key(_ key: CellKey, with other: UInt64) -> CellKey {
        CellKey(owner: key.owner, key: shape.key(key.key, with: other))
    }

    func group(_ key: UInt64, period: Int64) -> UInt64 { shape.key(key, with: UInt64(period)) }

    func periods(of slots: ClosedRange<Int64>) -> ClosedRange<Int64> {
        (slots.lowerBound &>> periodBits)...(slots.upperBound &>> periodBits)
    }

    /// Passes the key's cells within these slots to `body`, oldest first.
    @inline(__always)
    func forEachCell(
        of key: CellKey, in slots: ClosedRange<Int64>, _ records: borrowing Records, _ body: (Cell) -> Void
    ) {
        for period in periods(of: slots) {
            forEachCell(inGroup: group(key.key, period: period), key.owner, in: slots, records, body)
        }
    }

    @inline(__always)
    func forEachCell(
        inGroup group: UInt64, _ owner: UInt64, in slots: ClosedRange<Int64>, _ records: borrowing Records,
        _ body: (Cell) -> Void
    ) {
        store.forEach(of: group, owner, in: slots, records, body)
    }

    /// - Parameter isLive: false for stored history, which ages from its own time on. A late event ages from now on, so
    ///   that it meets the other late ones.
    func tick(ofSlot slot: Int64, isLive: Bool) -> Int32 {
        max(Self.tick(at: (slot + 1) * slotMicroseconds), isLive ? marks.tick : 0)
    }

    mutating func update(
        _ key: CellKey, at slot: Int64, isLive: Bool, _ records: inout Records, _ change: (inout Cell) -> Void
    ) {
        let group = group(key.key, period: slot &>> periodBits)
        update(Cell(group: group, slot: slot, tick: tick(ofSlot: slot, isLive: isLive)), key.owner, &records, change)
    }

    /// - Parameter blank: the cell's group and slot, and the least tick that it gets.
    mutating func update(_ blank: Cell, _ owner: UInt64, _ records: inout Records, _ change: (inout Cell) -> Void) {
        store.update(blank, owner, &records, change)
        if blank.tick < store.horizon { updateMissingThrough() }
    }

    // MARK: Forgetting

    private static func tick(at time: Int64) -> Int32 { Int32(clamping: time / tickMicroseconds) }

    func isBehind(_ time: Int64) -> Bool { Self.tick(at: time) > marks.tick }

    /// Moves the counter's clock to the time of an event, so that the cells before its window and grace expire.
    mutating func advance(to time: Int64) {
        guard isBehind(time) else { return }
        let now = Self.tick(at: time)
        let oldest = now - Self.tick(at: shape.windowMicroseconds + CounterShape.graceMicroseconds) - 1
        marks.tick = now
        store.horizon = max(oldest, 0)
        updateMissingThrough()
    }

    /// Records which events may be missing because their cells have expired. No such cell is later than the horizon, or
    /// than the last cell.
    private mutating func updateMissingThrough() {
        guard store.firstTick < store.horizon else { return }
        let lastSlot = min(store.lastSlot, Int64(store.horizon) * Self.tickMicroseconds / slotMicroseconds - 1)
        marks.missingThrough = max(marks.missingThrough, (lastSlot + 1) * slotMicroseconds - 1)
    }
}

// MARK: - Bytes

extension Counter: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.put(
            shape.measure, shape.windowMicroseconds, UInt32(shape.capacity), shape.isByUser, shape.hasCellPerEvent)
        writer.put(marks.tick, marks.missingThrough, marks.evicted, store)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        var shape = try CounterShape(
            measure: reader.next(), windowMicroseconds: reader.next(), capacity: Int(reader.read(UInt32.self)),
            isByUser: reader.next(), resets: reader.next())
        // The two share one flag, because a time is never reset.
        if shape.measure == .sinceFirst || shape.measure == .sinceLast { swap(&shape.resets, &shape.hasExactTimes) }
        let marks = try Marks(tick: reader.next(), missingThrough: reader.next(), evicted: reader.next())
        guard CounterShape.windows ~= shape.windowMicroseconds, CounterShape.capacities ~= shape.capacity,
            marks.tick >= 0, marks.evicted < 1 << 62
        else { throw MalformedBytes(offset: reader.offset, reason: "an impossible counter") }
        self.init(shape, in: try reader.next())
        self.marks = marks
    }
}

extension Contribution: ByteCodable {
    public static let minimumByteCount = 25
    /// If this bit is set in the byte of the effect, the owner follows.
    private static let hasOwner: UInt8 = 128

    public func encode(into writer: inout ByteWriter) {
        for number in [key, UInt64(timeMicroseconds), value] { writer.write(number) }
        writer.write(effect.rawValue | (owner == nil ? 0 : Self.hasOwner))
        owner?.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(key: reader.read(), timeMicroseconds: reader.readTime(), value: reader.read())
        let flags = try reader.read(UInt8.self)
        guard let effect = Effect(rawValue: flags & ~Self.hasOwner) else {
            throw MalformedBytes(offset: reader.offset - 1, reason: "an unknown effect")
        }
        self.effect = effect
        if flags & Self.hasOwner != 0 { owner = try reader.read() }
    }
}
