import Basics
import CMappedFile
import Glibc

/// Writes one table. An unfinished file is deleted. Confined to one thread.
struct TableWriter: ~Copyable {
    /// A record begins within this many bytes of its section.
    private static let sectionBytes = 1 << Int(IndexLine.offsetBits)
    /// A block ends with the record that reaches this size.
    private static let blockBytes = 128 << 10

    let name: TableName
    private let seed: UInt64
    private let folder: WorkingFolder
    private var output: TableOutput
    private var directory: TableDirectory
    private var lastKey: StoreKey?
    /// Where the unfinished section and block begin.
    private var section: (key: StoreKey, offset: Int)?
    private var block: (key: StoreKey, offset: Int)?
    /// The records of the unfinished section, with their offsets in it.
    private var entries: [(hash: KeyHash, offset: Int)] = []
    /// The keys of the finished sections. Nil once they are too many for a `SharedFilter`.
    private var hashes: [KeyHash]? = []

    init(_ name: TableName, keySeed: UInt64, in folder: WorkingFolder) throws(FileError) {
        output = try TableOutput(path: "\(folder.path)/\(name)")
        self.name = name
        self.folder = folder
        seed = name.seed
        directory = TableDirectory(keySeed: keySeed)
    }

    /// Keys must ascend. An empty value is a removal.
    mutating func append(_ key: StoreKey, _ value: UnsafeRawBufferPointer) throws(FileError) {
        precondition(lastKey.map { $0 < key } ?? true, "the keys of a table ascend")
        lastKey = key
        if let section, output.offset - section.offset >= Self.sectionBytes { try endSection() }
        if let block, output.offset - block.offset >= Self.blockBytes { endBlock() }
        let offset = output.offset
        let start = section ?? (key, offset)
        section = start
        if block == nil { block = (key, offset) }
        entries.append((KeyHash(key, seed: directory.keySeed), offset - start.offset))
        let room = try output.room(for: TableLayout.recordHeadBytes + value.count)
        TableRecord.write(key, value, into: room, at: offset, seed: seed)
    }

    /// The table is not durable yet: see `Table.makeDurable`.
    mutating func finish() throws(FileError) -> Table {
        try endFile()
        return try open(shared: nil)
    }

    /// The same for the table of a write, which shares a filter with the tables before it if it is small.
    ///
    /// - Parameter previous: the partition's newest table.
    mutating func finish(after previous: Table?) throws(FileError) -> Table {
        try endFile()
        guard let hashes else { return try open(shared: nil) }
        let begun = previous?.sharedFilter.flatMap { $0.hasRoom(forKeys: hashes.count) ? $0 : nil }
        let filter = begun ?? SharedFilter(keysOfTable: hashes.count)
        return try open(shared: (filter, filter.add(hashes)))
    }

    private mutating func endFile() throws(FileError) {
        try endSection()
        var writer = ByteWriter()
        directory.encode(into: &writer)
        let checksum = writer.bytes.withUnsafeBytes { TableLayout.checksum(of: $0, at: output.offset, seed: seed) }
        writer.put(UInt32(writer.count), checksum)
        try output.room(for: writer.count).copyBytes(from: writer.bytes)
        try output.flush()
    }

    private mutating func open(shared: (filter: SharedFilter, member: SharedFilter.Member)?) throws(FileError) -> Table
    {
        let table = try Table(name, in: folder, shared: shared)
        output.isKept = true
        return table
    }

    private mutating func endBlock() {
        guard let start = block.take() else { return }
        directory.blocks.append(TableDirectory.Block(firstKey: start.key, records: start.offset..<output.offset))
    }

    private mutating func endSection() throws(FileError) {
        guard let start = section.take() else { return }
        endBlock()
        let section = TableDirectory.Section(
            firstKey: start.key, records: start.offset..<output.offset, recordCount: entries.count)
        directory.sections.append(section)

        var lines = [IndexLine](repeating: IndexLine(), count: section.filterLines + section.buckets)
        for (hash, offset) in entries {
            lines[hash.filterLine(of: section.filterLines)].addToFilter(hash)
            var bucket = hash.bucket(of: section.buckets)
            while lines[section.filterLines + bucket].isFull { bucket = (bucket + 1) % section.buckets }
            lines[section.filterLines + bucket].addToBucket(hash, offset: offset)
        }
        if let count = hashes?.count, count + entries.count > SharedFilter.maximumKeysOfTable { hashes = nil }
        hashes?.append(contentsOf: entries.lazy.map(\.hash))
        entries.removeAll(keepingCapacity: true)
        for line in lines.indices { lines[line].setChecksum(at: section.offset(ofFilterLine: line), seed: seed) }

        let padding = section.offset(ofFilterLine: 0) - output.offset
        try output.room(for: padding).initializeMemory(as: UInt8.self, repeating: 0)
        let room = try output.room(for: lines.count * IndexLine.byteCount)
        lines.withUnsafeBytes { room.copyMemory(from: $0) }
    }
}

/// A new file with a buffer.
///
/// It writes whole chunks at multiples of their size. The kernel can then keep a chunk as one unit of its page cache, which
/// makes the first reads of the mapping cheaper.
private struct TableOutput: ~Copyable {
    private static let chunkBytes = 256 << 10

    /// False deletes the file at the end.
    var isKept = false
    /// Where the next byte goes.
    private(set) var offset = 0

    private let path: String
    private let descriptor: Int32
    private var buffer: UnsafeMutableRawBufferPointer
    private var buffered = 0
    private var writtenBack = 0

    init(path: String) throws(FileError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .lastSystemError(path, "create") }
        self.path = path
        self.descriptor = descriptor
        buffer = .allocate(byteCount: Self.chunkBytes + Self.chunkBytes / 4, alignment: 1)
    }

    deinit {
        buffer.deallocate()
        close(descriptor)
        if !isKept { unlink(path) }
    }

    /// The next bytes of the file. The caller must fill them before its next call.
    @inline(__always)
    mutating func room(for count: Int) throws(FileError) -> UnsafeMutableRawBufferPointer {
        if buffered + count > buffer.count { try makeRoom(for: count) }
        defer {
            buffered += count
            offset += count
        }
        return UnsafeMutableRawBufferPointer(rebasing: buffer[buffered..<buffered + count])
    }

    private mutating func makeRoom(for count: Int) throws(FileError) {
        try write(buffered - buffered % Self.chunkBytes)
        guard buffered + count > buffer.count else { return }
        let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.chunkBytes + count, alignment: 1)
        larger.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[..<buffered]))
        buffer.deallocate()
        buffer = larger
    }

    mutating func flush() throws(FileError) { try write(buffered) }

    /// Writes the first bytes of the buffer, and moves the others to its front.
    private mutating func write(_ count: Int) throws(FileError) {
        try FileSystem.write(UnsafeRawBufferPointer(rebasing: buffer[..<count]), to: descriptor, path)
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[count..<buffered]))
        buffered -= count
        // If all pages went to the disk at the next save, the flushes of the Raft log would wait behind them.
        guard offset - writtenBack >= FileSystem.pieceBytes else { return }
        guard file_write_back(descriptor) else { throw .lastSystemError(path, "write") }
        writtenBack = offset
    }
}
