/// Makes rows of JSON objects, and columns of their keys.
///
/// The members of a nested object are columns such as `source.brand`. An array is one cell, and so is `fields`.
struct JSONColumns {
    private struct Key {
        let path: [UInt8]
        /// Nil while it has had only objects.
        var column: Int?
        var lastRow = 0
        /// The key that followed it last time. Most rows have their keys in one order, which saves the hashing.
        var next = 0
    }

    /// Nested keys get only the first half, so that they can't crowd out the others.
    static let maximumKeys = 2_000
    static let maximumKeyBytes = 1_000

    private(set) var names: [String] = []
    /// The first key that was over a limit.
    private(set) var ignored: String?
    /// The first element is no key, but comes before the first one of each row.
    private var keys = [Key(path: [0xFF])]
    private var indexes: [[UInt8]: Int] = [:]
    private var path: [UInt8] = []
    private var previous = 0
    private var rows = 0

    /// Text that is no valid object adds no columns. It becomes the only cell of a row with a fault.
    mutating func read(_ object: UnsafeRawBufferPointer, into row: inout RowBuffer) {
        let (keyCount, nameCount) = (keys.count, names.count)
        var cursor = JSONObjectReader(object)
        rows += 1
        previous = 0
        path.removeAll(keepingCapacity: true)
        do {
            try members(&cursor, into: &row)
        } catch {
            while keys.count > keyCount { indexes[keys.removeLast().path] = nil }
            while names.count > nameCount {
                names.removeLast()
                if let key = keys.firstIndex(where: { $0.column == names.count }) { keys[key].column = nil }
            }
            row.clear()
            row.set(0, object)
            row.fault = error.reason
        }
    }

    private mutating func members(_ cursor: inout JSONObjectReader, into row: inout RowBuffer) throws(TableError) {
        let parent = path.count
        guard try cursor.enter() else { return }
        repeat {
            path.removeSubrange(parent...)
            try cursor.key(into: &path)
            guard let key = find(isNested: parent > 0) else {
                ignored = ignored ?? shortName
                _ = try cursor.value(into: &row.text)
                continue
            }
            guard keys[key].lastRow != rows else { throw TableError("the key '\(shortName)' appears twice") }
            keys[key].lastRow = rows
            if cursor.isAtObject, !path.lazy.map({ $0 | 0x20 }).elementsEqual("fields".utf8) {
                path.append(UInt8(ascii: "."))
                try members(&cursor, into: &row)
                continue
            }
            let (column, start) = (keys[key].column ?? names.count, row.text.count)
            if column == names.count {
                keys[key].column = column
                names.append(String(decoding: path, as: UTF8.self))
            }
            let kind = try cursor.value(into: &row.text)
            while row.cells.count <= column { row.cells.append(TableRow.Cell(start: 0, end: 0)) }
            row.cells[column] = TableRow.Cell(
                start: start, end: row.text.count, type: kind == .number ? .number : kind == .nested ? .json : .text)
        } while try cursor.goesOn()
    }

    private var shortName: String { String(decoding: path.prefix(100), as: UTF8.self) }

    /// The index of `path`, which is added if it is new. Nil if it is over a limit.
    private mutating func find(isNested: Bool) -> Int? {
        var index = keys[previous].next
        if index >= keys.count || keys[index].path != path {
            index = indexes[path] ?? keys.count
            if index == keys.count {
                guard index <= Self.maximumKeys / (isNested ? 2 : 1), path.count <= Self.maximumKeyBytes else {
                    return nil
                }
                // Without the spare capacity of `path`.
                let copy = path.map { $0 }
                keys.append(Key(path: copy))
                indexes[copy] = index
            }
            keys[previous].next = index
        }
        previous = index
        return index
    }
}
