import Basics
import Events
import RecordStore
import Rules

/// Keeps the cells of one counter in `Records`.
///
/// A cell belongs to an owner: the customer if the counter is by customer, and otherwise its key. It is in one of three
/// places:
///
/// - In the owner's record, beside its profile and its cells of other counters. This is the usual place.
/// - In a record of its group, once the owner has many cells. The owner's record then has only a marker, so a busy key
///   makes no record large.
/// - Among the inherited cells. Stored records may hold cells whose owner is not known, filed by their group. Such a
///   group moves to its owner when it next changes.
///
/// A cell stops counting when the `horizon` passes its tick. A later change of its record, or a sweep, then removes it.
/// So no value depends on when that happens.
struct CellStore: Sendable {
    private typealias Cells = Arena.List<StoredCell>

    private static let maximumCellsInOwner = 96
    /// Only a busy key's inherited events make a longer record. Searching it for each of them would take quadratic
    /// time.
    private static let maximumCellsSearched = 1_024
    /// The group of the marker. The marker's tick is the latest of the cells that it replaces.
    private static let markerGroup: UInt64 = 0
    /// These bits of a group select the record of its inherited cells.
    private static let inheritedRecordMask: UInt64 = 0xFFFF
    /// In these bits, a customer's groups equal the customer's key.
    private static let customerMask: UInt64 = 0xFFFF_FFFF

    /// Identifies the counter's cells in the records. A number is never used for a second counter.
    let number: UInt32
    let ownerKind: RecordKey.Kind
    /// The number of cells, including the expired ones that are not removed yet.
    var count: Int64 = 0
    /// A cell whose tick is below this has expired.
    var horizon: Int32 = 0
    /// The earliest tick and the latest slot of all cells that the counter has ever had.
    private(set) var firstTick = Int32.max
    private(set) var lastSlot: Int64 = 0
    /// Whether it has ever had a cell in the largest slot, which marks a split: see `Counter+Events`.
    private(set) var hasSplitGroups = false
    /// The latest tick of an inherited cell, or -1 if there has never been one.
    private var inheritedTick: Int32 = -1

    init(number: UInt32, ownerKind: RecordKey.Kind) {
        self.number = number
        self.ownerKind = ownerKind
    }

    private func key(ofGroup group: UInt64, _ owner: UInt64) -> RecordKey {
        RecordKey(.cells, owner, group &+ UInt64(number))
    }

    /// A customer's groups end with the same bits as the customer's key.
    static func key(ofInherited group: UInt64, counter: UInt32) -> RecordKey {
        RecordKey(.inheritedCells, group & inheritedRecordMask, UInt64(counter))
    }

    private func key(ofInherited group: UInt64) -> RecordKey { Self.key(ofInherited: group, counter: number) }

    @inline(__always)
    private func marker(in cells: Cells) -> Int? {
        let first = cells.position(of: number)
        return cells.has(number, Self.markerGroup, at: first) && cells[first].cell.tick >= horizon ? first : nil
    }

    // MARK: Reading

    /// Passes the group's cells within these slots to `body`, oldest first.
    @inline(__always)
    func forEach(
        of group: UInt64, _ owner: UInt64, in slots: ClosedRange<Int64>, _ records: borrowing Records,
        _ body: (Cell) -> Void
    ) {
        guard count > 0 else { return }
        var key = RecordKey(ownerKind, owner)
        while let elsewhere = records.read(key, { forEach(of: group, in: slots, among: $0.cells, of: key, body) }) {
            key = elsewhere
        }
    }

    /// Passes the cells to `body` if this record holds the group. Otherwise it returns the next record to search.
    @inline(__always)
    private func forEach(
        of group: UInt64, in slots: ClosedRange<Int64>, among cells: Cells, of key: RecordKey, _ body: (Cell) -> Void
    ) -> RecordKey? {
        if key.kind == ownerKind, marker(in: cells) != nil { return self.key(ofGroup: group, key.high) }
        if inheritedTick >= horizon, key.kind != .inheritedCells,
            !cells.has(number, group, at: cells.position(of: number, group))
        {
            return self.key(ofInherited: group)
        }
        var position = cells.position(of: number, group, slots.lowerBound)
        while cells.has(number, group, at: position), cells[position].cell.slot <= slots.upperBound {
            if cells[position].cell.tick >= horizon { body(cells[position].cell) }
            position += 1
        }
        return nil
    }

    // MARK: Changing

    /// - Parameter blank: the cell's group and slot, and the least tick that it gets.
    mutating func update(_ blank: Cell, _ owner: UInt64, _ records: inout Records, _ change: (inout Cell) -> Void) {
        if inheritedTick >= horizon {
            for cell in removeInherited(like: blank.group, mask: .max, &records) {
                put(cell, owner, &records) { $0 = cell }
            }
        }
        put(blank, owner, &records, change)
    }

