/// A file with all compression and archives around its table taken off.
struct UnpackedFile {
    enum Content {
        case text(UnpackedBytes)
        /// These are all of `raw`.
        case parquet, workbook
    }

    /// An archive can contain itself.
    private static let maximumLayers = 4

    let options: FileOptions
    let content: Content
    private let cursor: RawFile.Cursor

    init(_ file: RawFile, options: FileOptions) throws(TableError) {
        self.options = options
        let path = file.path
        var cursor = RawFile.Cursor(file)
        var supply: any ByteSupply = cursor
        if file.size == nil, options.copiesPipes {
            cursor = RawFile.Cursor(try RawFile(copying: UnpackedBytes(supply, path: path, options: options)))
            supply = cursor
        }
        for _ in 0...Self.maximumLayers {
            let stream = try UnpackedBytes(supply, path: path, options: options)
            let kind = try FileSignature(stream.head, path: path)
            // These are not read in order.
            if [.zip, .tar, .parquet].contains(kind), supply !== cursor || cursor.file.size == nil {
                cursor = RawFile.Cursor(try RawFile(copying: stream, inMemory: options.content != nil))
            }
            var found: Content?
            switch kind {
            case .text: found = .text(stream)
            case .parquet: found = .parquet
            case .zip where WorkbookRows.isWorkbook(descriptor: cursor.file.descriptor): found = .workbook
            case .zip, .tar: supply = try ArchivedTable.open(cursor, kind: kind)
            case .gzip: supply = try GzipReader(stream)
            case .xz, .bzip2, .zstd: supply = try ArchiveReader(compressed: stream, kind: kind)
            }
            guard let found else { continue }
            content = found
            self.cursor = cursor
            return
        }
        throw TableError("the file is packed more than \(Self.maximumLayers) times; unpack it", in: path)
    }

    /// The file, or the last temporary copy on the way to the content.
    var raw: RawFile { cursor.file }

    /// How far text has been read in `raw`.
    var consumedBytes: Int { cursor.offset }
}
