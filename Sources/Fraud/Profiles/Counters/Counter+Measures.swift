import Rules

/// What each measure keeps in its cells. The order of additions does not matter, so late events and stored history need
/// no special handling.
extension Counter {
    private static let microsecondsPerMillisecond: Int64 = 1_000
    private static let millisecondsPerSecond = 1_000.0

    /// - Parameter sign: -1 takes an event back that no longer passes the filter.
    mutating func add(_ event: Contribution, sign: Int32 = 1, isLive: Bool = true, to records: inout Records) {
        guard event.effect != .nothing else { return }
        let key = event.effect == .resets ? resets(of: event.cellKey) : event.cellKey
        let sum = Double(sign) * Double(bitPattern: event.value)
        if shape.hasCellPerEvent {
            addEvent(key, at: event.timeMicroseconds, count: sign, sum: sum, isLive: isLive, &records)
            return
        }
        let (slot, rest) = event.timeMicroseconds.quotientAndRemainder(dividingBy: slotMicroseconds)
        let milliseconds = Int32(rest / Self.microsecondsPerMillisecond)
        switch shape.measure {
        case .count, .sum: update(key, at: slot, isLive: isLive, &records) { $0.add(sign, sum: sum) }
        case .distinct: addDistinct(event, at: slot, sign: sign, isLive: isLive, &records)
        case .sinceFirst, .sinceLast:
            update(key, at: slot, isLive: isLive, &records) { cell in
                let known = cell.count > 0 ? cell.span : (first: milliseconds, last: milliseconds)
                cell.add(sign)
                cell.span = cell.count > 0 ? (min(known.first, milliseconds), max(known.last, milliseconds)) : (0, 0)
            }
        case .last:
            // The cell's count holds the value's time: the milliseconds from the start of the slot, plus 1. At equal
            // times a new event wins, and stored history does not.
            update(key, at: slot, isLive: isLive, &records) { cell in
                if milliseconds + (isLive ? 1 : 0) >= cell.count {
                    cell.count = milliseconds + 1
                    cell.content = event.value
                }
            }
        }
    }

    /// The value for the window that ends at this time. It is NaN if the measure is a time or a last value and the
    /// window has no event.
    func value(of key: CellKey, at time: Int64, in records: borrowing Records) -> Double {
        switch shape.measure {
        case .count: Double(total(of: key, at: time, records).count)
        case .sum: total(of: key, at: time, records).sum
        case .distinct: Double(distinct(of: key, in: window(endingAt: time), records))
        case .sinceFirst, .sinceLast:
            outermostTime(of: key, at: time, records).map {
                Double((time - $0) / Self.microsecondsPerMillisecond) / Self.millisecondsPerSecond
            } ?? .nan
        case .last: lastValue(of: key, at: time, records)
        }
    }

    // MARK: Counts and sums

    /// The key under which the resets of this key are kept.
    private func resets(of key: CellKey) -> CellKey { self.key(key, with: .max) }

    func total(of key: CellKey, at time: Int64, _ records: borrowing Records) -> Total {
        let window = window(endingAt: time)
        if shape.resets {
            let reset = timeOfEvent(of: resets(of: key), in: window, last: true, records)
            let first = reset.map { $0 + 1 } ?? window.lowerBound
            return first > time ? (0, 0) : totalOfEvents(of: key, in: first...time, records)
        }
        var total: Total = (count: 0, sum: 0)
        forEachCell(of: key, in: window, records) { $0.addUp(to: &total) }
        return total
    }

    // MARK: Times and last values

    /// The time of the window's first or last event.
    private func outermostTime(of key: CellKey, at time: Int64, _ records: borrowing Records) -> Int64? {
        let window = window(endingAt: time)
        if shape.hasExactTimes { return timeOfEvent(of: key, in: window, last: shape.measure == .sinceLast, records) }
        var found: Int64?
        forEachCell(of: key, in: window, records) { cell in
            guard cell.count > 0, found == nil || shape.measure == .sinceLast else { return }
            let start = cell.slot * slotMicroseconds
            let first = start + Self.microsecondsPerMillisecond * Int64(cell.span.first)
            let last = start + Self.microsecondsPerMillisecond * Int64(cell.span.last)
            if first <= time { found = shape.measure == .sinceLast && last <= time ? last : first }
        }
        return found
    }

    private func lastValue(of key: CellKey, at time: Int64, _ records: borrowing Records) -> Double {
        var found = Double.nan
        forEachCell(of: key, in: window(endingAt: time), records) { cell in
            let valueTime = cell.slot * slotMicroseconds + Self.microsecondsPerMillisecond * (Int64(cell.count) - 1)
            if valueTime <= time { found = cell.number }
        }
        return found
    }

