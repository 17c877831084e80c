/// Turns the cells of one sheet into text, row by row.
final class SheetReader {
    private static let mostColumns = 16_384
    private static let mostNotices = 50

    private enum Finding: Hashable {
        case hiddenRow, mergedCells
        case unit(String, column: Int)
        case longNumber(column: Int)
        case errorValue(column: Int)
    }

    private let book: Workbook
    private let xml: XMLCursor
    private let notice: (String) -> Void
    private var findings: Set<Finding> = []
    private var isInRows = false
    private var line = 0
    private var column = 0
    /// The value of the current cell as the file has it, and as the row gets it.
    private var stored: [UInt8] = []
    private var text: [UInt8] = []

    init(_ sheet: Workbook.Sheet, of book: Workbook, notice: @escaping (String) -> Void) throws(TableError) {
        guard let part = sheet.part else { throw TableError("the sheet '\(sheet.name)' has no cells") }
        xml = try book.open(part, root: "worksheet")
        self.book = book
        self.notice = notice
    }

    /// Skips rows without content.
    func next(into row: inout RowBuffer) throws(TableError) -> Bool {
        while true {
            while isInRows, try xml.find("row", in: 2) {
                line = try xml.number("r") ?? line + 1
                let isHidden = xml.flag("hidden")
                (row.line, column) = (line, -1)
                while try xml.find("c", in: 3) { try readCell(into: &row) }
                if row.text.isEmpty, row.fault == nil { continue }
                if isHidden {
                    report(.hiddenRow, "rows that are hidden or filtered out, such as row \(line), are read too")
                }
                return true
            }
            guard let element = try xml.child(of: 1) else { return false }
            isInRows = element == "sheetData"
            if element == "mergeCells", try xml.find("mergeCell", in: 2), let cells = try xml.string("ref") {
                report(
                    .mergedCells, "merged cells, such as \(cells.prefix(30)), have their value only in the first cell")
            }
        }
    }

    private func readCell(into row: inout RowBuffer) throws(TableError) {
        let letters = xml["r"]?.prefix(4).prefix { ($0 | 0x20) &- 0x61 < 26 }
        column = letters.map { $0.reduce(0) { $0 * 26 + Int($1 & 31) } - 1 } ?? column + 1
        guard (0..<Self.mostColumns).contains(column) else {
            throw .damagedWorkbook("row \(line) has a cell outside the columns A to XFD")
        }
        let style = try xml.number("s") ?? 0
        var kind = xml["t"]?.withUnsafeBytes { XMLName($0) } ?? "n"
        var (hasFormula, hasValue, isInline) = (false, false, false)
        stored.removeAll(keepingCapacity: true)
        text.removeAll(keepingCapacity: true)
        while let element = try xml.child(of: 4) {
            if element == "f" {
                hasFormula = true
            } else if element == "v" {
                hasValue = true
                try xml.appendText(to: &stored)
            } else if element == "is" {
                isInline = true
                try xml.readRichText(into: &text)
            }
        }
        var type = CellType.text
        if !isInline {
            if kind == "inlineStr" { kind = "str" }
            var value = stored[...]
            if kind != "str" {
                value = value.drop { $0 <= 0x20 }
                while let last = value.last, last <= 0x20 { value.removeLast() }
            }
            // XlsxWriter stores 0 for every formula. Only a text can be an empty result.
            let isPlaceholder = book.isUncalculated && kind == "n" && value.elementsEqual("0".utf8)
            if hasFormula, isPlaceholder || !hasValue || value.isEmpty && kind != "str" {
                return fail(&row, "has a formula without a result; recalculate and save the file in a spreadsheet")
            }
            if value.isEmpty { return }
            guard let written = try write(value, kind: kind, style: style, hasFormula: hasFormula) else {
                return fail(&row, "is damaged: its value, type or style is invalid")
            }
            type = written
        }
        if text.isEmpty { return }
        guard column >= row.cells.count || row.cells[column].isEmpty else { return fail(&row, "has two values") }
        guard row.text.count + text.count <= XMLCursor.longestText else {
            throw TableError("row \(line) has more than 1 MiB of text")
        }
        row.set(column, text, as: type)
    }

    /// Fills `text`. Nil if the cell is invalid.
    private func write(
        _ value: ArraySlice<UInt8>, kind: XMLName, style: Int, hasFormula: Bool
    ) throws(TableError) -> CellType? {
        let format = style < book.formats.count ? book.formats[style] : nil
        switch kind {
        case "n":
            guard var number = SheetNumber(value) else {
                // Some writers store NaN, INF or a text without its type.
                text += value
                return .text
            }
            if hasFormula { number.removeNoiseOfFormula() }
            return format.map { write(number, as: $0) }
        case "s":
            guard let index = XMLCursor.number(value), try book.strings.copy(index, to: &text) else { return nil }
        case "str":
            text += value
            EscapedText.decode(&text)
        case "b":
            let isTrue = value.elementsEqual("1".utf8) || value.elementsEqual("true".utf8)
            guard isTrue || value.elementsEqual("0".utf8) || value.elementsEqual("false".utf8) else { return nil }
            text += (isTrue ? "true" : "false").utf8
        case "d":
            if let time = SheetTime(iso: value, format: format ?? .plain) {
                time.write(to: &text)
            } else {
                text += value
            }
        case "e":
            text += value
            report(.errorValue(column: column), "column \(letters) has errors, such as \(example)")
        default: return nil
        }
        return .text
    }

    private func write(_ number: SheetNumber, as format: SheetFormat) -> CellType {
        switch format {
        case .plain: break
        case .time(let form):
            guard let time = SheetTime(days: number.value, form: form, countsFrom1904: book.countsFrom1904) else {
                break
            }
            time.write(to: &text)
            return .text
        case .padded(let pattern):
            if number.write(to: &text, pattern: pattern) { return .text }
        case .unit(let unit):
            report(
                .unit(unit, column: column),
                "column \(letters) shows numbers with \(unit), first in row \(line); "
                    + "that is only their format and does not set a currency")
        }
        number.write(to: &text)
        if number.isTooLong {
            report(
                .longNumber(column: column),
                "column \(letters) has numbers of 16 or more digits, which a spreadsheet may have shortened; "
                    + "they are rounded, such as \(example)")
        }
        return .number
    }

    /// The name of the current column.
    private var letters: String {
        let places = sequence(first: column) { $0 >= 26 ? $0 / 26 - 1 : nil }
        return String(decoding: places.reversed().map { UInt8(0x41 + $0 % 26) }, as: UTF8.self)
    }

    private var example: String { "\(String(decoding: text.prefix(20), as: UTF8.self)) in row \(line)" }

    private func fail(_ row: inout RowBuffer, _ reason: String) {
        if row.fault == nil { row.fault = "cell \(letters)\(line) \(reason)" }
    }

    private func report(_ finding: Finding, _ message: @autoclosure () -> String) {
        guard findings.count <= Self.mostNotices, findings.insert(finding).inserted else { return }
        notice(findings.count > Self.mostNotices ? "further notices about this sheet are left out" : message())
    }
}
