import Basics
import CCompression

/// What a column of a Parquet file holds. Any cell may be null.
public enum ParquetKind: Sendable {
    case text
    /// Microseconds since 1970 UTC.
    case time
    /// DECIMAL(19, 4): exact in every currency, and not negative.
    case amount
    case float

    static let amountBytes = 9
    static let amountPlaces = 4

    /// The number of the physical type: BYTE_ARRAY, INT64, FIXED_LEN_BYTE_ARRAY or FLOAT.
    var physical: Int {
        switch self {
        case .text: 6
        case .time: 2
        case .amount: 7
        case .float: 4
        }
    }

    /// A `SchemaElement` with the logical type, and with the converted type for older readers.
    fileprivate func element(named name: String) -> Thrift {
        var fields: [Int: Thrift] = [1: .int32(physical), 3: .int32(1), 4: .text(name)]
        switch self {
        case .text:
            fields[6] = .int32(0)
            fields[10] = .record([1: .record([:])])
        case .time:
            fields[6] = .int32(10)
            fields[10] = .record([8: .record([1: .flag(true), 2: .record([2: .record([:])])])])
        case .amount:
            fields[2] = .int32(Self.amountBytes)
            fields[6] = .int32(5)
            fields[7] = .int32(Self.amountPlaces)
            fields[8] = .int32(19)
            fields[10] = .record([5: .record([1: .int32(Self.amountPlaces), 2: .int32(19)])])
        case .float: break
        }
        return .record(fields)
    }
}

/// A cell of a Parquet file. Nil, an empty text and NaN are null.
public enum ParquetCell: Sendable {
    case text(String?)
    case time(Int64?)
    case float(Float)
}

/// Makes a flat Parquet file in plain encoding. It holds one row group in memory.
///
/// The numbers of fields and constants are those of parquet.thrift in the format's specification.
public struct ParquetWriter {
    static let magic = Array("PAR1".utf8)

    private let names: [String]
    private var columns: [ColumnDraft]
    private let bytesPerGroup: Int
    private var splitter = RowSplitter()
    private var groups: [Thrift] = []
    private var (rows, groupRows) = (0, 0)
    private var offset = 0

    /// - Parameter compresses: pages are packed with zstd.
    public init(_ columns: [(name: String, kind: ParquetKind)], bytesPerGroup: Int = 16 << 20, compresses: Bool = false)
    {
        names = columns.map(\.name)
        self.columns = columns.map { ColumnDraft(kind: $0.kind, codec: compresses ? .zstd : .uncompressed) }
        self.bytesPerGroup = bytesPerGroup
    }

    /// Takes whole rows without a header, as one page of each column. An empty cell is null.
    ///
    /// - Returns: the next bytes of the file; mostly none.
    public mutating func add(csv: [UInt8]) throws(TableError) -> [UInt8] {
        var text = csv
        var (position, count) = (0, 0)
        while position < text.count {
            let end = text.withUnsafeBufferPointer {
                splitter.split($0, from: position, by: UInt8(ascii: ","), isComplete: true)
            }
            guard let end, !end.isOpen, splitter.cells.count == columns.count else {
                throw TableError("row \(rows + count + 1) does not have \(columns.count) cells")
            }
            splitter.unescape(&text)
            for place in columns.indices {
                let cell = splitter.cells[place]
                let isValid = text.withUnsafeBytes {
                    columns[place].add(UnsafeRawBufferPointer(rebasing: $0[cell.start..<cell.end]))
                }
                guard isValid else { throw TableError("row \(rows + count + 1) has an invalid \(names[place])") }
            }
            position = end.position
            count += 1
        }
        return closePage(rows: count)
    }

    /// Adds the next cell of a column, which must be of its kind.
    public mutating func append(_ cell: ParquetCell, to column: Int) { columns[column].append(cell) }

    /// Ends a page, after each column has got `count` cells.
    ///
    /// - Returns: the next bytes of the file; mostly none.
    public mutating func closePage(rows count: Int) -> [UInt8] {
        guard count > 0 else { return [] }
        for place in columns.indices { columns[place].closePage(rows: count) }
        rows += count
        groupRows += count
        return columns.reduce(0) { $0 + $1.pages.count } >= bytesPerGroup ? closeGroup() : []
    }

    /// The last bytes of the file.
    ///
    /// - Parameter metadata: goes into the footer, where `ParquetMetadata` finds it.
    public mutating func finish(metadata: KeyValuePairs<String, String> = [:]) -> [UInt8] {
        var bytes = closeGroup()
        let root = Thrift.record([4: .text("schema"), 5: .int32(columns.count)])
        let schema = [root] + zip(columns, names).map { $0.kind.element(named: $1) }
        let start = bytes.count
        var footer: [Int: Thrift] = [
            1: .int32(1), 2: .list(schema), 3: .int64(rows), 4: .list(groups), 6: .text("redoubt"),
        ]
        if !metadata.isEmpty { footer[5] = .list(metadata.map { .record([1: .text($0.key), 2: .text($0.value)]) }) }
        Thrift.record(footer).encode(into: &bytes)
        var end = ByteWriter()
        end.write(UInt32(bytes.count - start))
        return bytes + end.bytes + Self.magic
    }

