import CArchive
import Glibc

/// A file without a name in `$TMPDIR` or /var/tmp. Only this user can read it, and it is gone with the object or the process.
public final class TemporaryFile {
    public let descriptor: Int32
    public private(set) var size = 0
    private let folder: String

    public static var defaultFolder: String {
        let chosen = getenv("TMPDIR").map { String(cString: $0) } ?? ""
        // /tmp is often in memory, but it may be all that a container can write to.
        return !chosen.isEmpty ? chosen : access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp"
    }

    public init() throws(TableError) {
        let folder = Self.defaultFolder
        var name = Array("\(folder)/redoubt-XXXXXX".utf8CString)
        let descriptor = mkstemp(&name)
        guard descriptor >= 0 else { throw Self.failure("made", in: folder) }
        unlink(name)
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        self.descriptor = descriptor
        self.folder = folder
    }

    /// One that is in memory only.
    init(inMemory bytes: [UInt8]) throws(TableError) {
        let closesOnExec: UInt32 = 1
        let descriptor = memfd_create("redoubt", closesOnExec)
        guard descriptor >= 0 else { throw Self.failure("made", in: "memory") }
        self.descriptor = descriptor
        folder = "memory"
        try bytes.withUnsafeBufferPointer { bytes throws(TableError) in try self.append(UnsafeRawBufferPointer(bytes)) }
    }

    deinit { close(descriptor) }

    public func append(_ bytes: UnsafeRawBufferPointer) throws(TableError) {
        var done = 0
        while let base = bytes.baseAddress, done < bytes.count {
            let count = pwrite(descriptor, base + done, bytes.count - done, off_t(size + done))
            guard count >= 0 || errno == EINTR else { throw Self.failure("written", in: folder) }
            done += max(0, count)
        }
        size += done
    }

    /// Fills all of the buffer.
    public func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(TableError) {
        var done = 0
        while let base = buffer.baseAddress, done < buffer.count {
            let count = pread(descriptor, base + done, buffer.count - done, off_t(offset + done))
            guard count != 0 else { throw TableError("a temporary file ends early", in: folder) }
            guard count > 0 || errno == EINTR else { throw Self.failure("read", in: folder) }
            done += max(0, count)
        }
    }

    private static func failure(_ verb: String, in folder: String) -> TableError {
        let cause = errno == ENOSPC || errno == EDQUOT ? "the disk is full" : String(cString: strerror(errno))
        return TableError("a temporary file cannot be \(verb): \(cause); set TMPDIR to another folder", in: folder)
    }
}
