import Basics

/// What a counter knows of one key in one slot of time.
struct Cell: Sendable, Equatable {
    /// A hash of the key and of a period of many slots.
    let group: UInt64
    let slot: Int64
    var count: Int32 = 0
    /// The tick of the counter's clock from which on the cell ages.
    var tick: Int32 = 0
    /// The counter's measure says what this is.
    var content: UInt64 = 0

    var isEmpty: Bool { count == 0 && content == 0 }
}

/// A counter's cells before version 0.4, sorted by group and slot. A group's hash selects a shard and a small page in it.
///
/// So a key needs no memory of its own, and its cells are neighbours. Growth and expiry touch one shard at a time, and a
/// write after a checkpoint copies one page. Equal cells give equal bytes, however the pages fall.
struct CellTable: Sendable {
    private struct Page: Sendable {
        var cells: [Cell]
        /// No cell has an earlier one.
        var firstTick: Int32

        init(_ cells: [Cell]) {
            self.cells = cells
            firstTick = cells.reduce(Int32.max) { min($0, $1.tick) }
        }

        mutating func remove(into removed: inout [Cell], where isMeant: (Cell) -> Bool) {
            let before = removed.count
            var first = Int32.max
            for cell in cells {
                if isMeant(cell) { removed.append(cell) } else { first = min(first, cell.tick) }
            }
            firstTick = first
            guard removed.count > before else { return }
            cells.removeAll(where: isMeant)
            // A new array, so that the memory of a busy key becomes free.
            if cells.capacity > 2 * cells.count + CellTable.pageLength { cells = cells.map(\.self) }
        }
    }

    private struct Shard: Sendable {
        var pages = [Page([])]
        /// Here too, because the array has its own in memory that is seldom in a cache.
        var pageCount = 1
        var count = 0
        /// No cell has an earlier one.
        var firstTick = Int32.max
    }

    /// The most cells of a page on average.
    private static let pageLength = 10

    private var shards: [Shard]
    private let shardBits: Int

    init(shardBits: Int) { (shards, self.shardBits) = (Array(repeating: Shard(), count: 1 << shardBits), shardBits) }

    var shardCount: Int { shards.count }
    var count: Int { shards.reduce(0) { $0 + $1.count } }
    func count(inShard shard: Int) -> Int { shards[shard].count }
    func cells(inShard shard: Int) -> some Sequence<Cell> { shards[shard].pages.map(\.cells).joined() }
    func shard(of group: UInt64) -> Int { Int(group >> (64 - shardBits)) }

    private func page(of group: UInt64, among count: Int) -> Int {
        Int((group &<< shardBits).multipliedFullWidth(by: UInt64(count)).high)
    }

    /// The group's cells within these slots, oldest first.
    @inline(__always)
    func forEach(of group: UInt64, in slots: ClosedRange<Int64>, _ body: (Cell) -> Void) {
        let shard = shard(of: group)
        shards[shard].pages[page(of: group, among: shards[shard].pageCount)].cells.withUnsafeBufferPointer { cells in
            var place = Self.place(of: group, slots.lowerBound, in: cells)
            while place < cells.count, cells[place].group == group, cells[place].slot <= slots.upperBound {
                body(cells[place])
                place += 1
            }
        }
    }

    /// A cell that is absent equals an empty one.
    @inline(__always)
    mutating func update(_ group: UInt64, _ slot: Int64, _ change: (inout Cell) -> Void) {
        func update(_ page: inout Page) -> (growth: Int, tick: Int32) {
            let place = page.cells.withUnsafeBufferPointer { Self.place(of: group, slot, in: $0) }
            let exists = place < page.cells.count && page.cells[place].group == group && page.cells[place].slot == slot
            var cell = exists ? page.cells[place] : Cell(group: group, slot: slot)
            change(&cell)
            switch (exists, cell.isEmpty) {
            case (true, false): page.cells[place] = cell
            case (true, true): page.cells.remove(at: place)
            case (false, false): page.cells.insert(cell, at: place)
            case (false, true): break
            }
            if !cell.isEmpty { page.firstTick = min(page.firstTick, cell.tick) }
            return ((cell.isEmpty ? 0 : 1) - (exists ? 1 : 0), page.firstTick)
        }
        let shard = shard(of: group)
        let pages = shards[shard].pageCount
        let (growth, tick) = update(&shards[shard].pages[page(of: group, among: pages)])
        shards[shard].count += growth
        shards[shard].firstTick = min(shards[shard].firstTick, tick)
        if shards[shard].count > Self.pageLength * pages { split(shard) }
    }

