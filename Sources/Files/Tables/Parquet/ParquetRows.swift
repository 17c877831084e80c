/// Reads a Parquet file page by page, and gives its values as the text that CSV would have.
///
/// The members of a struct get dotted names. Lists, maps and binary data are left out with a notice.
public final class ParquetRows: RowSource {
    private static let maximumRowBytes = 16 << 20

    public let names: [String]?
    private let file: ParquetFile
    private let fields: [ParquetField]
    private var footer: ParquetFooter
    private var columns: [ParquetColumn] = []
    private var leftInGroup = 0
    private var line = 0
    private var textBytes = 0

    /// - Parameters:
    ///   - descriptor: a regular file, which the caller closes.
    ///   - path: the name in messages.
    ///   - maximumBytes: after unpacking.
    ///   - notice: called for each column that is left out.
    public init(descriptor: Int32, path: String, maximumBytes: Int? = nil, notice: (String) -> Void) throws(TableError)
    {
        let file = try ParquetFile(descriptor: descriptor, path: path, maximumBytes: maximumBytes)
        let footer = try ParquetFooter(file)
        guard footer.rows <= file.maximumBytes / max(footer.fields.count, 1) else { throw file.excess }
        let binary = try Self.binaryFields(footer, file)
        for (name, content) in footer.omitted + binary.map({ (name: $0.name, content: "binary data") }) {
            notice("Warning: \(path): the column \(name) has \(content), and is left out.")
        }
        let places = Set(binary.map(\.place))
        let fields = footer.fields.filter { !places.contains($0.place) }
        guard !fields.isEmpty else { throw TableError("has no column of texts, numbers or times", in: path) }
        (self.file, self.footer, self.fields, names) = (file, footer, fields, fields.map(\.name))
    }

    /// In proportion to the rows, because one page may hold all of them.
    public var consumedBytes: Int {
        line == footer.rows ? file.size : Int(Double(line) / Double(footer.rows) * Double(file.size))
    }

    public func next(into row: inout RowBuffer) throws(TableError) -> Bool {
        if leftInGroup == 0 {
            columns.removeAll(keepingCapacity: true)
            guard let (rows, chunks) = try footer.nextGroup() else { return false }
            for field in fields {
                columns.append(try ParquetColumn(field, chunk: chunks[field.place], rows: rows, in: file))
            }
            leftInGroup = rows
        }
        leftInGroup -= 1
        line += 1
        row.line = line
        textBytes += try Self.fill(&row, from: &columns)
        guard textBytes <= file.maximumBytes else { throw file.excess }
        return true
    }

    /// Returns the size of the row, with a byte for each cell and with the values that were refused.
    private static func fill(_ row: inout RowBuffer, from columns: inout [ParquetColumn]) throws(TableError) -> Int {
        var refusedBytes = 0
        for place in columns.indices {
            var cell = TableRow.Cell(start: row.text.count, end: row.text.count)
            if let value = try columns[place].next() {
                let fits = cell.start + value.count <= maximumRowBytes
                if fits, let type = columns[place].field.type.write(value, to: &row.text) {
                    (cell.end, cell.type) = (row.text.count, type)
                } else {
                    refusedBytes += value.count
                    row.fault =
                        fits ? fault(in: columns[place].field) : "the row has more than \(maximumRowBytes >> 20) MiB"
                }
            }
            row.cells.append(cell)
        }
        return row.text.count + columns.count + refusedBytes
    }

    private static func fault(in field: ParquetField) -> String {
        if case .decimal = field.type.meaning {
            "\(field.name) is no valid decimal"
        } else {
            "\(field.name) is not UTF-8"
        }
    }

    /// Reads each column of bytes without an annotation up to its first value that is no text, and returns those that
    /// have one.
    private static func binaryFields(_ footer: ParquetFooter, _ file: ParquetFile) throws(TableError) -> [ParquetField]
    {
        defer { file.resetCounts() }
        var (footer, bytes) = (footer, 0)
        var texts = footer.fields.filter { $0.type.meaning == .binary }
        var binary: [ParquetField] = []
        while !texts.isEmpty, let (rows, chunks) = try footer.nextGroup() {
            let candidates = texts
            texts = []
            for field in candidates {
                var column = try ParquetColumn(field, chunk: chunks[field.place], rows: rows, in: file)
                defer { withExtendedLifetime(column) {} }
                var (isText, left) = (true, rows)
                while isText, left > 0 {
                    left -= 1
                    guard let value = try column.next() else { continue }
                    bytes += value.count
                    guard bytes <= file.maximumBytes else { throw file.excess }
                    isText = ParquetType.isText(value)
                }
                if isText { texts.append(field) } else { binary.append(field) }
            }
        }
        return binary
    }
}
