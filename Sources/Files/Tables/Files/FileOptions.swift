/// The formats in which a table is read. `ndjson` has one object on each line, and `json` is any other JSON.
public enum TableFormat: String, CaseIterable, Sendable {
    case csv, ndjson, json, parquet, xlsx
}

/// How a file is opened. What is nil is found out from the content.
public struct FileOptions: Sendable {
    public var format: TableFormat?
    /// A name that ICU knows. A byte-order mark in the file overrides it.
    public var encoding: String?
    /// The sheet of a workbook.
    public var sheet: String?
    /// The names of the columns, for CSV or a sheet that has no header.
    public var header: [String]?
    /// The file itself. Its path is then only a name for messages, and what it unpacks to stays in memory.
    public var content: [UInt8]?
    /// Counted after unpacking.
    public var maximumBytes: Int?
    /// A pipe is first copied to a `TemporaryFile`, so that it can be read twice.
    public var copiesPipes = false
    /// Gets a sentence about each thing that is guessed or left out.
    public var notice: @Sendable (String) -> Void = { _ in }

    public init() {}

    /// Throws if the content of a file is over the limit.
    func check(bytes: Int, of path: String) throws(TableError) {
        guard let maximumBytes, bytes > maximumBytes else { return }
        throw TableError("the content is larger than \(maximumBytes) bytes", in: path)
    }
}
