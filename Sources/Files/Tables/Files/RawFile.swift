// Its header declares `stat` too, and the compiler may take that declaration.
import CArchive
import Glibc

/// An open file or pipe, with its bytes as they are.
final class RawFile {
    private static let maximumCopyBytes = 64 << 30

    let path: String
    let descriptor: Int32
    /// Nil for a pipe, which can be read only once and in order.
    let size: Int?
    private let copy: TemporaryFile?

    /// - Parameter path: "-" is standard input.
    init(path: String) throws(TableError) {
        var descriptor = open(path == "-" ? "/dev/stdin" : path, O_RDONLY | O_CLOEXEC)
        // A socket, or a pipe of another user, can't be opened again.
        if descriptor < 0, path == "-" { descriptor = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) }
        guard descriptor >= 0 else { throw TableError("cannot be opened: \(Self.lastError)", in: path) }
        var status = stat()
        size = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? Int(status.st_size) : nil
        self.path = path
        self.descriptor = descriptor
        copy = nil
    }

    init(_ bytes: [UInt8], named name: String) throws(TableError) {
        let copy = try TemporaryFile(inMemory: bytes)
        path = name
        descriptor = copy.descriptor
        size = copy.size
        self.copy = copy
    }

    /// Copies a stream to a temporary file.
    init(copying stream: UnpackedBytes, inMemory: Bool = false) throws(TableError) {
        let copy = try inMemory ? TemporaryFile(inMemory: []) : TemporaryFile()
        var piece = [UInt8](repeating: 0, count: 256 << 10)
        while case let count = try stream.read(into: &piece), count > 0 {
            guard copy.size < Self.maximumCopyBytes else {
                throw TableError("the content is over 64 GB; save it as a plain file", in: stream.path)
            }
            try piece.withUnsafeBufferPointer { piece throws(TableError) in
                try copy.append(UnsafeRawBufferPointer(start: piece.baseAddress, count: count))
            }
        }
        path = stream.path
        descriptor = copy.descriptor
        size = copy.size
        self.copy = copy
    }

    deinit { if copy == nil { close(descriptor) } }

    private static var lastError: String { String(cString: strerror(errno)) }
}

extension RawFile {
    /// One reader's position in a file.
    final class Cursor: ByteSupply {
        let file: RawFile
        var offset = 0

        init(_ file: RawFile) { self.file = file }

        func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(TableError) -> Int {
            while true {
                let count =
                    file.size == nil
                    ? Glibc.read(file.descriptor, buffer.baseAddress, buffer.count)
                    : pread(file.descriptor, buffer.baseAddress, buffer.count, off_t(offset))
                if count < 0, errno == EINTR { continue }
                guard count >= 0 else { throw .unreadable(file.path, RawFile.lastError) }
                offset += count
                return count
            }
        }
    }
}
