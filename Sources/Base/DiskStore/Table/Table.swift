import Basics
import Dispatch
import Glibc
import Synchronization

/// An open table in a store's working folder; `TableLayout` describes its bytes. The file ends with this object.
final class Table: Sendable {
    let name: TableName
    let seed: UInt64
    let file: MappedFile
    let directory: TableDirectory
    /// Nil unless a shared filter answers instead of the table's own.
    let sharedFilter: SharedFilter?
    let member: SharedFilter.Member?
    private let filters: FilterCopy
    /// The folder must outlast the table.
    private let folder: WorkingFolder
    /// Nil until the file is flushed for the first time.
    private let flush = Mutex<Result<Void, FileError>?>(nil)

    init(
        _ name: TableName, in folder: WorkingFolder, shared: (filter: SharedFilter, member: SharedFilter.Member)? = nil
    ) throws(FileError) {
        let file = try MappedFile(path: "\(folder.path)/\(name)")
        do {
            let directory = try Self.readDirectory(of: file, seed: name.seed)
            filters = try shared == nil ? FilterCopy(of: file, directory, seed: name.seed) : FilterCopy()
            self.directory = directory
        } catch {
            file.unmap()
            throw error
        }
        self.name = name
        self.file = file
        self.folder = folder
        seed = name.seed
        sharedFilter = shared?.filter
        member = shared?.member
    }

    deinit {
        // This takes long for a large file, and the last reader may be the thread that decides payments.
        DispatchQueue.global(qos: .utility).async { [file] in
            file.unmap()
            unlink(file.path)
        }
    }

    var byteCount: Int { file.byteCount }

    private static func readDirectory(of file: MappedFile, seed: UInt64) throws(FileError) -> TableDirectory {
        var trailer = SIMD2<UInt32>()
        let end = file.byteCount - MemoryLayout.size(ofValue: trailer)
        try withUnsafeMutableBytes(of: &trailer) { room throws(FileError) in try file.copy(from: end, to: room) }
        let start = end - Int(trailer[0])
        guard start >= 0 else { throw file.damage(at: end, "is no end of a table") }

        let bytes = UnsafeMutableRawBufferPointer.allocate(byteCount: end - start, alignment: 1)
        defer { bytes.deallocate() }
        file.request(at: start, count: bytes.count)
        try file.copy(from: start, to: bytes)
        guard TableLayout.checksum(of: UnsafeRawBufferPointer(bytes), at: start, seed: seed) == trailer[1] else {
            throw file.damage(at: start, "does not fit its checksum")
        }
        do {
            var reader = ByteReader(UnsafeRawBufferPointer(bytes))
            return try TableDirectory(from: &reader, end: start)
        } catch {
            throw file.damage(at: start, "has \(error.reason)")
        }
    }

    // MARK: Reading

    @inline(__always)
    func line(at offset: Int) throws(FileError) -> IndexLine { try file.line(at: offset, seed: seed) }

    /// Where the line of its own filter is that may have the key. Nil if the key is before all of the table.
    ///
    /// All keys read the filters, so those in the mapping stay in memory too. Only a copy may be read at its address.
    @inline(__always)
    func filterAddress(of key: StoreKey, _ hash: KeyHash) -> (section: Int, address: UnsafeRawPointer)? {
        guard let index = directory.indexOfSection(for: key) else { return nil }
        let section = directory.sections[index]
        let line = hash.filterLine(of: section.filterLines)
        if filters.isEmpty { return (index, file.address(at: section.offset(ofFilterLine: line))) }
        return (index, filters.address(ofLine: section.earlierFilterLines + line))
    }

    /// Nil if the table certainly lacks the key. The caller has asked the shared filter, if there is one.
    ///
    /// A call would count a reference to the table, and the threads that search would contend for that count.
    @inline(__always)
    func section(thatMayHave key: StoreKey, _ hash: KeyHash) throws(FileError) -> Int? {
        guard member == nil else { return directory.indexOfSection(for: key) }
        guard let (index, address) = filterAddress(of: key, hash) else { return nil }
        guard filters.isEmpty else {
            return address.assumingMemoryBound(to: IndexLine.self).pointee.filterPasses(hash) ? index : nil
        }
        let section = directory.sections[index]
        let number = hash.filterLine(of: section.filterLines)
        return try line(at: section.offset(ofFilterLine: number)).filterPasses(hash) ? index : nil
    }

    /// Shows the key's value, which is empty for a removal. False if the section lacks the key.
    func find(
        _ key: StoreKey, _ hash: KeyHash, in section: TableDirectory.Section,
        found: (UnsafeRawBufferPointer) throws -> Void
    ) throws -> Bool {
        var bucket = hash.bucket(of: section.buckets)
        for _ in 0..<section.buckets {
            let line = try line(at: section.offset(ofBucket: bucket))
            var slot = 0
            while let candidate = line.candidate(for: hash, from: slot) {
                let offset = section.records.lowerBound + candidate.offset
                if try read(key, at: offset, end: section.records.upperBound, found: found) { return true }
                slot = candidate.slot + 1
            }
            guard line.isFull else { break }
            bucket = (bucket + 1) % section.buckets
        }
        return false
    }

    /// False if the record there has another key.
    private func read(
        _ key: StoreKey, at offset: Int, end: Int, found: (UnsafeRawBufferPointer) throws -> Void
    ) throws -> Bool {
        let byteCount = try withUnsafeTemporaryAllocation(byteCount: TableLayout.recordHeadBytes, alignment: 1) {
            try file.copy(from: offset, to: $0)
            return TableRecord(bytes: UnsafeRawBufferPointer($0)).byteCount
        }
        guard byteCount <= end - offset else { throw file.damage(at: offset, "is too long") }
        return try withUnsafeTemporaryAllocation(byteCount: byteCount, alignment: 1) { room in
            try file.copy(from: offset, to: room)
            let record = TableRecord(bytes: UnsafeRawBufferPointer(room))
            guard record.isSound(at: offset, seed: seed) else {
                throw file.damage(at: offset, "does not fit its checksum")
            }
            guard record.key == key else { return false }
            try found(record.value)
            return true
        }
    }

    // MARK: Saving

    /// Throws damage if the file is gone or cut short, which reads notice only when they come to that part.
    func makeDurable() throws(FileError) {
        let descriptor = try MappedFile.openForReading(file.path)
        defer { close(descriptor) }
        guard lseek(descriptor, 0, SEEK_END) == byteCount else {
            throw .damaged(path: file.path, reason: "it has the wrong size")
        }
        // A failure is final. The kernel may have dropped the pages that it could not write, and a second attempt would
        // not say so.
        let result = flush.withLock { earlier -> Result<Void, FileError> in
            if let earlier { return earlier }
            let result: Result<Void, FileError> =
                fdatasync(descriptor) == 0
                ? .success(())
                : .failure(
                    .damaged(path: file.path, reason: "it can't be flushed: \(String(cString: strerror(errno)))"))
            earlier = result
            return result
        }
        try result.get()
    }
}
