/// Streams the rows of one sheet of an .xlsx workbook. A row ends with its last cell that has content.
public final class WorkbookRows: RowSource {
    private let path: String
    private let archive: WorkbookArchive
    private let reader: SheetReader
    private var failure: TableError?
    private var isAtEnd = false
    private let maximumTextBytes: Int
    private var textBytes = 0

    public var names: [String]? { nil }
    public var consumedBytes: Int { isAtEnd ? archive.size : min(archive.size, archive.consumedBytes) }

    /// Whether a zip archive is an Office document. Those that are not .xlsx workbooks get an error from `init`.
    public static func isWorkbook(descriptor: Int32) -> Bool {
        let archive = WorkbookArchive(descriptor: descriptor)
        return ["_rels/.rels", "xl/workbook.xml"].contains { (try? archive.part($0)) != nil }
    }

    /// - Parameters:
    ///   - descriptor: a regular file, which the caller keeps open.
    ///   - sheet: a name, or else a number from 1. Nil for the only visible sheet with content.
    ///   - maximumBytes: after unpacking; 16 GiB by default.
    ///   - notice: is also called while rows are read.
    public init(
        descriptor: Int32, path: String, sheet: String?, maximumBytes: Int? = nil, notice: @escaping (String) -> Void
    ) throws(TableError) {
        self.path = path
        // Any number of cells may refer to one shared text, so the rows can be larger than the file.
        maximumTextBytes = maximumBytes.map { 8 * $0 } ?? .max
        archive = WorkbookArchive(descriptor: descriptor, maximumBytes: maximumBytes)
        do {
            let book = try Workbook(archive)
            let chosen = if let sheet { try Self.sheet(sheet, of: book) } else { try Self.onlySheet(of: book) }
            let hidden = book.sheets.filter { !$0.isVisible }
            if sheet == nil, !hidden.isEmpty {
                notice("\(path): the sheet '\(chosen.name)' is read, and not the hidden \(Self.list(hidden))")
            }
            reader = try SheetReader(chosen, of: book) { notice("\(path): \($0)") }
        } catch {
            throw error.located(path)
        }
    }

    public func next(into row: inout RowBuffer) throws(TableError) -> Bool {
        if let failure { throw failure }
        do throws(TableError) {
            isAtEnd = try !reader.next(into: &row)
            textBytes += row.text.count
            guard textBytes <= maximumTextBytes else {
                throw TableError("the sheet has more than \(maximumTextBytes) bytes of text")
            }
            return !isAtEnd
        } catch {
            failure = error.located(path)
            throw error.located(path)
        }
    }

    private static func sheet(_ name: String, of book: Workbook) throws(TableError) -> Workbook.Sheet {
        if let sheet = book.sheets.first(where: { $0.name.lowercased() == name.lowercased() }) { return sheet }
        // Numbers count the tabs that a spreadsheet shows, and then the hidden sheets.
        let tabs = book.sheets.filter(\.isVisible) + book.sheets.filter { !$0.isVisible }
        if let number = Int(name), number >= 1, number <= tabs.count { return tabs[number - 1] }
        throw TableError("there is no sheet '\(name)'; --sheet takes the name or number of one of \(list(tabs))")
    }

    private static func onlySheet(of book: Workbook) throws(TableError) -> Workbook.Sheet {
        let visible = book.sheets.filter { $0.isVisible && $0.part != nil }
        if book.sheets.count == 1, let sheet = visible.first { return sheet }
        var filled: [Workbook.Sheet] = []
        for sheet in visible {
            var row = RowBuffer()
            if try SheetReader(sheet, of: book, notice: { _ in }).next(into: &row) { filled.append(sheet) }
        }
        guard filled.count <= 1 else {
            throw TableError("the workbook has several sheets with content: \(list(filled)); choose one with --sheet")
        }
        if let sheet = filled.first { return sheet }
        let hidden = book.sheets.filter { !$0.isVisible }
        let hint = hidden.isEmpty ? "" : "; --sheet can choose a hidden one: \(list(hidden))"
        throw TableError("the workbook has no visible sheet with content" + hint)
    }

    private static func list(_ sheets: [Workbook.Sheet]) -> String {
        let names = sheets.prefix(30).map { "'\($0.name)'" }.joined(separator: ", ")
        return sheets.count > 30 ? "\(names) and \(sheets.count - 30) more" : names
    }
}
