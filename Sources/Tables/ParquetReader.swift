import API
import Basics
import Glibc

/// Reads texts, times and amounts from Parquet files like those of `ParquetWriter`, as the text that CSV would have.
/// It holds one row group in memory. Other encodings and compression are refused.
public final class ParquetReader {
    private static let maximumPartBytes = 256 << 20
    private static let maximumGroupRows = 1 << 22

    /// Those of the wanted columns that the file has, in the order of a row's cells.
    public private(set) var names: [String] = []
    public private(set) var skipped: [String] = []
    private let path: String
    private let descriptor: Int32
    private var columns: [(place: Int, kind: ParquetKind)] = []
    private var groups: ArraySlice<Thrift> = []
    private var cells: [[String?]] = []
    private var position = 0
    /// The number of the row that was read last.
    public private(set) var row = 0
    /// The end of the last bytes that were read of a column.
    public private(set) var consumedBytes = 0

    /// - Parameter optional: wanted columns that are skipped if their type can't be read.
    public init(path: String, optional: [String] = [], columns isWanted: (String) -> Bool) throws(TableError) {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw TableError("cannot be opened: \(String(cString: strerror(errno)))", in: path)
        }
        let size = Int(lseek(descriptor, 0, SEEK_END))
        guard size >= 12, try bytes(at: size - 4, count: 4) == ParquetWriter.magic else {
            throw TableError("is no Parquet file, or is cut", in: path)
        }
        let length = try bytes(at: size - 8, count: 4).reversed().reduce(0) { $0 << 8 | Int($1) }
        let footer = try parse(try bytes(at: size - 8 - length, count: length)) { reader throws(MalformedBytes) in
            try Thrift.read(&reader)
        }
        for (place, element) in (footer[2]?.elements ?? []).dropFirst().enumerated() {
            guard case .text(let name)? = element[4], element[5] == nil else { throw foreign("nested columns") }
            guard isWanted(name) else { continue }
            guard let kind = Self.kind(of: element) else {
                guard optional.contains(name) else { throw foreign("another type in the column \(name)") }
                skipped.append(name)
                continue
            }
            names.append(name)
            columns.append((place, kind))
        }
        guard !names.isEmpty else { throw TableError("has none of the columns of a payment", in: path) }
        groups = (footer[4]?.elements ?? [])[...]
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Nil at the end of the file.
    public func next() throws(TableError) -> [String?]? {
        while position == cells.first?.count ?? 0 {
            guard let group = groups.popFirst() else { return nil }
            try load(group)
        }
        defer { position += 1 }
        row += 1
        return cells.map { $0[position] }
    }

    private static func kind(of element: Thrift) -> ParquetKind? {
        guard element[3]?.number == 1 else { return nil }
        switch (element[1]?.number, element[6]?.number) {
        case (ParquetKind.text.physical, 0): return .text
        case (ParquetKind.time.physical, 10): return .time
        case (ParquetKind.amount.physical, 5):
            let isOurs = element[2]?.number == ParquetKind.amountBytes && element[7]?.number == ParquetKind.amountPlaces
            return isOurs ? .amount : nil
        default: return nil
        }
    }

    private func foreign(_ what: String) -> TableError {
        TableError("has \(what). Parquet is read only as `redoubt export` writes it; save this file as CSV", in: path)
    }

    private func load(_ group: Thrift) throws(TableError) {
        let damage = TableError("is damaged: a row group is not as the file describes it", in: path)
        guard let rows = group[3]?.number, rows >= 0, let chunks = group[1]?.elements else { throw damage }
        guard rows <= Self.maximumGroupRows else { throw foreign("a row group of \(rows) rows") }
        (cells, position) = ([], 0)
        for (place, kind) in columns {
            guard place < chunks.count, let chunk = chunks[place][3], let start = chunk[9]?.number,
                let size = chunk[7]?.number
            else { throw damage }
            guard chunk[4]?.number == 0 else { throw foreign("compressed columns") }
            guard chunk[2]?.elements.allSatisfy({ $0.number == 0 || $0.number == 3 }) == true else {
                throw foreign("columns that are not in plain encoding")
            }
            let column = try parse(try bytes(at: start, count: size)) { reader throws(MalformedBytes) in
                var column: [String?] = []
                while !reader.isAtEnd { try Self.readPage(&reader, kind, atMost: rows - column.count, into: &column) }
                return column
            }
            guard column.count == rows else { throw damage }
            cells.append(column)
            consumedBytes = start + size
        }
    }

    private static func readPage(
        _ reader: inout ByteReader, _ kind: ParquetKind, atMost limit: Int, into column: inout [String?]
    ) throws(MalformedBytes) {
        let header = try Thrift.read(&reader)
        let fault = MalformedBytes(offset: reader.offset, reason: "a page that is not as `redoubt export` writes it")
        guard header[1]?.number == 0, let size = header[3]?.number, size >= 0, let content = header[5],
            content[2]?.number == 0, let count = content[1]?.number, 0...limit ~= count
        else { throw fault }
        var page = ByteReader(try reader.take(size))
        var levels = ByteReader(try page.readBlock())
        let end = column.count + count
        while column.count < end {
            // A run of equal levels, or groups of eight single bits.
            let head = try levels.readVarying()
            let isPacked = head & 1 == 1
            let bits = try levels.take(isPacked ? Int(head >> 1) : 1)
            for place in 0..<min(isPacked ? bits.count * 8 : Int(head >> 1), end - column.count) {
                let hasValue = (isPacked ? bits[place / 8] >> UInt8(place % 8) : bits[0]) & 1 == 1
                column.append(hasValue ? try value(&page, kind, fault) : nil)
            }
        }
    }

    private static func value(
        _ page: inout ByteReader, _ kind: ParquetKind, _ fault: MalformedBytes
    ) throws(MalformedBytes) -> String {
        switch kind {
        case .text: return String(decoding: try page.readBlock(), as: UTF8.self)
        case .float: return try page.readFloat().description
        case .time:
            let time = try page.read(Int64.self)
            guard 0...RFC3339.maxMicroseconds ~= time else { throw fault }
            return RFC3339.text(time)
        case .amount:
            guard try page.read(UInt8.self) == 0 else { throw fault }
            let (whole, rest) = try page.read(UInt64.self).byteSwapped.quotientAndRemainder(dividingBy: 10_000)
            return "\(whole).\(String(10_000 + rest).dropFirst())"
        }
    }

    private func parse<Value>(
        _ bytes: [UInt8], _ body: (inout ByteReader) throws(MalformedBytes) -> Value
    ) throws(TableError) -> Value {
        do throws(MalformedBytes) {
            return try bytes.withUnsafeBufferPointer { bytes throws(MalformedBytes) in
                var reader = ByteReader(UnsafeRawBufferPointer(bytes))
                return try body(&reader)
            }
        } catch {
            throw TableError("cannot be read: \(error.reason)", in: path)
        }
    }

    private func bytes(at offset: Int, count: Int) throws(TableError) -> [UInt8] {
        guard offset >= 0, 0...Self.maximumPartBytes ~= count else {
            throw TableError("is damaged, or has a column of more than \(Self.maximumPartBytes) bytes", in: path)
        }
        var bytes = [UInt8](repeating: 0, count: count)
        guard pread(descriptor, &bytes, count, off_t(offset)) == count else {
            throw TableError("cannot be read: \(count) bytes at \(offset) are missing", in: path)
        }
        return bytes
    }
}
