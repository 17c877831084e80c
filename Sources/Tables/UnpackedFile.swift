import Basics
import CZlib
import Glibc

/// The text of a file in pieces. Gzip is unpacked, and so is a zip archive with one table.
final class UnpackedFile {
    private enum Source {
        /// zlib also reads files that are not packed.
        case gzip(gzFile)
        case zip(ZippedTable)
    }

    /// The file can be read a second time.
    let isRegular: Bool
    private let path: String
    private var decoder = TextDecoder()
    private let source: Source
    private var piece = [UInt8](repeating: 0, count: 256 << 10)

    /// - Parameter path: "-" is standard input.
    init(path: String) throws(TableError) {
        self.path = path
        let descriptor = open(path == "-" ? "/dev/stdin" : path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw TableError("cannot be opened: \(Self.lastError)", in: path) }
        var status = stat()
        isRegular = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        if isRegular, let table = try ZippedTable(descriptor, path: path, bytes: Int(status.st_size)) {
            source = .zip(table)
        } else if let file = gzdopen(descriptor, "rb") {
            gzbuffer(file, 128 << 10)
            source = .gzip(file)
        } else {
            close(descriptor)
            throw TableError("cannot be read: zlib has no memory", in: path)
        }
    }

    deinit {
        if case .gzip(let file) = source { gzclose(file) }
    }

    private static var lastError: String { String(cString: strerror(errno)) }

    /// Bytes read so far, packed if the file is.
    var consumedBytes: Int {
        switch source {
        case .gzip(let file): max(0, Int(gzoffset(file)))
        case .zip(let table): table.consumedBytes
        }
    }

    /// Appends the next piece in UTF-8. False at the end.
    ///
    /// - Parameter line: the number of the line with which `text` begins, for errors.
    func read(into text: inout [UInt8], line: Int) throws(TableError) -> Bool {
        let count: Int
        switch source {
        case .gzip(let file): count = try read(file)
        case .zip(let table): count = try table.read(into: &piece)
        }
        let start = text.count
        text.append(contentsOf: piece[..<count])
        do throws(UnreadableText) {
            try decoder.decode(&text, from: start, isLast: count == 0)
        } catch {
            throw TableError("line \(line + error.line - 1) \(error.reason)", in: path)
        }
        return count > 0
    }

    private func read(_ file: gzFile) throws(TableError) -> Int {
        let count = Int(gzread(file, &piece, UInt32(piece.count)))
        guard count <= 0 else { return count }
        // A file that was cut looks complete until zlib is asked for an error.
        var code: Int32 = 0
        let reason = gzerror(file, &code).map { String(cString: $0) } ?? ""
        guard count < 0 || (code != Z_OK && code != Z_STREAM_END) else { return 0 }
        let cause = code == Z_ERRNO ? Self.lastError : code == Z_BUF_ERROR ? "the packed data ends early" : reason
        throw TableError("cannot be read to its end: \(cause)", in: path)
    }
}
