import Basics

/// Makes the tables of one write: one for each partition that gets a key.
struct TableBatch: ~Copyable {
    private let folder: WorkingFolder
    private let keySeed: UInt64
    private let number: UInt64
    /// By partition.
    private let newestTables: [Table?]
    private var written: [Table] = []
    private var writer: TableWriter?
    private var lastKey: StoreKey?

    init(for tableSet: TableSet) {
        folder = tableSet.folder
        keySeed = tableSet.keySeed
        number = tableSet.lastWrite + 1
        newestTables = tableSet.tables.map(\.last)
    }

    mutating func put(_ key: StoreKey, _ value: UnsafeRawBufferPointer) throws(FileError) {
        guard lastKey.map({ $0 < key }) ?? true else {
            throw .system(path: folder.path, operation: "write", reason: "the keys do not ascend")
        }
        if key.partition != lastKey?.partition { try beginTable(partition: key.partition) }
        lastKey = key
        // A base has no removals, so a partition with one table keeps nothing that was removed.
        if !value.isEmpty || newestTables[key.partition] != nil { try writer?.append(key, value) }
    }

    mutating func finish() throws(FileError) -> [Table] {
        let previous = lastKey.flatMap { newestTables[$0.partition] }
        if let table = try writer?.finish(after: previous) { written.append(table) }
        writer = nil
        return written
    }

    /// The first tables show how large the others will be. A write that can't fit ends here, and does not fill the disk.
    private mutating func beginTable(partition: Int) throws(FileError) {
        let expectedBytes = try finish().byteCount / max(1, partition) * (StoreKey.partitionCount - partition)
        guard expectedBytes <= FileSystem.freeBytes(at: folder.path) else { throw .noRoom(folder.path, "write") }
        writer = try TableWriter(TableName(partition: partition, lastWrite: number), keySeed: keySeed, in: folder)
    }
}
