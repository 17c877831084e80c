import Basics
import CMappedFile
import Glibc

/// A file that is mapped for reading. It is valid until `unmap`, which its owner must call.
///
/// A page that can't be read raises SIGBUS, and the kernel may drop a page and read it again at any moment. So nothing
/// reads the mapping in place: `copy` is the only way to its bytes, and turns the signal into an error.
struct MappedFile: @unchecked Sendable {
    private static let pageBytes = sysconf(Int32(_SC_PAGESIZE))

    let path: String
    let byteCount: Int
    private let start: UnsafeMutableRawPointer

    init(path: String) throws(FileError) {
        let descriptor = try Self.openForReading(path)
        defer { close(descriptor) }
        self.path = path
        byteCount = lseek(descriptor, 0, SEEK_END)
        guard byteCount > 0 else { throw .damaged(path: path, reason: "it is empty") }
        mapped_prepare()
        guard let start = mmap(nil, byteCount, PROT_READ, MAP_SHARED, descriptor, 0), start != MAP_FAILED else {
            throw .lastSystemError(path, "map")
        }
        self.start = start
        // A look-up needs one page, and reading ahead would push others out of memory.
        madvise(start, byteCount, MADV_RANDOM)
    }

    /// A file that is gone is damage.
    static func openForReading(_ path: String) throws(FileError) -> Int32 {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        if descriptor >= 0 { return descriptor }
        throw errno == ENOENT ? .damaged(path: path, reason: "it is gone") : .lastReadError(path, "open")
    }

    func unmap() { munmap(start, byteCount) }

    @inline(__always)
    func copy(from offset: Int, to target: UnsafeMutableRawBufferPointer) throws(FileError) {
        guard offset >= 0, target.count <= byteCount - offset else { throw damage(at: offset, "is beyond the end") }
        guard let address = target.baseAddress, !mapped_copy(address, start + offset, target.count) else { return }
        throw damage(at: offset, "can't be read: \(String(cString: strerror(EIO)))")
    }

    @inline(__always)
    func line(at offset: Int, seed: UInt64) throws(FileError) -> IndexLine {
        var line = IndexLine()
        try withUnsafeMutableBytes(of: &line) { room throws(FileError) in try copy(from: offset, to: room) }
        guard line.isSound(at: offset, seed: seed) else { throw damage(at: offset, "does not fit its checksum") }
        return line
    }

    /// Only for a `PrefetchList`.
    @inline(__always)
    func address(at offset: Int) -> UnsafeRawPointer { UnsafeRawPointer(start + offset) }

    /// Has the kernel begin to read bytes that may not be in memory. It does not wait for them.
    func request(at offset: Int, count: Int) {
        guard offset < byteCount else { return }
        let first = offset - offset % Self.pageBytes
        madvise(start + first, min(offset + count, byteCount) - first, MADV_WILLNEED)
    }

    @inline(never)
    func damage(at offset: Int, _ fault: String) -> FileError {
        .damaged(path: path, reason: "the part at offset \(offset) \(fault)")
    }
}
