import Foundation
import Tables

/// The parts of a workbook, which a test can change before it reads them.
struct WorkbookFixture {
    struct Reading {
        var rows: [[String]] = []
        var types: [[CellType]] = []
        var lines: [Int] = []
        var faults: [String] = []
        var notices: [String] = []
    }

    var parts: [String: String] = [:]

    /// - Parameters:
    ///   - sheets: the rows of each sheet. Their names are S1, S2 and so on.
    ///   - formats: those of the styles from 1, each a code or "id 14".
    init(_ sheets: String..., hidden: Int = 0, strings: [String] = [], formats: [String] = [], settings: String = "") {
        func link(_ id: String, _ type: String, _ target: String) -> String {
            let base = "http://purl.oclc.org/ooxml/officeDocument/relationships"
            return "<Relationship Id='\(id)' Type='\(base)/\(type)' Target='\(target)'/>"
        }
        var links = link("a", "styles", "/xl/looks.xml") + link("b", "sharedStrings", "../xl/Texts.xml")
        var (tabs, codes, styles) = ("", "", "<xf/>")
        for (number, rows) in zip(1..., sheets) {
            parts["xl/\(number).xml"] = "<worksheet><sheetData>\(rows)</sheetData></worksheet>"
            links += link("r\(number)", "worksheet", "\(number).xml")
            tabs += "<sheet name='S\(number)' r:id='r\(number)' state='\(number == hidden ? "hidden" : "visible")'/>"
        }
        for (id, code) in zip(164..., formats) {
            codes += "<numFmt numFmtId='\(id)' formatCode='\(code)'/>"
            styles += "<xf numFmtId='\(code.hasPrefix("id ") ? String(code.dropFirst(3)) : String(id))'/>"
        }
        parts["_rels/.rels"] = "<Relationships>\(link("a", "officeDocument", "xl/book.xml"))</Relationships>"
        parts["xl/_rels/book.xml.rels"] = "<Relationships>\(links)</Relationships>"
        parts["xl/book.xml"] = "<workbook xmlns:r='urn:r'>\(settings)<sheets>\(tabs)</sheets></workbook>"
        parts["xl/looks.xml"] = "<styleSheet><numFmts>\(codes)</numFmts><cellXfs>\(styles)</cellXfs></styleSheet>"
        parts["xl/texts.xml"] = "<sst>\(strings.map { "<si>\($0)</si>" }.joined())</sst>"
    }

    var files: [(name: String, bytes: [UInt8])] { parts.sorted { $0.key < $1.key }.map { ($0, Array($1.utf8)) } }

    func read(sheet: String? = nil, maximumBytes: Int? = nil) throws -> Reading {
        try Self.read(TableFixture.zip(files), sheet: sheet, maximumBytes: maximumBytes)
    }

    /// Empty if the workbook can be read.
    func refusal(sheet: String? = nil, maximumBytes: Int? = nil) -> String {
        do { _ = try read(sheet: sheet, maximumBytes: maximumBytes) } catch { return "\(error)" }
        return ""
    }

    static func withFile<Value>(_ bytes: [UInt8], _ body: (Int32) throws -> Value) throws -> Value {
        let file = try TemporaryFile()
        try bytes.withUnsafeBytes { try file.append($0) }
        return try withExtendedLifetime(file) { try body(file.descriptor) }
    }

    static func read(_ archive: [UInt8], sheet: String? = nil, maximumBytes: Int? = nil) throws -> Reading {
        try withFile(archive) { descriptor in
            var reading = Reading()
            let source = try WorkbookRows(
                descriptor: descriptor, path: "a.xlsx", sheet: sheet, maximumBytes: maximumBytes
            ) { reading.notices.append($0) }
            var row = RowBuffer()
            while try source.next(into: &row) {
                let cells = cells(of: row)
                reading.rows.append(cells.map(\.text))
                reading.types.append(cells.map(\.type))
                reading.lines.append(row.line)
                if let fault = row.fault { reading.faults.append(fault) }
                row.clear()
            }
            return reading
        }
    }

    /// What the source wrote, before a `TableReader` looks for the header and fills short rows.
    private static func cells(of row: RowBuffer) -> [(text: String, type: CellType)] {
        func field<Value>(_ name: String, _ owner: Any) -> Value {
            Mirror(reflecting: owner).descendant(name) as! Value
        }
        let text: [UInt8] = field("text", row)
        return (field("cells", row) as [Any]).map { cell in
            let range: Range<Int> = field("start", cell)..<field("end", cell)
            return (String(decoding: text[range], as: UTF8.self), field("type", cell))
        }
    }
}
