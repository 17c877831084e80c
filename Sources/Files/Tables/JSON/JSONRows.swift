/// The rows of a JSON file, or of a query that gives one object for each.
public final class JSONRows: RowSource {
    private enum Objects {
        case file(JSONSplitter)
        case query(() throws(TableError) -> [UInt8]?)
    }

    /// So much is read at once, to know the columns.
    private static let firstRows = 1_000
    private static let firstBytes = 16 << 20

    private let name: String
    private let objects: Objects
    private var notice: ((String) -> Void)?
    private var columns = JSONColumns()
    /// The rows that were read ahead, the next one last.
    private var waiting: [RowBuffer] = []
    private var count = 0
    private var hasEnded = false

    /// - Parameter objects: gives the next object, and nil at the end. Keys over the limits are an error.
    public init(name: String, objects: @escaping () throws(TableError) -> [UInt8]?) throws(TableError) {
        self.name = name
        self.objects = .query(objects)
        try readAhead(unit: "row")
    }

    init(_ splitter: JSONSplitter, notice: @escaping (String) -> Void) throws(TableError) {
        name = splitter.window.path
        objects = .file(splitter)
        self.notice = notice
        try readAhead(unit: splitter.format == .ndjson ? "line" : "row")
    }

    public var names: [String]? { columns.names }

    public var consumedBytes: Int {
        if case .file(let splitter) = objects { splitter.window.file.consumedBytes } else { 0 }
    }

    public func next(into row: inout RowBuffer) throws(TableError) -> Bool {
        guard let first = waiting.popLast() else { return try read(into: &row) }
        row = first
        return true
    }

    /// The members of one object, in their order. The text of null is empty.
    public static func members(
        of object: UnsafeRawBufferPointer
    ) throws(TableError) -> [(name: String, text: String, kind: JSONKind)] {
        var cursor = JSONObjectReader(object)
        guard try cursor.enter() else { return [] }
        var members: [(name: String, text: String, kind: JSONKind)] = []
        var names: Set<String> = []
        var text: [UInt8] = []
        repeat {
            text.removeAll(keepingCapacity: true)
            try cursor.key(into: &text)
            let name = String(decoding: text, as: UTF8.self)
            guard names.insert(name).inserted else { throw TableError("the key '\(name.prefix(100))' appears twice") }
            text.removeAll(keepingCapacity: true)
            let kind = try cursor.value(into: &text)
            members.append((name, String(decoding: text, as: UTF8.self), kind))
        } while try cursor.goesOn()
        return members
    }

    private func readAhead(unit: String) throws(TableError) {
        var bytes = 0
        while waiting.count < Self.firstRows, bytes < Self.firstBytes {
            var row = RowBuffer()
            guard try read(into: &row) else { break }
            bytes += row.text.count
            waiting.append(row)
        }
        // The fault says more than that columns are missing.
        if columns.names.isEmpty, let row = waiting.first(where: { $0.fault != nil }), let fault = row.fault {
            throw TableError(fault, in: "\(name): \(unit) \(row.line)")
        }
        waiting.reverse()
    }

    private func read(into row: inout RowBuffer) throws(TableError) -> Bool {
        guard !hasEnded else { return false }
        hasEnded = true
        count += 1
        row.line = count
        switch objects {
        case .file(let splitter):
            guard let range = try splitter.next() else { return false }
            if splitter.format == .ndjson { row.line = splitter.window.line }
            splitter.window.text.withUnsafeBytes {
                columns.read(UnsafeRawBufferPointer(rebasing: $0[range]), into: &row)
            }
            if let key = columns.ignored, let notice {
                notice("\(name): \(Self.overLimit(key)); such keys are ignored")
                self.notice = nil
            }
        case .query(let next):
            guard let object = try next() else { return false }
            object.withUnsafeBytes { columns.read($0, into: &row) }
            if let key = columns.ignored { throw TableError("\(Self.overLimit(key)); select fewer columns", in: name) }
        }
        hasEnded = false
        return true
    }

    private static func overLimit(_ key: String) -> String {
        "the key '\(key)' is over the limit of \(JSONColumns.maximumKeys) columns (\(JSONColumns.maximumKeys / 2) for "
            + "nested keys) or of \(JSONColumns.maximumKeyBytes) bytes for a name"
    }
}