    private mutating func put(_ blank: Cell, _ owner: UInt64, _ records: inout Records, _ change: (inout Cell) -> Void)
    {
        extendBounds(of: blank)
        var isSpread = false
        let leaving = records.update(RecordKey(ownerKind, owner)) { record, arena -> [StoredCell]? in
            if let marker = marker(in: record.cells) {
                record.cells[marker].cell.tick = max(record.cells[marker].cell.tick, blank.tick)
                isSpread = true
                return nil
            }
            put(blank, into: &record.cells, &arena, change)
            return record.cells.count > Self.maximumCellsInOwner ? replaceByMarkerIfMany(&record.cells) : nil
        }
        if isSpread {
            records.update(key(ofGroup: blank.group, owner)) { record, arena in
                put(blank, into: &record.cells, &arena, change)
            }
        }
        guard let leaving else { return }
        for cell in leaving.lazy.map(\.cell) {
            records.update(key(ofGroup: cell.group, owner)) { record, arena in
                put(cell, into: &record.cells, &arena) { $0 = cell }
            }
        }
    }

    private mutating func put(
        _ blank: Cell, into cells: inout Cells, _ arena: inout Arena, _ change: (inout Cell) -> Void
    ) {
        let position = cells.position(of: number, blank.group, blank.slot)
        let exists = cells.has(number, blank.group, at: position) && cells[position].cell.slot == blank.slot
        var cell = exists && cells[position].cell.tick >= horizon ? cells[position].cell : blank
        cell.tick = max(cell.tick, blank.tick)
        change(&cell)
        let before = cells.count
        switch (exists, cell.isEmpty) {
        case (true, false): cells[position].cell = cell
        case (true, true): cells.removeSubrange(position..<position + 1)
        case (false, true): break
        case (false, false):
            cells.insert(StoredCell(cell: cell, counter: number), at: position, in: &arena)
            let own = cells.positions(of: number)
            if own.count <= Self.maximumCellsSearched, cells[own].contains(where: hasExpired) {
                cells.removeAll(where: hasExpired)
            }
        }
        count += Int64(cells.count - before)
    }

    private func hasExpired(_ stored: StoredCell) -> Bool { stored.counter == number && stored.cell.tick < horizon }

    /// Returns the cells that must go to the records of their groups.
    private mutating func replaceByMarkerIfMany(_ cells: inout Cells) -> [StoredCell]? {
        let own = cells.positions(of: number)
        guard own.count > Self.maximumCellsInOwner else { return nil }
        let leaving = Array(cells[own])
        let marker = Cell(group: Self.markerGroup, slot: 0, count: 1, tick: leaving.reduce(0) { max($0, $1.cell.tick) })
        cells[own.lowerBound] = StoredCell(cell: marker, counter: number)
        cells.removeSubrange(own.dropFirst())
        count -= Int64(leaving.count - 1)
        return leaving
    }

    private mutating func extendBounds(of cell: Cell) {
        firstTick = min(firstTick, cell.tick)
        if cell.slot < .max { lastSlot = max(lastSlot, cell.slot) } else { hasSplitGroups = true }
    }

    // MARK: Inherited cells

    mutating func eraseInherited(ofUser user: UInt64, _ records: inout Records) {
        guard ownerKind == .user, inheritedTick >= 0 else { return }
        _ = removeInherited(like: user, mask: Self.customerMask, &records)
        records.recordErasure(of: key(ofInherited: user))
    }

    /// Removes the inherited cells whose groups equal this one in the bits of the mask. Returns those that have not
    /// expired.
    private mutating func removeInherited(like group: UInt64, mask: UInt64, _ records: inout Records) -> [Cell] {
        func matches(_ stored: StoredCell) -> Bool { (stored.cell.group ^ group) & mask == 0 }
        let found = records.read(key(ofInherited: group)) { $0.cells.filter(matches) }
        if !found.isEmpty {
            records.update(key(ofInherited: group)) { record, _ in record.cells.removeAll(where: matches) }
        }
        count -= Int64(found.count)
        return found.filter { !hasExpired($0) }.map(\.cell)
    }
}

extension CellStore: ByteCodable {
    func encode(into writer: inout ByteWriter) {
        writer.put(number, ownerKind, count, horizon, firstTick, lastSlot, hasSplitGroups, inheritedTick)
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(number: reader.next(), ownerKind: reader.next())
        count = try reader.readPayments()
        horizon = try reader.next()
        firstTick = try reader.next()
        lastSlot = try reader.next()
        hasSplitGroups = try reader.next()
        inheritedTick = try reader.next()
        guard number < .max, horizon >= 0, lastSlot >= 0 else {
            throw MalformedBytes(offset: reader.offset, reason: "an impossible counter")
        }
    }
}

extension CounterDefinition {
    /// The kind of the records that hold the counter's cells.
    var ownerKind: RecordKey.Kind {
        if shape.isByUser { return .user }
        guard parts.keys.count == 1 else { return .value }
        switch parts.keys[0].type {
        case .key(let kind): return kind == .merchant ? .merchant : .device
        case .text(let text):
            if case .network = text.source { return .network }
            return text.isPart(.ip) ? .ip : .value
        default: return .value
        }
    }
}
