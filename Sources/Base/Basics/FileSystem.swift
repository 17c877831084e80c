import Glibc

/// An error while reading or writing one of the program's files.
public enum FileError: Error, Equatable, Sendable, CustomStringConvertible {
    /// A system call failed. `operation` describes the attempt.
    case system(path: String, operation: String, reason: String)
    /// The file's content is damaged.
    case damaged(path: String, reason: String)
    /// The file is valid but has an unknown format version.
    case unknownVersion(path: String, found: UInt32, known: UInt32)
    case otherCluster(path: String, found: String, expected: String)

    /// The error in `errno`.
    package static func lastSystemError(_ path: String, _ operation: String) -> FileError {
        .system(path: path, operation: operation, reason: String(cString: strerror(errno)))
    }

    /// The same for a read. A disk reports a sector that it has lost as an I/O error.
    package static func lastReadError(_ path: String, _ operation: String) -> FileError {
        guard errno == EIO else { return lastSystemError(path, operation) }
        return .damaged(path: path, reason: "it can't be read: \(String(cString: strerror(EIO)))")
    }

    public var description: String {
        switch self {
        case .system(let path, let operation, let reason): "\(path): cannot \(operation): \(reason)"
        case .damaged(let path, let reason): "\(path) is damaged: \(reason)"
        case .unknownVersion(let path, let found, let known):
            "\(path) has format version \(found), this program knows version \(known) alone"
        case .otherCluster(let path, let found, let expected):
            "\(path) belongs to cluster \"\(found)\", this is \"\(expected)\""
        }
    }
}

/// System calls for files that must survive a crash. All of them block.
package enum FileSystem {
    /// The most bytes that are read or written at once.
    package static let pieceBytes = 1 << 20

    /// At most `count` bytes of a file, starting at `offset`; nil if the file does not exist.
    package static func contents(
        of path: String, from offset: Int = 0, count limit: Int = .max, pace: Pace = .unlimited
    ) throws(FileError) -> [UInt8]? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            if errno == ENOENT { return nil }
            throw .lastSystemError(path, "open")
        }
        defer { close(descriptor) }
        let size = lseek(descriptor, 0, SEEK_END)
        guard size >= 0, lseek(descriptor, offset, SEEK_SET) == offset else { throw .lastSystemError(path, "seek") }
        var failure: FileError?
        let bytes = [UInt8](unsafeUninitializedCapacity: min(limit, max(0, size - offset))) { buffer, filled in
            while filled < buffer.count {
                let count = read(descriptor, buffer.baseAddress! + filled, min(pieceBytes, buffer.count - filled))
                if count < 0, errno == EINTR { continue }
                if count < 0 { failure = .lastReadError(path, "read") }
                if count <= 0 { break }
                filled += count
                pace.spend(count)
            }
        }
        if let failure { throw failure }
        return bytes
    }

    /// Replaces a file's content. The change is durable when this returns. After a crash the file has the old or the
    /// new content.
    package static func replace(_ path: String, by bytes: [UInt8]) throws(FileError) {
        let writer = try FileWriter(path: path)
        try bytes.withUnsafeBufferPointer { bytes throws(FileError) in try writer.write(UnsafeRawBufferPointer(bytes)) }
        try writer.finish()
    }

    package static func write(_ bytes: UnsafeRawBufferPointer, to descriptor: Int32, _ path: String) throws(FileError) {
        var done = 0
        while done < bytes.count {
            let count = Glibc.write(descriptor, bytes.baseAddress! + done, bytes.count - done)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .lastSystemError(path, "write") }
            done += count
        }
    }

    /// Does nothing if the file does not exist.
    package static func remove(_ path: String) throws(FileError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw .lastSystemError(path, "delete") }
    }

    /// The removal is durable when this returns.
    package static func removeDurably(_ path: String) throws(FileError) {
        try remove(path)
        try synchronizeDirectory(of: path)
    }

    package static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    package static func size(ofFile path: String) -> Int? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_size : nil
    }

    /// The sum for the files that are directly in the folder; zero if it does not exist.
    package static func size(ofFilesIn folder: String) -> Int {
        ((try? names(in: folder)) ?? []).reduce(0) { $0 + (size(ofFile: "\(folder)/\($1)") ?? 0) }
    }

    /// What this process may still write to the file system. A failure counts as room, because the write will then name it.
    package static func freeBytes(at path: String) -> Int {
        var status = statvfs()
        let unknown = 1 << 60
        guard statvfs(path, &status) == 0, status.f_blocks > 0 else { return unknown }
        return min(unknown, Int(clamping: status.f_bavail * status.f_frsize))
    }

    package static func names(in directory: String) throws(FileError) -> [String] {
        guard let stream = opendir(directory) else { throw .lastSystemError(directory, "list") }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let offset = MemoryLayout<dirent>.offset(of: \dirent.d_name)!
            let name = UnsafeRawPointer(entry).advanced(by: offset).assumingMemoryBound(to: CChar.self)
            names.append(String(cString: name))
        }
        return names
    }

    /// Makes changes of names durable in the directory that contains this path.
    package static func synchronizeDirectory(of path: String) throws(FileError) {
        let slash = path.lastIndex(of: "/")
        let directory = slash.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .lastSystemError(directory, "open") }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw .lastSystemError(directory, "fsync") }
    }
}

/// Writes a file under a temporary name and renames it once it is complete and durable. An unfinished file is deleted.
/// Confined to one thread.
package final class FileWriter {
    package static let temporarySuffix = ".tmp"

    private let path: String
    private let temporary: String
    private let descriptor: Int32
    private let pace: Pace
    private let bytesPerFlush: Int
    private let staysCached: Bool
    private var unflushedBytes = 0
    private var isFinished = false
    package private(set) var byteCount = 0

    /// - Parameters:
    ///   - bytesPerFlush: the file is flushed each time after this many bytes. A single flush at the end would delay the
    ///     log's flushes.
    ///   - staysCached: false for a large file that nobody reads soon. It would push PostgreSQL's pages out of memory.
    package init(
        path: String, pace: Pace = .unlimited, bytesPerFlush: Int = FileSystem.pieceBytes, staysCached: Bool = true
    ) throws(FileError) {
        self.path = path
        self.pace = pace
        self.bytesPerFlush = bytesPerFlush
        self.staysCached = staysCached
        temporary = path + Self.temporarySuffix
        // A file or a link that is there already may belong to somebody else.
        unlink(temporary)
        descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .lastSystemError(temporary, "create") }
    }

    deinit {
        if descriptor >= 0 { close(descriptor) }
        if !isFinished { unlink(temporary) }
    }

    package func write(_ bytes: UnsafeRawBufferPointer) throws(FileError) {
        try FileSystem.write(bytes, to: descriptor, temporary)
        byteCount += bytes.count
        unflushedBytes += bytes.count
        if unflushedBytes >= bytesPerFlush {
            guard fdatasync(descriptor) == 0 else { throw .lastSystemError(temporary, "fdatasync") }
            unflushedBytes = 0
            if !staysCached { posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) }
        }
        pace.spend(bytes.count)
    }

    /// Makes the file durable and renames it.
    package func finish() throws(FileError) {
        guard fsync(descriptor) == 0 else { throw .lastSystemError(temporary, "fsync") }
        guard rename(temporary, path) == 0 else { throw .lastSystemError(path, "rename") }
        isFinished = true
        try FileSystem.synchronizeDirectory(of: path)
    }
}
