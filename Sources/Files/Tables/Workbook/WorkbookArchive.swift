import CArchive
import Glibc

/// The zip archive that holds the parts of a workbook. Several parts can be read at the same time.
final class WorkbookArchive {
    private static let mostParts = 20_000

    private let descriptor: Int32
    private let maximumBytes: Int
    private var unpackedBytes = 0
    let size: Int
    private(set) var consumedBytes = 0

    /// - Parameter maximumBytes: for all parts that are read, after unpacking.
    init(descriptor: Int32, maximumBytes: Int? = nil) {
        var status = stat()
        size = fstat(descriptor, &status) == 0 ? status.st_size : 0
        self.descriptor = descriptor
        self.maximumBytes = maximumBytes ?? 16 << 30
    }

    /// Nil if there is no such part. Names are not case-sensitive.
    func part(_ name: String) throws(TableError) -> Part? {
        let part = Part(name, of: self)
        try part.open()
        return try part.find() ? part : nil
    }

    final class Part {
        let name: String
        private let file: WorkbookArchive
        private let handle = archive_read_new()
        private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 16 << 10, alignment: 1)
        private var position = 0
        private var isFound = false

        fileprivate init(_ name: String, of file: WorkbookArchive) {
            self.name = name
            self.file = file
        }

        deinit {
            archive_read_free(handle)
            buffer.deallocate()
        }

        /// Returns the number of bytes. It is 0 at the end, if the checksum is right.
        func read(into target: UnsafeMutableRawPointer, count: Int) throws(TableError) -> Int {
            let count = archive_read_data(handle, target, count)
            guard count >= 0 else { throw failure }
            file.unpackedBytes += count
            guard file.unpackedBytes <= file.maximumBytes else {
                throw TableError("the workbook has more than \(file.maximumBytes) bytes after unpacking")
            }
            return count
        }

        private var failure: TableError {
            let cause = archive_error_string(handle).map { String(cString: $0).filter { !$0.isNewline } }
            return .damagedWorkbook("its zip archive can't be read" + (cause.map { " (\($0))" } ?? ""))
        }

        fileprivate func open() throws(TableError) {
            archive_read_support_format_zip_seekable(handle)
            archive_read_set_callback_data(handle, Unmanaged.passUnretained(self).toOpaque())
            archive_read_set_read_callback(handle) { _, context, block in
                let part = Unmanaged<Part>.fromOpaque(context!).takeUnretainedValue()
                block?.pointee = UnsafeRawPointer(part.buffer.baseAddress)
                return part.fill()
            }
            archive_read_set_seek_callback(handle) { _, context, offset, origin in
                let part = Unmanaged<Part>.fromOpaque(context!).takeUnretainedValue()
                let start = origin == SEEK_SET ? 0 : origin == SEEK_CUR ? part.position : part.file.size
                guard (-start...part.file.size - start).contains(Int(offset)) else { return Int64(ARCHIVE_FATAL) }
                part.position = start + Int(offset)
                return Int64(part.position)
            }
            guard archive_read_open1(handle) == ARCHIVE_OK else { throw failure }
        }

        private func fill() -> Int {
            var count: Int
            repeat {
                count = pread(file.descriptor, buffer.baseAddress, buffer.count, position)
            } while count < 0 && errno == EINTR
            position += max(0, count)
            if isFound { file.consumedBytes += max(0, count) }
            return count
        }

        fileprivate func find() throws(TableError) -> Bool {
            let wanted = name.lowercased().split(separator: "/")
            for _ in 0...WorkbookArchive.mostParts {
                var entry: OpaquePointer?
                let status = archive_read_next_header(handle, &entry)
                if status == ARCHIVE_EOF { return false }
                // A name that the locale lacks characters for is only a warning.
                guard status == ARCHIVE_OK || status == ARCHIVE_WARN else { throw failure }
                guard let path = archive_entry_pathname(entry),
                    String(cString: path).lowercased().split(whereSeparator: { $0 == "/" || $0 == "\\" }) == wanted
                else { continue }
                // With other methods the file decides how much memory unpacking takes.
                let method = archive_format_name(handle).map { String(cString: $0) } ?? ""
                guard method.hasSuffix("(deflation)") || method.hasSuffix("(uncompressed)") else {
                    throw .damagedWorkbook("\(name) is neither stored nor deflated")
                }
                isFound = true
                return true
            }
            throw TableError("the workbook has more than 20,000 parts")
        }
    }
}

extension TableError {
    static func damagedWorkbook(_ cause: String) -> TableError { TableError("the workbook is damaged: \(cause)") }
}
