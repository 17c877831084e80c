import Basics

/// Reads a table row by row, as people, spreadsheets and programs save it: plain, gzip or zip, in any usual encoding, with
/// commas, semicolons, tabs or bars between the cells, and with any line ends.
///
/// Lines above the header and rows without content are skipped.
public final class TableReader {
    /// The columns whose cells will be read as numbers and times.
    public struct Layout: Sendable {
        public var numbers: [Int]
        public var times: [Int]

        public init(numbers: [Int] = [], times: [Int] = []) {
            self.numbers = numbers
            self.times = times
        }
    }

    /// A longer row is refused. Most likely a quote is not closed.
    public static let maximumRowBytes = 1 << 20
    /// One of the first lines must be the header.
    private static let headerLines = 50

    public let path: String
    /// The names of the columns.
    public private(set) var header: [String] = []
    private let findLayout: ([String]) throws(TableError) -> Layout
    private var layout = Layout()
    private var delimiter = UInt8(ascii: ",")
    private var forms: CellForms
    private var hasLookedAhead = false

    private let file: UnpackedFile
    private var text: [UInt8] = []
    /// Where the next row begins in `text`, and the number of its line.
    private var position = 0
    private var line = 1
    /// `text` goes to the end of the file.
    private var isComplete = false
    private var splitter = RowSplitter()

    /// - Parameter forms: how the file writes dates and numbers. What is nil is found out when it matters.
    /// - Parameter layout: gets the cells of each line, split in different ways, until it finds the header. Throws if a
    ///   column is missing.
    public init(
        path: String, forms: CellForms = CellForms(),
        layout findLayout: @escaping ([String]) throws(TableError) -> Layout
    ) throws(TableError) {
        self.path = path
        self.forms = forms
        self.findLayout = findLayout
        file = try UnpackedFile(path: path)
        try findHeader()
    }

    /// The name of a column in small letters and digits: "Is_Fraud" and "is fraud" are both "isfraud".
    public static func columnKey(_ name: String) -> String { name.lowercased().filter { $0.isLetter || $0.isNumber } }

    /// Bytes read from the file, as they are in it.
    public var consumedBytes: Int { file.consumedBytes }

    /// Calls `body` with the next row that has content. Its errors get the path and the line. Nil at the end of the file.
    public func next<Value>(_ body: (TableRow) throws(TableError) -> Value) throws(TableError) -> Value? {
        while true {
            let number = line
            do throws(TableError) {
                guard let end = try split(by: delimiter) else { return nil }
                splitter.unescape(&text)
                position = end.position
                line += end.lines
                let cells = splitter.cells
                guard cells.contains(where: { !$0.isEmpty }) else { continue }
                guard cells.dropFirst(header.count).allSatisfy(\.isEmpty) else {
                    throw TableError("\(cells.count) fields where the header has \(header.count)")
                }
                return try text.withUnsafeBufferPointer { text throws(TableError) in
                    try body(
                        TableRow(
                            text: text, cells: cells, line: number, isCut: end.isLast && cells.count < header.count))
                }
            } catch {
                throw error.located("\(path): line \(number)")
            }
        }
    }

    // MARK: Numbers and times

    /// The number in a cell of the row that is being read. It has no unit, or a sign of a currency.
    public func number(_ row: TableRow, _ column: Int) throws(TableError) -> DecimalNumber {
        let number = try amount(row, column, places: nil)
        guard number.unit.isEmpty || number.hasCurrencySign else {
            throw TableError("\(describe(row, column)) is no number")
        }
        return number
    }

    /// As `number`, perhaps with a unit.
    ///
    /// - Parameter places: how many decimals are usual, nil if that is not known. 3, as dinars have, settles what 1.250 is
    ///   if the file does not.
    public func amount(_ row: TableRow, _ column: Int, places: Int?) throws(TableError) -> DecimalNumber {
        let cell = row.trimmed(column)
        var reading = DecimalNumber.read(cell, mark: forms.decimalMark)
        if case .ambiguous = reading {
            try lookAhead()
            let usual: DecimalMark? = places == 3 && !cell.contains(UInt8(ascii: ",")) ? .point : nil
            reading = DecimalNumber.read(cell, mark: forms.decimalMark ?? usual)
        }
        switch reading {
        case .value(let number, let shown):
            if !file.isRegular, forms.decimalMark == nil { forms.decimalMark = shown }
            return number
        case .ambiguous:
            throw TableError(
                "\(describe(row, column)) has three decimals or none, and no other number in the file shows which: "
                    + "give --decimal point or --decimal comma")
        case .invalid:
            if let mark = forms.decimalMark, case .value(_, let other?) = DecimalNumber.read(cell, mark: nil) {
                throw TableError("\(describe(row, column)) has \(other), and the rest of the file has \(mark)")
            }
            throw TableError("\(describe(row, column)) is no number")
        }
    }

