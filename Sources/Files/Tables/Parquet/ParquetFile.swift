import CArchive
import Glibc

/// The bytes of a Parquet file, and the bounds on the memory and the work that reading it takes.
final class ParquetFile {
    let path: String
    let size: Int
    /// Bounds both the unpacked pages and the text of the cells. A few bytes can describe billions of equal values.
    let maximumBytes: Int
    private var storedBytes = 0
    private var unpackedBytes = 0
    private var heldBytes = 0
    private let descriptor: Int32

    init(descriptor: Int32, path: String, maximumBytes: Int?) throws(TableError) {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else {
            throw TableError("cannot be read: \(String(cString: strerror(errno)))", in: path)
        }
        self.descriptor = descriptor
        self.path = path
        size = Int(status.st_size)
        self.maximumBytes = min(maximumBytes ?? .max, max(1 << 30, min(size, 1 << 44) * 10_000))
    }

    var excess: TableError { TableError("has more than \(maximumBytes) bytes after unpacking", in: path) }

    func damage(_ what: String) -> TableError { TableError("is damaged: \(what)", in: path) }

    func read(_ count: Int, at offset: Int) throws(TableError) -> Block {
        guard offset >= 0, count >= 0, count <= size - offset else { throw damage("it refers to bytes outside itself") }
        let block = try Block(count, of: self)
        var done = 0
        while done < count {
            let read = pread(descriptor, block.start + done, count - done, off_t(offset + done))
            if read < 0, errno == EINTR { continue }
            guard read > 0 else {
                let cause = read == 0 ? "it has become shorter" : String(cString: strerror(errno))
                throw TableError("cannot be read: \(cause)", in: path)
            }
            done += read
        }
        return block
    }

    func countPage(stored: Int, unpacked: Int) throws(TableError) {
        storedBytes += stored
        unpackedBytes += unpacked
        guard storedBytes <= size else { throw damage("its columns overlap") }
        guard unpackedBytes <= maximumBytes else { throw excess }
    }

    func resetCounts() { (storedBytes, unpackedBytes) = (0, 0) }

    /// Uninitialised memory that counts towards the file's bound while it lives.
    final class Block {
        let start: UnsafeMutableRawPointer
        let count: Int
        private let file: ParquetFile

        init(_ count: Int, of file: ParquetFile) throws(TableError) {
            // The bound grows with the file, because fastparquet writes millions of rows as one page.
            let limit = max(512 << 20, min(file.size, 128 << 20) * 32)
            guard count <= limit - file.heldBytes, let start = malloc(max(count, 1)) else {
                throw TableError(
                    "has pages that need too much memory (the limit is \(limit >> 20) MiB); "
                        + "write it with smaller row groups", in: file.path)
            }
            self.start = start
            self.count = count
            self.file = file
            file.heldBytes += count
        }

        deinit {
            free(start)
            file.heldBytes -= count
        }

        var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: start, count: count) }
    }
}
