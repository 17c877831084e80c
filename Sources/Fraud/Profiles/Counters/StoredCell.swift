import Basics
import RecordStore

/// What a counter knows of one key in one slot of time.
struct Cell: BitwiseCopyable, Sendable, Equatable {
    /// A hash of the key and of a period of many slots.
    let group: UInt64
    let slot: Int64
    var count: Int32 = 0
    /// The tick of the counter's clock from which on the cell ages.
    var tick: Int32 = 0
    /// The meaning depends on the counter's measure: see `Counter+Measures`.
    var content: UInt64 = 0

    var isEmpty: Bool { count == 0 && content == 0 }
}

/// A cell in a `StateRecord`, which holds the cells of several counters.
struct StoredCell: BitwiseCopyable, Sendable {
    var cell: Cell
    /// `CellStore.number` of its counter.
    let counter: UInt32

    @inline(__always)
    func isBefore(_ counter: UInt32, _ group: UInt64, _ slot: Int64) -> Bool {
        (self.counter, cell.group, cell.slot) < (counter, group, slot)
    }
}

extension Arena.List<StoredCell> {
    /// The position of the first cell that is not before this one.
    @inline(__always)
    func position(of counter: UInt32, _ group: UInt64 = 0, _ slot: Int64 = 0) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low &+ high) >> 1
            if self[middle].isBefore(counter, group, slot) { low = middle &+ 1 } else { high = middle }
        }
        return low
    }

    @inline(__always)
    func has(_ counter: UInt32, _ group: UInt64, at position: Int) -> Bool {
        position < count && self[position].counter == counter && self[position].cell.group == group
    }

    func positions(of counter: UInt32) -> Range<Int> { position(of: counter)..<position(of: counter + 1) }
}

/// The cells are encoded as a count, and for each cell: flags, its counter and group unless they are those of the cell
/// before, its slot, count and tick, and its content unless that is zero.
extension StoredCell {
    private static let beginsGroup: UInt8 = 1
    private static let hasContent: UInt8 = 2

    /// The smallest cell has its flags, one byte each for slot and count, and its tick.
    private static let minimumByteCount = 7
    static let maximumByteCount = 42

    static func encode(_ cells: Arena.List<StoredCell>, into writer: inout ProfileWriter) {
        writer.write(UInt32(cells.count))
        for position in cells.indices {
            let stored = cells[position]
            let cell = stored.cell
            let isFirst = position == 0 || !cells.has(stored.counter, cell.group, at: position - 1)
            writer.write((isFirst ? beginsGroup : 0) | (cell.content == 0 ? 0 : hasContent))
            if isFirst {
                writer.writeVarint(UInt64(stored.counter))
                writer.write(cell.group)
            }
            writer.writeVarint(UInt64(cell.slot))
            writer.writeVarint(UInt64(UInt32(bitPattern: cell.count)))
            writer.write(cell.tick)
            if cell.content != 0 { writer.write(cell.content) }
        }
    }

    /// - Parameter spare: the number of further cells for which the list gets room.
    static func decode(
        from reader: inout ByteReader, spare: Int, in arena: inout Arena
    ) throws(MalformedBytes) -> Arena.List<StoredCell> {
        let count = try reader.readCount(elementsOfAtLeast: minimumByteCount)
        var cells = Arena.List<StoredCell>(capacity: count + spare, in: &arena)
        var counter: UInt32 = 0
        var group: UInt64 = 0
        for _ in 0..<count {
            let flags = try reader.read(UInt8.self)
            if flags & beginsGroup != 0 {
                counter = UInt32(truncatingIfNeeded: try reader.readVarint())
                group = try reader.read()
            }
            let cell = try Cell(
                group: group, slot: Int64(clamping: reader.readVarint()),
                count: Int32(truncatingIfNeeded: reader.readVarint()), tick: reader.read(),
                content: flags & hasContent == 0 ? 0 : reader.read())
            guard cells.last?.isBefore(counter, group, cell.slot) != false else {
                throw MalformedBytes(offset: reader.offset, reason: "a cell out of order")
            }
            cells.insert(StoredCell(cell: cell, counter: counter), at: cells.count, in: &arena)
        }
        return cells
    }
}
