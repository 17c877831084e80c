/// A row of a table, valid only while it is being read.
public struct TableRow {
    struct Cell {
        var start: Int
        var end: Int
        /// The cell has quotes that are not its content.
        var isEscaped = false
        var type = CellType.text

        var isEmpty: Bool { start == end }
    }

    let text: UnsafeBufferPointer<UInt8>
    let cells: [Cell]
    /// The number of the line on which the row begins.
    public let line: Int
    /// The row has too few cells, and the file ends here without a line end.
    public let isCut: Bool
    /// Some programs write CSV with single quotes.
    var mayHaveSingleQuotes = true

    public var count: Int { cells.count }

    public func type(_ column: Int) -> CellType { column < cells.count ? cells[column].type : .text }

    /// The content of a cell in UTF-8, without quotes, and without spaces around what is not quoted. Empty if there is no
    /// such cell.
    public subscript(column: Int) -> UnsafeRawBufferPointer {
        guard column < cells.count, let base = text.baseAddress else {
            return UnsafeRawBufferPointer(start: nil, count: 0)
        }
        let cell = cells[column]
        return UnsafeRawBufferPointer(start: base + cell.start, count: cell.end - cell.start)
    }

    /// The content of a cell as text, without spaces and single quotes around it.
    public func text(_ column: Int) -> String { String(decoding: trimmed(column), as: UTF8.self) }

    /// As `text`, in UTF-8.
    public func trimmed(_ column: Int) -> UnsafeRawBufferPointer {
        var cell = self[column]
        // Most cells begin and end with a letter or digit.
        while let first = cell.first, let last = cell.last, first <= 0x27 || last <= 0x27 {
            if first == 0x20 || first == 0x09 {
                cell = UnsafeRawBufferPointer(rebasing: cell.dropFirst())
            } else if last == 0x20 || last == 0x09 {
                cell = UnsafeRawBufferPointer(rebasing: cell.dropLast())
            } else if first == UInt8(ascii: "'"), last == first, cell.count > 2, mayHaveSingleQuotes {
                cell = UnsafeRawBufferPointer(rebasing: cell.dropFirst().dropLast())
            } else {
                break
            }
        }
        return cell
    }
}

/// Finds the cells of a row (RFC 4180).
struct RowSplitter {
    struct End {
        /// Where the next row begins.
        var position: Int
        /// Line ends up to there, those in quotes included.
        var lines: Int
        /// The text ends without a line end.
        var isLast = false
        /// The text ends within quotes.
        var isOpen = false
    }

    private static let quote = UInt8(ascii: "\"")
    private static let space = UInt8(ascii: " ")
    private static let lineFeed = UInt8(ascii: "\n")
    private static let carriageReturn = UInt8(ascii: "\r")

    private(set) var cells: [TableRow.Cell] = []

    /// Nil if the row may go on after this text.
    ///
    /// - Parameter isComplete: nothing follows the text.
    mutating func split(
        _ text: UnsafeBufferPointer<UInt8>, from start: Int, by delimiter: UInt8, isComplete: Bool
    ) -> End? {
        cells.removeAll(keepingCapacity: true)
        var position = start
        var lines = 0
        while true {
            while position < text.count, text[position] == Self.space { position += 1 }
            let first = position
            let isQuoted = position < text.count && text[position] == Self.quote
            var hasQuotes = false
            if isQuoted {
                position += 1
                while true {
                    guard position < text.count else {
                        return isComplete ? End(position: position, lines: lines, isOpen: true) : nil
                    }
                    let byte = text[position]
                    position += 1
                    let next = position < text.count ? text[position] : 0
                    if byte == Self.quote {
                        guard next == Self.quote else { break }
                        hasQuotes = true
                        position += 1
                    } else if byte == Self.lineFeed || (byte == Self.carriageReturn && next != Self.lineFeed) {
                        lines += 1
                    }
                }
            }
            let rest = position
            while position < text.count {
                let byte = text[position]
                if byte == delimiter || byte == Self.lineFeed || byte == Self.carriageReturn { break }
                position += 1
            }
            guard position < text.count || isComplete else { return nil }
            var last = position
            while last > rest, text[last - 1] == Self.space { last -= 1 }
            if !isQuoted {
                cells.append(TableRow.Cell(start: first, end: last))
            } else if hasQuotes || last > rest {
                cells.append(TableRow.Cell(start: first, end: last, isEscaped: true))
            } else {
                cells.append(TableRow.Cell(start: first + 1, end: rest - 1))
            }
            guard position < text.count else { return End(position: position, lines: lines, isLast: true) }
            let end = text[position]
            position += 1
            if end == delimiter { continue }
            if end == Self.carriageReturn {
                guard position < text.count || isComplete else { return nil }
                if position < text.count, text[position] == Self.lineFeed { position += 1 }
            }
            return End(position: position, lines: lines + 1)
        }
    }

    /// Removes the quotes of cells that have some, in place.
    mutating func unescape(_ text: inout [UInt8]) {
        for index in cells.indices where cells[index].isEscaped {
            let cell = cells[index]
            var end = cell.start
            var position = cell.start
            var isQuoted = false
            while position < cell.end {
                let byte = text[position]
                position += 1
                if byte == Self.quote {
                    guard isQuoted, position < cell.end, text[position] == Self.quote else {
                        isQuoted.toggle()
                        continue
                    }
                    position += 1
                }
                text[end] = byte
                end += 1
            }
            cells[index] = TableRow.Cell(start: cell.start, end: end)
        }
    }
}
