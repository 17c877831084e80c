import CArchive
import Glibc

/// Unpacks one layer with libarchive: xz, bzip2 or zstd, or the files of a zip or tar archive.
final class ArchiveReader: ByteSupply {
    struct Entry {
        let name: String
        let isFile, isEncrypted: Bool
    }

    /// libarchive gives no name that the thread's locale can't write.
    nonisolated(unsafe) private static let locale = newlocale(1 << LC_CTYPE, "C.UTF-8", nil)

    private let archive = archive_read_new()
    private let packed: any ByteSupply
    private let path: String
    private let kind: FileSignature
    /// Where an archive ends for libarchive.
    private let size: Int
    private let input = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 128 << 10)
    /// Why the packed bytes could not be read.
    private var inputError: TableError?
    private var isEmpty = false

    init(compressed stream: UnpackedBytes, kind: FileSignature) throws(TableError) {
        (packed, path, self.kind, size) = (stream, stream.path, kind, 0)
        let support =
            switch kind {
            case .xz: archive_read_support_filter_xz(archive)
            case .bzip2: archive_read_support_filter_bzip2(archive)
            default: archive_read_support_filter_zstd(archive)
            }
        // With a warning, libarchive would start another program.
        guard support == ARCHIVE_OK else {
            throw TableError("this system's libarchive can't read \(kind.rawValue); unpack the file", in: path)
        }
        archive_read_support_format_raw(archive)
        archive_read_support_format_empty(archive)
        try open()
        // libarchive would take off further layers, without the checks of this one.
        guard archive_filter_count(archive) <= 2 else {
            throw TableError("the file is packed twice with \(kind.rawValue); unpack it", in: path)
        }
        guard archive_filter_count(archive) == 2 else { throw failure }
        isEmpty = try nextEntry() == nil
    }

    init(archive cursor: RawFile.Cursor, size: Int, kind: FileSignature) throws(TableError) {
        (packed, path, self.kind, self.size) = (cursor, cursor.file.path, kind, size)
        cursor.offset = 0
        if kind == .zip {
            archive_read_support_format_zip_seekable(archive)
        } else {
            archive_read_support_format_tar(archive)
            archive_read_set_options(archive, "read_concatenated_archives")
        }
        archive_read_set_seek_callback(archive) { _, reader, offset, origin in
            Unmanaged<ArchiveReader>.fromOpaque(reader!).takeUnretainedValue().seek(Int(offset), from: origin)
        }
        try open()
    }

    deinit {
        archive_read_free(archive)
        input.deallocate()
    }

    /// Moves to the next entry, whose content `read` then gives. Nil after the last one.
    func nextEntry() throws(TableError) -> Entry? {
        let previous = uselocale(Self.locale)
        defer { uselocale(previous) }
        var entry: OpaquePointer?
        let code = archive_read_next_header(archive, &entry)
        if code == ARCHIVE_EOF { return nil }
        guard code == ARCHIVE_OK || code == ARCHIVE_WARN else { throw failure }
        return Entry(
            name: archive_entry_pathname(entry).map { String(cString: $0) } ?? "a file",
            isFile: ![S_IFDIR, S_IFLNK].contains(archive_entry_filetype(entry)),
            isEncrypted: archive_entry_is_encrypted(entry) != 0)
    }

    func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(TableError) -> Int {
        let count = isEmpty ? 0 : archive_read_data(archive, buffer.baseAddress, buffer.count)
        guard count >= 0, inputError == nil else { throw failure }
        // After bzip2, libarchive stops without an error at bytes that it does not know.
        if count == 0, let stream = packed as? UnpackedBytes {
            guard try stream.read(into: input) == 0, archive_filter_bytes(archive, -1) == stream.count else {
                throw isEmpty ? failure : .trailingBytes(path)
            }
        }
        if isEmpty, archive_error_string(archive) != nil { throw failure }
        return count
    }

    private func open() throws(TableError) {
        archive_read_set_callback_data(archive, Unmanaged.passUnretained(self).toOpaque())
        archive_read_set_read_callback(archive) { _, reader, start in
            let reader = Unmanaged<ArchiveReader>.fromOpaque(reader!).takeUnretainedValue()
            start?.pointee = UnsafeRawPointer(reader.input.baseAddress)
            return reader.fillInput()
        }
        guard archive_read_open1(archive) == ARCHIVE_OK else { throw failure }
    }

    private func fillInput() -> Int {
        do {
            return try packed.read(into: input)
        } catch {
            inputError = error
            return -1
        }
    }

    private func seek(_ offset: Int, from origin: Int32) -> Int64 {
        guard let cursor = packed as? RawFile.Cursor else { return Int64(ARCHIVE_FATAL) }
        let target = offset &+ (origin == SEEK_END ? size : origin == SEEK_CUR ? cursor.offset : 0)
        guard 0...size ~= target else { return Int64(ARCHIVE_FATAL) }
        cursor.offset = target
        return Int64(target)
    }

    private var failure: TableError {
        if let inputError { return inputError }
        let cause = archive_error_string(archive).map { String(cString: $0).filter { !$0.isNewline } }
        if let cause, cause.hasPrefix("Unsupported") { return TableError("\(cause); unpack the file", in: path) }
        let detail = cause.map { " (\($0))" } ?? ""
        return .unreadable(path, "the \(kind.rawValue) data is cut, damaged or followed by other bytes\(detail)")
    }
}
