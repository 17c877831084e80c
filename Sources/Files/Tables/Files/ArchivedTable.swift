/// Finds the one table in a zip or tar archive.
enum ArchivedTable {
    private static let maximumEntries = 10_000
    /// libarchive keeps the directory of a zip archive in memory.
    private static let maximumDirectoryBytes = 16 << 20

    /// Returns the content of the table.
    static func open(_ cursor: RawFile.Cursor, kind: FileSignature) throws(TableError) -> ArchiveReader {
        func refusal(_ reason: String) -> TableError { TableError(reason, in: cursor.file.path) }
        let size = try end(of: cursor, kind: kind)
        let listing = try ArchiveReader(archive: cursor, size: size, kind: kind)
        var (entries, table) = (0, 0)
        var names: [Substring] = []
        while let entry = try listing.nextEntry() {
            entries += 1
            guard entries <= maximumEntries else {
                throw refusal("the archive has more than \(maximumEntries) files, not one; unpack it")
            }
            if let document = document(with: entry.name) {
                throw refusal("this is \(document); save the sheet as .xlsx or CSV")
            }
            guard entry.isFile, !isExtra(entry.name) else { continue }
            guard !entry.isEncrypted else { throw refusal("\(entry.name) in the archive is encrypted; unpack it") }
            names.append(Substring(decoding: entry.name.utf8.prefix(200), as: UTF8.self))
            table = entries
        }
        guard !names.isEmpty else { throw refusal("the archive is empty") }
        guard names.count == 1 else {
            let first = names.prefix(3).joined(separator: ", ")
            throw refusal("the archive has \(names.count) files, not one: \(first); unpack it")
        }
        let reader = try ArchiveReader(archive: cursor, size: size, kind: kind)
        for _ in 0..<table { _ = try reader.nextEntry() }
        return reader
    }

    /// Hidden files, and what macOS adds.
    private static func isExtra(_ name: String) -> Bool {
        let parts = name.split(separator: "/")
        return parts.contains("__MACOSX") || parts.last?.hasPrefix(".") == true
    }

    /// The kind of document that is an archive with this file.
    private static func document(with name: String) -> String? {
        switch name {
        case "[Content_Types].xml": "an Office document but no .xlsx workbook"
        case "content.xml", "mimetype": "an OpenDocument file such as .ods"
        default: name.hasSuffix(".iwa") || name.hasSuffix(".numbers/Index.zip") ? "a .numbers document" : nil
        }
    }

    /// Where the records of the archive end. libarchive does not notice if the end of a tar archive is missing, nor bytes
    /// before or after a zip archive.
    private static func end(of cursor: RawFile.Cursor, kind: FileSignature) throws(TableError) -> Int {
        let (path, size) = (cursor.file.path, cursor.file.size ?? 0)
        let damaged = TableError("the \(kind.rawValue) archive is cut, damaged or joined with another file", in: path)
        // The end record of zip is followed by a comment of up to 64 KB.
        var tail = [UInt8](repeating: 0, count: min(size, 128 << 10))
        let start = size - tail.count
        cursor.offset = start
        _ = try cursor.read(into: &tail)
        guard kind == .zip else {
            guard size % 512 == 0, tail.suffix(512).allSatisfy({ $0 == 0 }) else { throw damaged }
            return size
        }
        func number(_ position: Int, _ count: Int) -> Int {
            position < 0 ? 0 : tail[position..<position + count].reversed().reduce(0) { $0 << 8 | Int($1) }
        }
        guard let end = stride(from: tail.count - 22, through: 0, by: -1).first(where: { number($0, 4) == 0x0605_4B50 })
        else { throw damaged }
        guard tail.dropFirst(end + 22 + number(end + 20, 2)).allSatisfy({ $0 <= 0x20 }) else {
            throw .trailingBytes(path)
        }
        // Zip64 has a record of 56 bytes and one of 20 between the directory and the end record.
        let (bytes, offset, directoryEnd) =
            number(end - 76, 4) == 0x0606_4B50
            ? (number(end - 36, 8), number(end - 28, 8), end - 76) : (number(end + 12, 4), number(end + 16, 4), end)
        guard bytes >= 0, offset &+ bytes == start + directoryEnd else { throw damaged }
        guard 1...maximumDirectoryBytes ~= bytes else {
            throw TableError(
                bytes == 0 ? "the archive is empty" : "the archive has too many files; unpack it", in: path)
        }
        return start + end + 22
    }
}
