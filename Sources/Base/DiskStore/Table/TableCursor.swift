import Basics
import Glibc

/// Reads the records of one table in their order, and verifies each. Confined to one thread.
///
/// It does not use the mapping. That way the kernel reads ahead, and does not take these pages for ones that look-ups need.
final class TableCursor {
    /// Nil after the last record. Its bytes are valid until `advance`.
    private(set) var record: TableRecord?

    private let table: Table
    private let descriptor: Int32
    private var buffer = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var nextBlock: Int
    /// The offsets in the file of the block that the buffer has, and of the next record.
    private var block = 0..<0
    private var offset = 0

    /// Stands at the first record that is not before the key.
    init(_ table: Table, from key: StoreKey) throws(FileError) {
        descriptor = try MappedFile.openForReading(table.file.path)
        self.table = table
        nextBlock = table.directory.firstBlock(from: key)
        repeat { try advance() } while record.map { $0.key < key } == true
    }

    deinit {
        buffer.deallocate()
        close(descriptor)
    }

    func advance() throws(FileError) {
        let before = record?.key
        record = nil
        while offset == block.upperBound {
            guard nextBlock < table.directory.blocks.count else { return }
            try readBlock()
        }
        let rest = UnsafeRawBufferPointer(rebasing: buffer[(offset - block.lowerBound)..<block.count])
        guard rest.count >= TableLayout.recordHeadBytes, TableRecord(bytes: rest).byteCount <= rest.count else {
            throw table.file.damage(at: offset, "is too long")
        }
        let next = TableRecord(bytes: UnsafeRawBufferPointer(rebasing: rest[..<TableRecord(bytes: rest).byteCount]))
        guard next.isSound(at: offset, seed: table.seed) else {
            throw table.file.damage(at: offset, "does not fit its checksum")
        }
        guard before.map({ $0 < next.key }) ?? true else { throw table.file.damage(at: offset, "is out of order") }
        record = next
        offset += next.bytes.count
    }

    private func readBlock() throws(FileError) {
        block = table.directory.blocks[nextBlock].records
        nextBlock += 1
        offset = block.lowerBound
        if buffer.count < block.count {
            buffer.deallocate()
            buffer = .allocate(byteCount: block.count, alignment: 1)
        }
        var done = 0
        while done < block.count {
            let count = pread(descriptor, buffer.baseAddress! + done, block.count - done, offset + done)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .lastReadError(table.file.path, "read") }
            guard count > 0 else { throw table.file.damage(at: offset + done, "is beyond the end") }
            done += count
        }
    }
}

extension [Table] {
    /// Shows the newest record of each key from this one on, removals included, until `next` returns false.
    ///
    /// The tables are of one partition, oldest first. Returns false if `next` has.
    @inline(__always)
    func scan(from first: StoreKey, next: (StoreKey, UnsafeRawBufferPointer) throws -> Bool) throws -> Bool {
        let cursors = try map { try TableCursor($0, from: first) }
        // The cursors that have a record, by falling key. Among equal keys the newest table comes last.
        var order: [(key: StoreKey, cursor: Int)] = []
        func insert(_ cursor: Int) {
            guard let key = cursors[cursor].record?.key else { return }
            let before = order.lastIndex { $0.key > key || $0.key == key && $0.cursor < cursor }
            order.insert((key, cursor), at: before.map { $0 + 1 } ?? 0)
        }
        cursors.indices.forEach(insert)
        while let (key, newest) = order.last, let record = cursors[newest].record {
            guard try next(key, record.value) else { return false }
            while order.last?.key == key {
                let cursor = order.removeLast().cursor
                try cursors[cursor].advance()
                insert(cursor)
            }
        }
        return true
    }
}
