import Rules

/// Counters with a cell for each microsecond that has events: those with `reset`, and those with `since` whose events a
/// later outcome or label may take back.
///
/// A busy key would make each event read all its earlier ones. So a group that has many cells is split. It then has one
/// cell with the totals of each 64th of its time, and the events move to a group for that 64th, which may be split in
/// turn. A read descends only at the two ends of its window. An ordinary key never has more than one group.
extension Counter {
    typealias Total = (count: Int, sum: Double)

    /// A group with more cells than this is split.
    private static let maximumEventCells = 128
    /// A split divides a group's time into 2^6 = 64 parts.
    private static let splitBits = 6
    /// A group that is split has a cell in this slot.
    private static let splitSlot = Int64.max

    /// A group that covers 2^`bits` microseconds.
    private struct Node {
        let owner: UInt64
        let group: UInt64
        let bits: Int

        /// The bits of a time that lie within one child.
        var childMask: Int64 { 1 << (bits - Counter.splitBits) - 1 }
    }

    private func root(of key: CellKey, period: Int64) -> Node {
        Node(owner: key.owner, group: group(key.key, period: period), bits: periodBits)
    }

    private func child(of node: Node, startingAt start: Int64) -> Node {
        Node(owner: node.owner, group: shape.key(node.group, with: UInt64(start)), bits: node.bits - Self.splitBits)
    }

    private func isSplit(_ node: Node, _ records: borrowing Records) -> Bool {
        guard store.hasSplitGroups else { return false }
        var isSplit = false
        forEachCell(inGroup: node.group, node.owner, in: Self.splitSlot...Self.splitSlot, records) { _ in
            isSplit = true
        }
        return isSplit
    }

    private func cells(of node: Node, in slots: ClosedRange<Int64>, _ records: borrowing Records) -> [Cell] {
        var cells: [Cell] = []
        forEachCell(inGroup: node.group, node.owner, in: slots, records) { cells.append($0) }
        return cells
    }

    // MARK: Adding

    mutating func addEvent(
        _ key: CellKey, at time: Int64, count: Int32, sum: Double, isLive: Bool, _ records: inout Records
    ) {
        let event = Cell(
            group: 0, slot: time, count: count, tick: tick(ofSlot: time, isLive: isLive), content: sum.bitPattern)
        _ = add(event, to: root(of: key, period: time >> periodBits), &records)
    }

    /// Returns by how much the node's total has changed. An event that is taken back before it has come changes
    /// nothing.
    private mutating func add(_ event: Cell, to node: Node, _ records: inout Records) -> Total {
        func blank(at slot: Int64) -> Cell { Cell(group: node.group, slot: slot, tick: event.tick) }
        var cellCount = 0
        var isSplit = false
        forEachCell(inGroup: node.group, node.owner, in: 0...Self.splitSlot, records) { cell in
            cellCount += 1
            isSplit = cell.slot == Self.splitSlot
        }
        var change: Total = (count: 0, sum: 0)
        if isSplit {
            let start = event.slot & ~node.childMask
            change = add(event, to: child(of: node, startingAt: start), &records)
            update(blank(at: Self.splitSlot), node.owner, &records) { _ in }
            update(blank(at: start), node.owner, &records) { $0.add(Int32(change.count), sum: change.sum) }
        } else {
            update(blank(at: event.slot), node.owner, &records) { cell in
                let before = cell.total
                cell.add(event.count, sum: event.number)
                change.count = cell.total.count - before.count
                change.sum = cell.total.sum - before.sum
            }
            if cellCount > Self.maximumEventCells { split(node, &records) }
        }
        return change
    }

    private mutating func split(_ node: Node, _ records: inout Records) {
        let events = cells(of: node, in: 0...Self.splitSlot, records)
        for event in events.reversed() {
            update(event, node.owner, &records) { $0 = Cell(group: event.group, slot: event.slot) }
        }
        update(Cell(group: node.group, slot: Self.splitSlot, tick: events[0].tick), node.owner, &records) {
            $0.count = 1
        }
        for event in events { _ = add(event, to: node, &records) }
    }

    // MARK: Reading

    func totalOfEvents(of key: CellKey, in times: ClosedRange<Int64>, _ records: borrowing Records) -> Total {
        var total: Total = (count: 0, sum: 0)
        for period in periods(of: times) { addUp(root(of: key, period: period), in: times, records, to: &total) }
        return total
    }

    private func addUp(_ node: Node, in times: ClosedRange<Int64>, _ records: borrowing Records, to total: inout Total)
    {
        guard isSplit(node, records) else {
            forEachCell(inGroup: node.group, node.owner, in: times, records) { $0.addUp(to: &total) }
            return
        }
        for cell in cells(of: node, in: times.lowerBound & ~node.childMask...times.upperBound, records) {
            if times ~= cell.slot, times ~= cell.slot | node.childMask {
                cell.addUp(to: &total)
            } else {
                addUp(child(of: node, startingAt: cell.slot), in: times, records, to: &total)
            }
        }
    }

    /// The time of the last or the first event among these times.
    func timeOfEvent(of key: CellKey, in times: ClosedRange<Int64>, last: Bool, _ records: borrowing Records) -> Int64?
    {
        var found: Int64?
        for period in periods(of: times) where last || found == nil {
            found = time(in: root(of: key, period: period), among: times, last: last, records) ?? found
        }
        return found
    }

    private func time(in node: Node, among times: ClosedRange<Int64>, last: Bool, _ records: borrowing Records)
        -> Int64?
    {
        guard isSplit(node, records) else {
            var found: Int64?
            forEachCell(inGroup: node.group, node.owner, in: times, records) {
                if $0.count > 0, last || found == nil { found = $0.slot }
            }
            return found
        }
        let children = cells(of: node, in: times.lowerBound & ~node.childMask...times.upperBound, records)
        // A child at the edge may have all its events outside the times.
        for cell in last ? children.reversed() : children {
            if let found = time(in: child(of: node, startingAt: cell.slot), among: times, last: last, records) {
                return found
            }
        }
        return nil
    }
}
