/// What each measure keeps in its cells. The order of additions does not matter, so late events and stored history need
/// no way of their own.
extension Counter {
    /// - Parameter sign: -1 takes an event back that no longer passes the filter.
    mutating func add(_ event: Contribution, sign: Int32 = 1, isNews: Bool = true) {
        guard event.effect != .nothing else { return }
        if shape.hasExactTimes { return addExactTime(of: event, sign: sign, isNews: isNews) }
        let (slot, rest) = event.timeMicroseconds.quotientAndRemainder(dividingBy: slotMicroseconds)
        let milliseconds = Int32(rest / 1_000)
        switch shape.measure {
        case .count, .sum:
            update(event.effect == .resets ? resets(of: event.key) : event.key, at: slot, isNews: isNews) { cell in
                cell.add(sign)
                let (before, change) = (cell.number, Double(sign) * Double(bitPattern: event.value))
                // Rounding must not keep a cell whose events were all taken back.
                let isSpent = cell.count == 0 && (before + change).magnitude <= 1e-9 * before.magnitude
                cell.number = isSpent ? 0 : before + change
            }
        case .distinct: addDistinct(event, at: slot, sign: sign, isNews: isNews)
        case .sinceFirst, .sinceLast:
            update(event.key, at: slot, isNews: isNews) { cell in
                let known = cell.count > 0 ? cell.span : (first: milliseconds, last: milliseconds)
                cell.add(sign)
                cell.span = cell.count > 0 ? (min(known.first, milliseconds), max(known.last, milliseconds)) : (0, 0)
            }
        case .last:
            // The count is the value's time within the slot, from 1.
            update(event.key, at: slot, isNews: isNews) { cell in
                if milliseconds + (isNews ? 1 : 0) >= cell.count {
                    (cell.count, cell.content) = (milliseconds + 1, event.value)
                }
            }
        }
    }

    /// For the window that ends at this time. NaN if a time or a value is asked for and the window has no event.
    package func value(of key: UInt64, at time: Int64) -> Double {
        switch shape.measure {
        case .count: Double(total(of: key, at: time).count)
        case .sum: total(of: key, at: time).sum
        case .distinct: Double(distinct(of: key, in: window(endingAt: time)))
        case .sinceFirst, .sinceLast:
            shape.hasExactTimes ? exactSecondsSince(key, at: time) : secondsSince(key, at: time)
        case .last: lastValue(of: key, at: time)
        }
    }

    // MARK: Counts and sums

    private func resets(of key: UInt64) -> UInt64 { self.key(key, with: .max) }

    func total(of key: UInt64, at time: Int64) -> (count: Int, sum: Double) {
        let window = window(endingAt: time)
        var (first, count, sum) = (window.lowerBound, 0, 0.0)
        if shape.resets { forEachCell(of: resets(of: key), in: window) { if $0.count > 0 { first = $0.slot + 1 } } }
        guard first <= window.upperBound else { return (0, 0) }
        forEachCell(of: key, in: first...window.upperBound) { cell in
            if cell.count > 0 { (count, sum) = (count + Int(cell.count), sum + cell.number) }
        }
        return (count, sum)
    }

    // MARK: Times and last values

    private func secondsSince(_ key: UInt64, at time: Int64) -> Double {
        var found: Int64?
        forEachCell(of: key, in: window(endingAt: time)) { cell in
            guard cell.count > 0, found == nil || shape.measure == .sinceLast else { return }
            let start = cell.slot * slotMicroseconds
            let (first, last) = (start + 1_000 * Int64(cell.span.first), start + 1_000 * Int64(cell.span.last))
            if first <= time { found = shape.measure == .sinceLast && last <= time ? last : first }
        }
        return found.map { Double((time - $0) / 1_000) / 1_000 } ?? .nan
    }

    private func lastValue(of key: UInt64, at time: Int64) -> Double {
        var found = Double.nan
        forEachCell(of: key, in: window(endingAt: time)) { cell in
            if cell.slot * slotMicroseconds + 1_000 * (Int64(cell.count) - 1) <= time { found = cell.number }
        }
        return found
    }

    // MARK: Distinct values

    // Time is cut into epochs as long as a window, so a window is the tail of one epoch and the head of the next. A value
    // has one mark for tails in each epoch, at its last slot there. It has one for heads at its first slot, or later where
    // the tail before stops covering it. So every window has exactly one mark of each of its values, and counting reads
    // one cell a slot, however many values there are. Cells of the key and the value together say where the value occurs.

    private static let epoch = slotsOfWindow + 1

    private func distinct(of key: UInt64, in window: ClosedRange<Int64>) -> Int {
        let head = window.upperBound - window.upperBound % Self.epoch
        var count = 0
        forEachCell(of: key, in: window) { count += Int($0.slot >= head ? $0.count : $0.tails) }
        return max(count, 0)
    }

    private mutating func addDistinct(_ event: Contribution, at slot: Int64, sign: Int32, isNews: Bool) {
        let (value, start) = (key(event.key, with: event.value), slot - slot % Self.epoch)
        // The value's slots in the epoch before, this one and the next, a bit for each.
        var slots = SIMD3<UInt64>.zero
        forEachCell(of: value, in: max(0, start - Self.epoch)...start + 2 * Self.epoch - 1) { cell in
            let (epoch, place) = (cell.slot - start + Self.epoch).quotientAndRemainder(dividingBy: Self.epoch)
            if cell.count > 0 { slots[Int(epoch)] |= 1 << place }
        }
        let before = Self.marks(slots)
        update(value, at: slot, isNews: isNews) { cell in
            cell.add(sign)
            slots[1] = slots[1] & ~(1 << (slot - start)) | (cell.count > 0 ? 1 << (slot - start) : 0)
        }
        let after = Self.marks(slots)
        for mark in 0..<3 where before[mark] != after[mark] {
            for change in stride(from: Int32(1), through: -1, by: -2) {
                let place = change > 0 ? after[mark] : before[mark]
                guard place >= 0 else { continue }
                update(event.key, at: start + Int64(place), isNews: isNews) {
                    if mark == 0 { $0.tails &+= change } else { $0.add(change) }
                }
            }
        }
    }

    /// The value's mark for tails of this epoch, for its heads, and for heads of the next; -1 where it has none.
    private static func marks(_ slots: SIMD3<UInt64>) -> SIMD3<Int> {
        func last(_ epoch: Int) -> Int { 63 - slots[epoch].leadingZeroBitCount }
        func head(_ epoch: Int) -> Int { max(slots[epoch].trailingZeroBitCount, last(epoch - 1)) }
        return SIMD3(last(1), slots[1] == 0 ? -1 : head(1), slots[2] == 0 ? -1 : Int(epoch) + head(2))
    }
}

extension Cell {
    mutating func add(_ change: Int32) { count = Int32(clamping: Int(count) + Int(change)) }

    fileprivate var number: Double {
        get { Double(bitPattern: content) }
        set { content = newValue.bitPattern }
    }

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