    private mutating func closeGroup() -> [UInt8] {
        var bytes = offset == 0 ? Self.magic : []
        defer { offset += bytes.count }
        guard groupRows > 0 else { return bytes }
        let total = columns.reduce(0) { $0 + $1.unpackedBytes }
        bytes.reserveCapacity(columns.reduce(bytes.count) { $0 + $1.pages.count })
        var chunks: [Thrift] = []
        for place in columns.indices {
            let (start, size) = (Thrift.int64(offset + bytes.count), Thrift.int64(columns[place].pages.count))
            let description = Thrift.record([
                1: .int32(columns[place].kind.physical), 2: .list([.int32(0), .int32(3)]),
                3: .list([.text(names[place])]), 4: .int32(columns[place].codec.rawValue), 5: .int64(groupRows),
                6: .int64(columns[place].unpackedBytes), 7: size, 9: start,
            ])
            chunks.append(.record([2: start, 3: description]))
            bytes += columns[place].pages
            columns[place].pages.removeAll(keepingCapacity: true)
            columns[place].unpackedBytes = 0
        }
        groups.append(.record([1: .list(chunks), 2: .int64(total), 3: .int64(groupRows)]))
        groupRows = 0
        return bytes
    }
}

/// One column of the open row group.
private struct ColumnDraft {
    let kind: ParquetKind
    let codec: ParquetCodec
    var pages: [UInt8] = []
    /// The size that `pages` would have without compression.
    var unpackedBytes = 0
    private var values = ByteWriter()
    /// Which cells of the open page have a value, in runs.
    private var levels: [UInt8] = []
    private var run = (hasValues: false, length: 0)

    init(kind: ParquetKind, codec: ParquetCodec) {
        self.kind = kind
        self.codec = codec
    }

    mutating func append(_ cell: ParquetCell) {
        let before = values.count
        switch (cell, kind) {
        case (.text(let text), .text):
            if var text, !text.isEmpty { text.withUTF8 { values.writeBlock(UnsafeRawBufferPointer($0)) } }
        case (.time(let time), .time): if let time { values.write(time) }
        case (.float(let number), .float): if !number.isNaN { values.write(number) }
        default: preconditionFailure("a cell is of its column's kind")
        }
        countCell(hasValue: values.count > before)
    }

    private mutating func countCell(hasValue: Bool) {
        if run.hasValues != hasValue { closeRun() }
        run = (hasValue, run.length + 1)
    }

    /// False if the cell is not of the column's kind.
    mutating func add(_ cell: UnsafeRawBufferPointer) -> Bool {
        countCell(hasValue: !cell.isEmpty)
        guard !cell.isEmpty else { return true }
        switch kind {
        case .text: values.writeBlock(cell)
        case .time:
            guard let time = RFC3339.microseconds(from: cell) else { return false }
            values.write(time)
        case .float:
            guard let number = Float(String(decoding: cell, as: UTF8.self)) else { return false }
            values.write(number)
        case .amount:
            guard let units = Self.units(of: cell) else { return false }
            // Big-endian, and the first byte has the sign.
            values.write(UInt8(0))
            values.write(units.byteSwapped)
        }
        return true
    }

    private static func units(of amount: UnsafeRawBufferPointer) -> UInt64? {
        let point = amount.firstIndex(of: UInt8(ascii: ".")) ?? amount.count
        let places = max(amount.count - point - 1, 0)
        guard point <= 15, places <= ParquetKind.amountPlaces else { return nil }
        var units: UInt64 = 0
        for place in amount.indices where place != point {
            guard amount[place] &- 0x30 < 10 else { return nil }
            units = units * 10 + UInt64(amount[place] & 15)
        }
        for _ in places..<ParquetKind.amountPlaces { units *= 10 }
        return units
    }

    private mutating func closeRun() {
        guard run.length > 0 else { return }
        levels.appendVarying(UInt(run.length << 1))
        levels.append(run.hasValues ? 1 : 0)
        run.length = 0
    }

    mutating func closePage(rows: Int) {
        closeRun()
        var page = ByteWriter(reservingCapacity: 4 + levels.count + values.count)
        page.writeBlock(levels)
        page.append(values.bytes)
        let stored = codec == .zstd ? Self.packed(page.bytes) : page.bytes
        let start = pages.count
        let content = Thrift.record([1: .int32(rows), 2: .int32(0), 3: .int32(3), 4: .int32(3)])
        Thrift.record([1: .int32(0), 2: .int32(page.count), 3: .int32(stored.count), 5: content]).encode(into: &pages)
        unpackedBytes += pages.count - start + page.count
        pages += stored
        levels.removeAll(keepingCapacity: true)
        values.removeAll()
    }

    private static func packed(_ bytes: [UInt8]) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: ZSTD_compressBound(bytes.count)) { target, count in
            count = ZSTD_compress(target.baseAddress, target.count, bytes, bytes.count, 1)
            precondition(ZSTD_isError(count) == 0, "zstd has the room that it asked for")
        }
    }
}