    /// The time in a cell of the row that is being read, in microseconds since 1970. Without an offset it is in UTC.
    public func time(_ row: TableRow, _ column: Int) throws(TableError) -> Int64 {
        let cell = row.trimmed(column)
        var reading = WrittenTime.read(cell, order: forms.dateOrder)
        if case .ambiguous = reading {
            try lookAhead()
            reading = WrittenTime.read(cell, order: forms.dateOrder)
        }
        switch reading {
        case .value(let microseconds, let shown):
            if !file.isRegular, forms.dateOrder == nil { forms.dateOrder = shown }
            return microseconds
        case .ambiguous:
            throw TableError(
                "\(describe(row, column)) has the day or the month first, and no other date in the file shows which: "
                    + "give --date-format day-first or --date-format month-first")
        case .invalid:
            if let order = forms.dateOrder, case .value(_, let other?) = WrittenTime.read(cell, order: nil) {
                throw TableError("\(describe(row, column)) has \(other), and the rest of the file has \(order)")
            }
            throw TableError("\(describe(row, column)) is no time like 2018-04-01T00:00:31Z or 2018-04-01 00:00")
        }
    }

    private func describe(_ row: TableRow, _ column: Int) -> String {
        "\(header[column]) '\(String(decoding: row[column].prefix(100), as: UTF8.self))'"
    }

    /// Reads all of the file to see from other cells how it writes dates and numbers. A pipe can be read only once, so only
    /// earlier cells count there.
    private func lookAhead() throws(TableError) {
        guard !hasLookedAhead, file.isRegular else { return }
        hasLookedAhead = true
        let other = try TableReader(path: path, layout: findLayout)
        var marks: [DecimalMark: Int] = [:]
        var orders: [DateOrder: Int] = [:]
        while try other.next({ row throws(TableError) -> Void in
            for column in layout.numbers {
                if case .value(_, let mark?) = DecimalNumber.read(row.trimmed(column), mark: nil) {
                    marks[mark] = marks[mark] ?? row.line
                }
            }
            for column in layout.times {
                if case .value(_, let order?) = WrittenTime.read(row.trimmed(column), order: nil) {
                    orders[order] = orders[order] ?? row.line
                }
            }
        }) != nil {}
        if forms.decimalMark == nil { forms.decimalMark = try only(marks) }
        if forms.dateOrder == nil { forms.dateOrder = try only(orders) }
    }

    /// The form that was seen, by its first line; nil if none was.
    private func only<Form: CustomStringConvertible>(_ lines: [Form: Int]) throws(TableError) -> Form? {
        guard lines.count > 1 else { return lines.keys.first }
        let places = lines.sorted { $0.value < $1.value }.map { "\($0.key) in line \($0.value)" }
        throw TableError("the file has \(places.joined(separator: " and ")); it must have one of them", in: path)
    }

    // MARK: Text

    private func findHeader() throws(TableError) {
        var closest: (columns: Int, refusal: TableError)?
        lines: for _ in 0..<Self.headerLines {
            for delimiter in ",;\t|".utf8 {
                do throws(TableError) {
                    guard let end = try split(by: delimiter) else { break lines }
                    let names = names
                    layout = try findLayout(names)
                    header = names
                    self.delimiter = delimiter
                    position = end.position
                    line += end.lines
                    return
                } catch {
                    guard !error.isLocated else { throw error }
                    let columns = splitter.cells.count
                    if columns > closest?.columns ?? 0 { closest = (columns, error) }
                }
            }
            skipLine()
        }
        throw (closest?.refusal ?? TableError("the file is empty")).located(path)
    }

    /// The row that was split last, as names.
    private var names: [String] {
        var copy = text
        var splitter = splitter
        splitter.unescape(&copy)
        return splitter.cells.map { cell in
            String(decoding: copy[cell.start..<cell.end], as: UTF8.self).split(whereSeparator: \.isWhitespace)
                .joined(separator: " ")
        }
    }

    private func skipLine() {
        while position < text.count {
            let byte = text[position]
            position += 1
            if byte == UInt8(ascii: "\r"), position < text.count, text[position] == UInt8(ascii: "\n") { position += 1 }
            if byte == UInt8(ascii: "\r") || byte == UInt8(ascii: "\n") { break }
        }
        line += 1
    }

    /// Finds the cells of the next row, and reads on if need be. Nil at the end of the file.
    private func split(by delimiter: UInt8) throws(TableError) -> RowSplitter.End? {
        while true {
            if position < text.count {
                let end = text.withUnsafeBufferPointer {
                    splitter.split($0, from: position, by: delimiter, isComplete: isComplete)
                }
                if let end {
                    guard !end.isOpen else { throw TableError("a quote opens here and is not closed") }
                    return end
                }
                guard text.count - position <= Self.maximumRowBytes else {
                    throw TableError("the row is longer than \(Self.maximumRowBytes) bytes; is a quote not closed?")
                }
            } else if isComplete {
                return nil
            }
            try readOn()
        }
    }

    private func readOn() throws(TableError) {
        text.removeSubrange(..<position)
        position = 0
        isComplete = try !file.read(into: &text, line: line)
    }
}
