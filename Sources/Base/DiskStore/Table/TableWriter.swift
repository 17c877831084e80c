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
    private var directory = TableDirectory()
    private var lastKey: StoreKey?
    /// Where the unfinished section and block begin.
    private var section: (key: StoreKey, offset: Int)?
    private var block: (key: StoreKey, offset: Int)?
    /// The records of the unfinished section, with their offsets in it.
    private var entries: [(hash: KeyHash, offset: Int)] = []

    init(_ name: TableName, in folder: WorkingFolder) throws(FileError) {
        output = try TableOutput(path: "\(folder.path)/\(name)")
        self.name = name
        self.folder = folder
        seed = name.seed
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
        entries.append((KeyHash(key, seed: seed), offset - start.offset))
        let room = try output.room(for: TableLayout.recordHeadBytes + value.count)
        TableRecord.write(key, value, into: room, at: offset, seed: seed)
    }

    /// The table is not durable yet: see `Table.makeDurable`.
    mutating func finish() throws(FileError) -> Table {
        try endSection()
        var writer = ByteWriter()
        directory.encode(into: &writer)
        let checksum = writer.bytes.withUnsafeBytes { TableLayout.checksum(of: $0, at: output.offset, seed: seed) }
        writer.put(UInt32(writer.count), checksum)
        try output.room(for: writer.count).copyBytes(from: writer.bytes)
        try output.flush()
        let table = try Table(name, in: folder)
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
        entries.removeAll(keepingCapacity: true)
        for line in lines.indices { lines[line].setChecksum(at: section.offset(ofFilterLine: line), seed: seed) }

        let padding = section.offset(ofFilterLine: 0) - output.offset
        try output.room(for: padding).initializeMemory(as: UInt8.self, repeating: 0)
        let room = try output.room(for: lines.count * IndexLine.byteCount)
        lines.withUnsafeBytes { room.copyMemory(from: $0) }
    }
}

/// A new file with a buffer.
private struct TableOutput: ~Copyable {
    private static let bufferBytes = 256 << 10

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
        buffer = .allocate(byteCount: Self.bufferBytes, alignment: 1)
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
        try flush()
        guard count > buffer.count else { return }
        buffer.deallocate()
        buffer = .allocate(byteCount: count, alignment: 1)
    }

    mutating func flush() throws(FileError) {
        try FileSystem.write(UnsafeRawBufferPointer(rebasing: buffer[..<buffered]), to: descriptor, path)
        buffered = 0
        // If all pages went to the disk at the next save, the flushes of the Raft log would wait behind them.
        guard offset - writtenBack >= FileSystem.pieceBytes else { return }
        guard file_write_back(descriptor) else { throw .lastSystemError(path, "write") }
        writtenBack = offset
    }
}
