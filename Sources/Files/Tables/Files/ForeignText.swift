/// Recognises texts that are no tables, and whose first line would pass for the header of a CSV file.
enum ForeignText {
    /// Such as "XML". Nil for any other text.
    static func format(of text: [UInt8]) -> String? {
        let start = String(decoding: text.drop { $0 <= 0x20 }.prefix(4_096), as: UTF8.self).lowercased()
        func begins(_ marks: String...) -> Bool { marks.contains(where: start.hasPrefix) }
        if begins("<!doctype html", "<html", "<table") { return "HTML" }
        if begins("ofxheader:", "<ofx>") { return "OFX" }
        if begins("!type:") { return "QIF" }
        // A bank may put lines of its own before the first statement.
        let firstLines = start.split(whereSeparator: \.isNewline).prefix(10)
        if begins("{1:f01") || firstLines.contains(where: { $0.hasPrefix(":20:") }) { return "a SWIFT statement" }
        // <DATE>,<AMOUNT> is a header.
        let hasTags = begins("<") && ["</", "/>", "xmlns"].contains { (mark: String) in start.contains(mark) }
        return begins("<?xml", "<!--") || hasTags ? "XML" : nil
    }
}
