import Basics
import CZlib

/// Reads one column of one row group. It holds the dictionary and one page.
struct ParquetColumn {
    private static let maximumHeaderBytes = 16 << 20

    let field: ParquetField
    private let file: ParquetFile
    private let codec: ParquetCodec
    private var offset: Int
    /// Rows that are left in this page, and after it.
    private var left = 0
    private var later: Int
    private var values: ParquetValues?
    private var dictionary = ParquetDictionary()
    /// The memory that `values` and `dictionary` borrow.
    private var pageBlocks: [ParquetFile.Block] = []
    private var dictionaryBlocks: [ParquetFile.Block] = []

    init(_ field: ParquetField, chunk: Thrift, rows: Int, in file: ParquetFile) throws(TableError) {
        guard chunk[8] == nil else { throw TableError("is encrypted; write it without encryption", in: file.path) }
        guard chunk[1]?.string ?? "" == "" else {
            throw TableError("only describes other Parquet files; name those instead", in: file.path)
        }
        guard let facts = chunk[3], facts[1]?.number == field.type.physical.rawValue, facts[5]?.number == rows,
            let number = facts[4]?.number,
            let start = [facts[9], facts[11]].compactMap({ $0?.number }).filter({ $0 > 0 }).min()
        else { throw file.damage("the column \(field.name) does not match its row group") }
        guard let codec = ParquetCodec(rawValue: number), codec.isSupported else {
            let name = ParquetCodec(rawValue: number).map { "\($0)" } ?? "an unknown method"
            throw TableError("is compressed with \(name); write it with snappy, zstd, gzip or lz4", in: file.path)
        }
        (self.field, self.file, self.codec, offset, later) = (field, file, codec, start, rows)
    }

    /// Nil for null. The bytes are valid until the next call.
    mutating func next() throws(TableError) -> UnsafeRawBufferPointer? {
        while left == 0 { try readPage() }
        left -= 1
        do { return try values?.next() } catch { throw damage(error.reason) }
    }

    private func damage(_ what: String) -> TableError {
        file.damage("the column \(field.name) has an invalid page (\(what))")
    }

    private func unsupported(_ encoding: Int) -> TableError {
        TableError(
            "the column \(field.name) has the encoding \(encoding), which cannot be read; "
                + "write the file with the default encodings",
            in: file.path)
    }

    /// The length of a header is known only after parsing it.
    private func readHeader() throws(TableError) -> (header: Thrift, length: Int) {
        var count = 256
        while true {
            let block = try file.read(min(count, file.size - offset), at: offset)
            defer { withExtendedLifetime(block) {} }
            var reader = ByteReader(block.bytes)
            if let header = try? Thrift.read(&reader) { return (header, reader.offset) }
            guard block.count == count, count < Self.maximumHeaderBytes else { throw damage("an unreadable header") }
            count *= 16
        }
    }

    private mutating func readPage() throws(TableError) {
        (values, pageBlocks) = (nil, [])
        let (header, length) = try readHeader()
        guard let kind = header[1]?.size, kind <= 3, let size = header[2]?.size, let storedSize = header[3]?.size else {
            throw damage("an unreadable header")
        }
        let stored = try file.read(storedSize, at: offset + length)
        offset += length + storedSize
        try file.countPage(stored: length + storedSize, unpacked: size)
        if let expected = header[4]?.number {
            let found = crc32(0, stored.start.assumingMemoryBound(to: UInt8.self), UInt32(storedSize))
            guard found == expected & 0xFFFF_FFFF else { throw damage("a wrong checksum") }
        }
        // The kinds are data, index, dictionary and data in version 2. Their details are in the fields 5 to 8.
        guard kind != 1 else { return }
        guard let details = header[5 + kind], let count = details[1]?.size,
            let encoding = details[kind == 3 ? 4 : 2]?.number
        else { throw damage("an unreadable header") }
        switch kind {
        case 0:
            if field.level > 0, let levels = details[3]?.number, levels != 3 { throw unsupported(levels) }
            try openData(try unpack(stored, size: size), levels: nil, count: count, encoding: encoding)
        case 2:
            guard encoding == 0 || encoding == 2 else { throw unsupported(encoding) }
            try openDictionary(try unpack(stored, size: size), count: count)
        default:
            guard let length = details[5]?.size, let start = details[6]?.size, start + length <= min(size, storedSize)
            else { throw damage("levels that are longer than the page") }
            let page = details[7]?.isSet == false ? stored : try unpack(stored, size: size, after: start + length)
            try openData(page, levels: start..<start + length, count: count, encoding: encoding)
        }
    }

    /// - Parameter plain: the number of bytes at the start that are not compressed.
    private func unpack(_ stored: ParquetFile.Block, size: Int, after plain: Int = 0) throws(TableError)
        -> ParquetFile.Block
    {
        guard codec != .uncompressed else { return stored }
        defer { withExtendedLifetime(stored) {} }
        let page = try ParquetFile.Block(size, of: file)
        page.start.copyMemory(from: stored.start, byteCount: plain)
        let packed = UnsafeRawBufferPointer(rebasing: stored.bytes[plain...])
        guard codec.unpack(packed, to: page.start + plain, count: size - plain) else {
            throw damage("data that cannot be unpacked")
        }
        return page
    }

    private mutating func openDictionary(_ page: ParquetFile.Block, count: Int) throws(TableError) {
        guard dictionaryBlocks.isEmpty, count <= page.count else { throw damage("an invalid dictionary") }
        let index = try ParquetFile.Block(field.type.width == 0 ? count * 4 : 0, of: file)
        dictionaryBlocks = [page, index]
        do {
            dictionary = try ParquetDictionary(page.bytes, count: count, width: field.type.width, index: index.start)
        } catch { throw damage(error.reason) }
    }

    private mutating func openData(
        _ page: ParquetFile.Block, levels: Range<Int>?, count: Int, encoding number: Int
    ) throws(TableError) {
        guard count <= later else { throw damage("more rows than its row group") }
        guard count > 0 else { return }
        guard let encoding = ParquetValues.Encoding(number, field.type.physical) else { throw unsupported(number) }
        let scratch = try ParquetFile.Block(encoding.scratchBytes(page: page.count, width: field.type.width), of: file)
        pageBlocks = [page, scratch]
        do {
            values = try ParquetValues(
                UnsafeRawBufferPointer(rebasing: page.bytes[(levels?.upperBound ?? 0)...]),
                levels: levels.map { UnsafeRawBufferPointer(rebasing: page.bytes[$0]) }, of: field, encoding: encoding,
                dictionary: dictionary, scratch: scratch.start)
        } catch { throw damage(error.reason) }
        (left, later) = (count, later - count)
    }
}