    // MARK: Distinct values

    // Time is cut into epochs as long as a window, so a window is the tail of one epoch and the head of the next. A
    // value has one mark for tails in each epoch, at its last slot there. It has one for heads at its first slot, or
    // later where the tail before stops covering it. So every window has exactly one mark of each of its values, and
    // counting reads one cell a slot, however many values there are. Cells of the key and the value together say where
    // the value occurs.

    /// The slots of an epoch. They fit into the bits of a `UInt64`.
    private static let epoch = slotsOfWindow + 1
    /// The index of the mark for tails in the result of `marks`. The other two are marks for heads.
    private static let tailMark = 0

    private func distinct(of key: CellKey, in window: ClosedRange<Int64>, _ records: borrowing Records) -> Int {
        let head = window.upperBound - window.upperBound % Self.epoch
        var count = 0
        forEachCell(of: key, in: window, records) { count += Int($0.slot >= head ? $0.count : $0.tails) }
        return max(count, 0)
    }

    private mutating func addDistinct(
        _ event: Contribution, at slot: Int64, sign: Int32, isLive: Bool, _ records: inout Records
    ) {
        let value = key(event.cellKey, with: event.value)
        let start = slot - slot % Self.epoch
        // These are the value's slots in the epoch before, this one and the next, with a bit for each slot.
        var slots = SIMD3<UInt64>.zero
        forEachCell(of: value, in: max(0, start - Self.epoch)...start + 2 * Self.epoch - 1, records) { cell in
            let (epoch, offset) = (cell.slot - start + Self.epoch).quotientAndRemainder(dividingBy: Self.epoch)
            if cell.count > 0 { slots[Int(epoch)] |= 1 << offset }
        }
        let before = Self.marks(slots)
        update(value, at: slot, isLive: isLive, &records) { cell in
            cell.add(sign)
            let bit: UInt64 = 1 << (slot - start)
            slots[1] = slots[1] & ~bit | (cell.count > 0 ? bit : 0)
        }
        let after = Self.marks(slots)
        for mark in before.indices where before[mark] != after[mark] {
            // A mark that has moved is first added at its new slot (+1), and then removed from its old one (-1).
            for change in stride(from: Int32(1), through: -1, by: -2) {
                let offset = change > 0 ? after[mark] : before[mark]
                guard offset >= 0 else { continue }
                update(event.cellKey, at: start + Int64(offset), isLive: isLive, &records) {
                    if mark == Self.tailMark { $0.tails &+= change } else { $0.add(change) }
                }
            }
        }
    }

    /// The value's mark for tails of this epoch, for its heads, and for heads of the next; -1 where it has none.
    private static func marks(_ slots: SIMD3<UInt64>) -> SIMD3<Int> {
        func last(_ epoch: Int) -> Int { UInt64.bitWidth - 1 - slots[epoch].leadingZeroBitCount }
        func head(_ epoch: Int) -> Int { max(slots[epoch].trailingZeroBitCount, last(epoch - 1)) }
        return SIMD3(last(1), slots[1] == 0 ? -1 : head(1), slots[2] == 0 ? -1 : Int(epoch) + head(2))
    }
}

extension Cell {
    /// If no event is left, a sum of at most this share of the previous one is an error of rounding.
    private static let roundingTolerance = 1e-9

    mutating func add(_ change: Int32) { count = Int32(clamping: Int(count) + Int(change)) }

    mutating func add(_ change: Int32, sum: Double) {
        add(change)
        // Rounding must not keep a cell whose events were all taken back.
        let isSpent = count == 0 && (number + sum).magnitude <= Self.roundingTolerance * number.magnitude
        number = isSpent ? 0 : number + sum
    }

    /// The total is zero while more events were taken back than have come.
    var total: Counter.Total { count > 0 ? (Int(count), number) : (0, 0) }

    func addUp(to sum: inout Counter.Total) {
        sum.count += total.count
        sum.sum += total.sum
    }

    var number: Double {
        get { Double(bitPattern: content) }
        set { content = newValue.bitPattern }
    }

    /// For distinct values, the number of marks for tails in this slot. `count` has the marks for heads.
    fileprivate var tails: Int32 {
        get { span.last }
        set { span.last = newValue }
    }

    /// The first and the last event, in milliseconds from the start of the slot.
    fileprivate var span: (first: Int32, last: Int32) {
        get { (Int32(truncatingIfNeeded: content >> 32), Int32(truncatingIfNeeded: content)) }
        set { content = UInt64(UInt32(bitPattern: newValue.first)) << 32 | UInt64(UInt32(bitPattern: newValue.last)) }
    }
}
