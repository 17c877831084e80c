import Synchronization
package import Tables

/// The values for a list in a file: one a line, a JSON array, or a column of a table.
package struct ListFile {
    /// After unpacking too.
    private static let maxBytes = 16 << 20
    /// Twice the values that all lists may have together, which leaves room for comments and repetitions.
    private static let maxLines = 200_000

    private let path: String
    private let column: ListColumn
    private let options: FileOptions
    private var values: [String] = []
    /// The values like 5001.0 as they are written, by their index.
    private var floats: [Int: String] = [:]
    private var missing = 0
    private var comments = 0

    private init(path: String, column: ListColumn, options: FileOptions) {
        (self.path, self.column, self.options) = (path, column, options)
    }

    /// - Parameters:
    ///   - path: "-" is standard input.
    ///   - kind: that of the list.
    ///   - column: NAME or value=NAME.
    package static func values(
        _ path: String, kind: String?, column: String? = nil, options: FileOptions = FileOptions()
    ) throws -> [String] {
        let copy = try InputFile.rereadable(path, maxBytes: maxBytes)
        let name = path == "-" ? "standard input" : path
        var options = options
        options.maximumBytes = maxBytes
        // The file is read more than once.
        let said = Mutex(Set<String>())
        options.notice = { [notice = options.notice] text in
            if said.withLock({ $0.insert(text).inserted }) { notice(text.replacing(copy, with: name)) }
        }
        let column = ListColumn(kind: kind, given: column.map { String($0.trimmingPrefix("value=")) })
        var file = ListFile(path: copy, column: column, options: options)
        do throws(TableError) {
            try file.read()
        } catch {
            throw CommandFailure(error.located(copy).description.replacing(copy, with: name))
        }
        file.restoreZeros()
        // A list that is emptied by a failed export would block nobody.
        guard !file.values.isEmpty else { throw CommandFailure("\(name) has no values.") }
        if file.comments > 0 { options.notice("Comments left out: \(file.comments). A value in quotes keeps its #.") }
        if file.missing > 0 { options.notice("Missing values, such as NULL, left out: \(file.missing).") }
        if let kept = file.values.first(where: { $0.hasPrefix("#") || $0.contains(" #") }) {
            options.notice("The # is part of values such as \"\(kept)\".")
        }
        return file.values
    }

    /// Beside 5001.1, the id 5001.0 is not 5001.
    private mutating func restoreZeros() {
        guard !floats.isEmpty, values.contains(where: { $0.utf8.contains(0x2E) && Double($0) != nil }) else { return }
        for (index, written) in floats { values[index] = written }
    }

    private mutating func read() throws(TableError) {
        var all: [ListLine] = []
        do throws(TableError) {
            let reader = try LineReader(path: path, options: options)
            while let text = try reader.next() {
                guard all.count < Self.maxLines else {
                    throw TableError(
                        "there are more than \(Self.maxLines) lines, and all lists together hold 100,000 values")
                }
                all.append(ListLine(text, number: reader.line, kind: column.kind))
            }
        } catch {
            // Workbooks and Parquet have no lines, and JSON may have a very long one.
            guard try firstRowReader().format != .csv else { throw error }
            return try readTable()
        }
        let lines = all.filter { !$0.content.isEmpty }
        let isJSON = options.format != .csv && lines.isJSON
        if isJSON, column.given == nil, let elements = try lines.jsonValues() {
            for element in elements { try add(element) }
            return
        }
        guard !isJSON, (options.format ?? .csv) == .csv else { return try readTable() }
        let commented = all.filter(\.hasComment)
        guard column.given == nil, try !hasHeader(all) else { return try readTable(commented: commented) }
        guard !lines.hasColumns else {
            if try readFirstColumn(of: lines) { return }
            throw TableError(
                "there are several columns and no header; write a name such as \(column.example) above the one with "
                    + "the values, or name it with --column")
        }
        if let line = lines.first(where: { $0.hasSeveralValues(kind: column.kind, isOnly: lines.count == 1) }) {
            throw TableError(
                "there seem to be several values; put each on its own line, or a single one into quotes",
                in: "\(path): line \(line.number)")
        }
        comments = commented.count
        for line in lines {
            do throws(TableError) { try add(line.value) } catch { throw error.located("\(path): line \(line.number)") }
        }
    }

    /// A table without a header, such as a geofeed, may have entries in its first column and nowhere else.
    private mutating func readFirstColumn(of lines: [ListLine]) throws(TableError) -> Bool {
        let rows = lines.map { ListColumn.cells(of: $0.content) }
        let isClear = rows.allSatisfy { cells in
            cells.first.map(column.isPlainlyEntry) == true && !cells.dropFirst().contains(where: column.isPlainlyEntry)
        }
        guard isClear else { return false }
        for cells in rows { try add(String(cells[0].filter { $0 != "\"" && $0 != " " })) }
        options.notice("\(values.count) values in the first column")
        return true
    }

    private func hasHeader(_ lines: [ListLine]) throws(TableError) -> Bool {
        var above: [String] = []
        for line in lines {
            // "# user_id,reason" is a header too.
            let isTable = ListColumn.cells(of: line.text).count > 1
            guard column.isHeader(isTable ? line.text : line.content, isFirst: above.isEmpty) else {
                if !line.content.isEmpty, !line.value.hasPrefix("sep=") { above.append(line.content) }
                continue
            }
            guard !above.isEmpty else { return true }
            // A file that was sorted has values above its header.
            let hasTitles = column.kind != "merchant" && column.kind != "text" && above.allSatisfy { $0.contains(" ") }
            guard isTable || hasTitles else {
                throw TableError("\"\(line.text)\" looks like a header. Delete the lines above it, or give --column.")
            }
            options.notice("Lines above the header left out: \(above.count), from \"\(above[0].prefix(100))\" on.")
            return true
        }
        return false
    }

    /// Takes any first row for the header.
    private func firstRowReader() throws(TableError) -> TableReader {
        try TableReader(path: path, options: options) { _ throws(TableError) in }
    }

    private mutating func readTable(commented: [ListLine] = []) throws(TableError) {
        var reader: TableReader
        var position = 0
        do throws(TableError) {
            reader = try TableReader(path: path, options: options) { [column, path] header throws(TableError) in
                do throws(TableError) {
                    _ = try column.candidates(in: header)
                } catch {
                    // This is the header. Further down, a cell such as "customer" would pass for one.
                    throw column.hasForeignName(header) ? error.located(path) : error
                }
            }
            position = try column.position(in: reader.header)
        } catch {
            // A single column needs no known name.
            guard column.given == nil, let only = try? firstRowReader(), only.format != .csv, only.header.count == 1,
                !column.hasForeignName(only.header)
            else { throw error }
            reader = only
            if only.format == .xlsx { try add(only.header[0]) }
        }
        let (name, width) = (reader.header[position], reader.header.count)
        let lines = Dictionary(commented.map { ($0.number, $0) }) { first, _ in first }
        // A comment may have more commas than the header.
        reader.onInvalidRow = { row, error throws(TableError) in
            guard lines[row.line]?.content == "" else { throw error }
        }
        while try reader.next({ row throws(TableError) -> Void in
            if let line = lines[row.line],
                width == 1 || (line.content.isEmpty && (row.count < width || line.text.hasPrefix("# ")))
            {
                comments += 1
                if !line.content.isEmpty { try add(line.value) }
            } else if row.type(position) == .json {
                throw TableError("\(name) is an array or an object")
            } else if row.text(position) != name {
                try add(row.text(position))
            }
        }) != nil {}
        try column.checkForRowNumbers(values, at: position, of: reader.header)
        options.notice("\(values.count) values in the column \(name)")
    }

    private mutating func add(_ text: String) throws(TableError) {
        let id = try WrittenID.read(text)
        // NA is Namibia, and a text may be "None" or "1.0".
        let isLiteral = column.kind == "country" ? text == "NA" : column.kind == "text" && !text.hasPrefix("=\"")
        if let id, id != text, text.hasPrefix(id + ".0") { floats[values.count] = text }
        if let value = isLiteral ? text : id, !value.isEmpty { values.append(value) } else { missing += 1 }
    }
}