    mutating func put(_ cell: Cell) { update(cell.group, cell.slot) { $0 = cell } }

    /// Returns the removed cells.
    mutating func expire(inShard shard: Int, before tick: Int32) -> [Cell] {
        guard shards[shard].firstTick < tick else { return [] }
        shards[shard].firstTick = tick
        return remove(inShard: shard, through: tick - 1) { $0.tick < tick }
    }

    /// Returns the removed cells.
    ///
    /// - Parameter tick: no later cell is meant.
    mutating func remove(inShard shard: Int, through tick: Int32 = .max, where isMeant: (Cell) -> Bool) -> [Cell] {
        var removed: [Cell] = []
        shards[shard].pages.withUnsafeMutableBufferPointer { pages in
            for place in pages.indices where pages[place].firstTick <= tick {
                pages[place].remove(into: &removed, where: isMeant)
            }
        }
        shards[shard].count -= removed.count
        return removed
    }

    @inline(never)
    private mutating func split(_ shard: Int) {
        let old = shards[shard].pages
        shards[shard].pageCount *= 2
        shards[shard].pages = old.flatMap { whole -> [Page] in
            let cells = whole.cells
            let border = cells.firstIndex { page(of: $0.group, among: 2 * old.count) & 1 == 1 } ?? cells.count
            return [Page(Array(cells[..<border])), Page(Array(cells[border...]))]
        }
    }

    /// That of the first cell that is not before this one.
    private static func place(of group: UInt64, _ slot: Int64, in cells: UnsafeBufferPointer<Cell>) -> Int {
        // No slot is negative.
        func rank(_ group: UInt64, _ slot: Int64) -> UInt128 {
            UInt128(group) &<< 64 | UInt128(UInt64(bitPattern: slot))
        }
        let wanted = rank(group, slot)
        var (low, high) = (0, cells.count)
        while high &- low > 16 {
            let middle = (low &+ high) >> 1
            if rank(cells[middle].group, cells[middle].slot) < wanted { low = middle &+ 1 } else { high = middle }
        }
        // Counting has no branch to mispredict, and no read waits for another.
        var found = low
        for next in low..<high { found &+= rank(cells[next].group, cells[next].slot) < wanted ? 1 : 0 }
        return found
    }
}

extension CellTable {
    /// `progress` is called after each page with the size of the writer's content.
    func encode(into writer: inout ByteWriter, progress: (Int) -> Void) {
        writer.write(UInt32(count))
        for page in shards.lazy.flatMap(\.pages) where !page.cells.isEmpty {
            ProfileWriter.append(to: &writer, atMost: page.cells.count * MemoryLayout<Cell>.size) { writer in
                for cell in page.cells {
                    writer.write(cell.group)
                    writer.write(cell.slot)
                    writer.write(cell.count)
                    writer.write(cell.tick)
                    writer.write(cell.content)
                }
            }
            progress(writer.count)
        }
    }

    mutating func decode(slotsUpTo last: Int64, from reader: inout ByteReader) throws(MalformedBytes) {
        var previous: (UInt64, Int64) = (0, -1)
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: MemoryLayout<Cell>.size)) {
            let cell = try Cell(
                group: reader.read(), slot: reader.read(), count: reader.read(), tick: reader.read(),
                content: reader.read())
            guard previous < (cell.group, cell.slot), 0...last ~= cell.slot, !cell.isEmpty else {
                throw MalformedBytes(offset: reader.offset, reason: "a cell out of order, or an impossible one")
            }
            previous = (cell.group, cell.slot)
            put(cell)
        }
    }
}
