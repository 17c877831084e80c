/// The sheets of a workbook, and what their cells share.
final class Workbook {
    struct Sheet {
        let name: String
        let isVisible: Bool
        /// Nil for a sheet without cells, such as a chart.
        let part: String?
    }

    /// The type is the last word of its URL, which strict and transitional OOXML have in common.
    private typealias Link = (id: String?, type: Substring?, part: String)

    let archive: WorkbookArchive
    private(set) var sheets: [Sheet] = []
    private(set) var strings = SharedStrings()
    private(set) var formats: [SheetFormat] = []
    private(set) var countsFrom1904 = false
    /// The writer leaves it to the next program to calculate the formulas.
    private(set) var isUncalculated = false

    init(_ archive: WorkbookArchive) throws(TableError) {
        self.archive = archive
        let main = try links(of: "").first { $0.type == "officeDocument" }?.part ?? "xl/workbook.xml"
        guard !main.hasSuffix(".bin") else { throw TableError("this is an .xlsb workbook; save it as .xlsx or CSV") }
        let links = try links(of: main)
        try readSheets(open(main, root: "workbook"), links)
        // Either part may be missing as long as no cell needs it.
        if let part = try archive.part(links.first { $0.type == "styles" }?.part ?? "xl/styles.xml") {
            formats = try SheetFormat.read(styles: XMLCursor(part, root: "styleSheet"))
        }
        if formats.isEmpty { formats = [.plain] }
        if let part = try archive.part(links.first { $0.type == "sharedStrings" }?.part ?? "xl/sharedStrings.xml") {
            try strings.read(XMLCursor(part, root: "sst"))
        }
    }

    func open(_ name: String, root: XMLName) throws(TableError) -> XMLCursor {
        guard let part = try archive.part(name) else { throw .damagedWorkbook("\(name) is missing") }
        return try XMLCursor(part, root: root)
    }

    private func readSheets(_ xml: XMLCursor, _ links: [Link]) throws(TableError) {
        while let element = try xml.child(of: 1) {
            if element == "workbookPr" { countsFrom1904 = xml.flag("date1904") }
            if element == "calcPr" { isUncalculated = xml.flag("fullCalcOnLoad") }
            while element == "sheets", try xml.find("sheet", in: 2) {
                guard sheets.count < 1_000 else { throw TableError("the workbook has more than 1,000 sheets") }
                var name = Array(try (xml.string("name") ?? "").utf8)
                EscapedText.decode(&name)
                let id = try xml.string("id")
                let isVisible = try xml.string("state") ?? "visible" == "visible"
                let link = links.first { $0.id == id }
                guard link != nil || !isVisible else { throw .damagedWorkbook("sheet \(sheets.count + 1) is missing") }
                let part = link?.type == "worksheet" ? link?.part : nil
                sheets.append(Sheet(name: String(decoding: name, as: UTF8.self), isVisible: isVisible, part: part))
            }
        }
    }

    /// The parts that a part refers to. They are only ever looked for in the archive.
    private func links(of name: String) throws(TableError) -> [Link] {
        var folder = name.split(separator: "/")
        let file = folder.popLast() ?? ""
        guard let part = try archive.part((folder + ["_rels", "\(file).rels"]).joined(separator: "/")) else {
            return []
        }
        let xml = try XMLCursor(part, root: "Relationships")
        var links: [Link] = []
        while try xml.find("Relationship", in: 1) {
            guard links.count < 5_000 else { throw TableError("the workbook refers to more than 5,000 parts") }
            let target = try xml.string("Target") ?? ""
            var path = target.hasPrefix("/") ? [] : folder
            for step in target.split(whereSeparator: { $0 == "/" || $0 == "\\" }) where step != "." {
                if step == ".." { _ = path.popLast() } else { path.append(step) }
            }
            let type = try xml.string("Type")?.split(separator: "/").last
            links.append((try xml.string("Id"), type, path.joined(separator: "/")))
        }
        return links
    }
}
