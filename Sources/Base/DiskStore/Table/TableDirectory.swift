import Basics

/// The end of a table, which says where its parts are. It stays in memory, and takes 0.03 % of the table's size.
struct TableDirectory: Sendable {
    /// Records with their filter and hash table.
    struct Section: Sendable {
        let firstKey: StoreKey
        let records: Range<Int>
        let recordCount: Int
        /// The filter lines of the sections before it.
        var earlierFilterLines = 0

        var filterLines: Int { recordCount / IndexLine.keysOfFilter + 1 }
        var buckets: Int { recordCount / IndexLine.keysOfBucket + 1 }

        /// The offset of a line in the file. Buckets follow the lines of the filter.
        func offset(ofFilterLine line: Int) -> Int {
            let first = (records.upperBound + IndexLine.byteCount - 1) / IndexLine.byteCount
            return (first + line) * IndexLine.byteCount
        }

        func offset(ofBucket bucket: Int) -> Int { offset(ofFilterLine: filterLines + bucket) }
    }

    /// The records that a scan reads at once. They are within one section.
    struct Block: Sendable {
        let firstKey: StoreKey
        let records: Range<Int>
    }

    /// For `KeyHash`.
    let keySeed: UInt64
    var sections: [Section] = []
    var blocks: [Block] = []
    /// `StoreKey.front` of each section's first key, once the directory is read.
    private var fronts: [UInt64] = []

    init(keySeed: UInt64) { self.keySeed = keySeed }

    var filterLines: Int { sections.last.map { $0.earlierFilterLines + $0.filterLines } ?? 0 }

    /// The only section that may have the key. Keys are random, so the search has no branch that depends on them.
    @inline(__always)
    func indexOfSection(for key: StoreKey) -> Int? {
        var index = 0
        var count = fronts.count
        while count > 1 {
            let half = count / 2
            index &+= half & (fronts[index &+ half] <= key.front ? -1 : 0)
            count &-= half
        }
        guard count > 0 else { return nil }
        if fronts[index] < key.front { return index }
        return sections[...index].lastIndex { $0.firstKey <= key }
    }

    /// The index of the block in which a scan from this key begins.
    func firstBlock(from key: StoreKey) -> Int { max(0, blocks.countOfFirst { $0.firstKey <= key } - 1) }
}

extension StoreKey {
    /// The first 64 bits.
    fileprivate var front: UInt64 { UInt64(prefix) << 48 | high >> 16 }
}

/// The seed (8 bytes) and two arrays. A block is its first key, the offset of its records (8 bytes) and their length (8
/// bytes). A section also has the number of its records (4 bytes).
extension TableDirectory {
    func encode(into writer: inout ByteWriter) {
        func write(_ key: StoreKey, _ records: Range<Int>) {
            writer.put(key.prefix, key.high, key.low, UInt64(records.lowerBound), UInt64(records.count))
        }
        writer.write(keySeed)
        writer.write(UInt32(sections.count))
        for section in sections {
            write(section.firstKey, section.records)
            writer.write(UInt32(section.recordCount))
        }
        writer.write(UInt32(blocks.count))
        for block in blocks { write(block.firstKey, block.records) }
    }

    /// - Parameter end: the directory's offset. All parts must lie before it.
    init(from reader: inout ByteReader, end: Int) throws(MalformedBytes) {
        keySeed = try reader.read()
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: 38)) {
            let part = try Self.readBlock(from: &reader, end: end)
            let section = Section(
                firstKey: part.firstKey, records: part.records, recordCount: Int(try reader.read(UInt32.self)),
                earlierFilterLines: filterLines)
            guard section.offset(ofBucket: section.buckets) <= end else {
                throw MalformedBytes(offset: reader.offset, reason: "an index beyond the end")
            }
            sections.append(section)
            fronts.append(section.firstKey.front)
        }
        for _ in 0..<(try reader.readCount(elementsOfAtLeast: 34)) {
            blocks.append(try Self.readBlock(from: &reader, end: end))
        }
        try reader.expectEnd()
    }

    private static func readBlock(from reader: inout ByteReader, end: Int) throws(MalformedBytes) -> Block {
        let key = try StoreKey(prefix: reader.read(), high: reader.read(), low: reader.read())
        let start = try reader.read(UInt64.self)
        let count = try reader.read(UInt64.self)
        guard start <= end, count <= UInt64(end) - start else {
            throw MalformedBytes(offset: reader.offset, reason: "records beyond the end")
        }
        return Block(firstKey: key, records: Int(start)..<Int(start + count))
    }
}
