/// Finds the text of each row in a JSON file: lines, objects one after another, arrays, or the pages of an API such as
/// `{"object": "list", "data": […]}`. It counts brackets, and leaves the checking of a row to `JSONObjectReader`.
final class JSONSplitter {
    private enum Layout { case lines, objects, arrays, pages }

    private struct Extent {
        var bytes = 0
        var lines = 0
        /// The brackets and quotes are closed.
        var isWhole = false
        /// How many bytes lead up to the content of the first member that is an array.
        var array: Int?

        var isTooLong: Bool { bytes > TableReader.maximumRowBytes }
    }

    /// A page may have any rows under these keys, and objects under others.
    private static let listKeys: Set = [
        "data", "items", "results", "rows", "records", "value", "entries", "payments", "transactions", "charges",
        "refunds", "disputes", "labels",
    ]
    /// An object with any other key is a row, which may well have `items` of its own.
    private static let pageKeys: Set = [
        "object", "url", "hasmore", "count", "size", "total", "totalcount", "totalitems", "totalpages", "page", "limit",
        "offset", "next", "nextpage", "previous", "cursor", "nextcursor", "links", "meta", "pagination", "schema",
    ]
    private static let mostArraysBeforeRows = 8
    /// Parts of keys which show that the only object of a file is a row.
    private static let rowKeyParts = [
        "amount", "price", "currency", "customer", "user", "merchant", "label", "reference", "transaction", "email",
        "domain", "value", "fields",
    ]

    let window: TextWindow
    private let notice: (String) -> Void
    private var layout = Layout.objects
    private var isInArray = false
    private var needsComma = false
    /// The last page says that another follows.
    private var hasMore = false
    /// The page has keys of its own maker beside the rows.
    private var mayHaveOtherKeys = false

    /// Whether a text begins as JSON does. A title or a header of CSV may begin with a bracket too.
    static func begins(_ window: TextWindow) -> Bool {
        let start = Array(window.text[endOfComments(window.text)...].lazy.filter { $0 > 0x20 }.prefix(2))
        let isNamed = window.path.lowercased().split(separator: ".").contains {
            ["json", "jsonl", "ndjson"].contains($0)
        }
        return (isNamed ? ["{", "["] : ["{\"", "{}", "[{", "[]", "[\"", "[["]).contains { start.starts(with: $0.utf8) }
    }

    /// Where the comment lines at the top of a text end.
    private static func endOfComments(_ text: [UInt8]) -> Int {
        var end = 0
        while case let rest = text[end...].drop(while: { $0 <= 0x20 }),
            ["#", "//", "--"].contains(where: { rest.starts(with: $0.utf8) })
        {
            end = rest.firstIndex { $0 == 0x0A || $0 == 0x0D } ?? text.count
        }
        return end
    }

    init(_ window: TextWindow, notice: @escaping (String) -> Void) throws(TableError) {
        self.window = window
        self.notice = notice
        window.position = Self.endOfComments(window.text)
        window.line += window.text[..<window.position].count { $0 == 0x0A }
        guard let first = try peek() else { throw TableError("the file is empty", in: window.path) }
        if first == "[" {
            layout = .arrays
        } else if try enterPage() {
            layout = .pages
        } else {
            let extent = try measure()
            if extent.lines == 0 || !extent.isWhole && !extent.isTooLong { layout = .lines }
            try reportUnreadArray(extent)
        }
    }

    var format: TableFormat { layout == .lines ? .ndjson : .json }

    /// Where the next row is in the window. Nil at the end.
    func next() throws(TableError) -> Range<Int>? {
        while let first = try peek() {
            if layout == .lines {
                return try take(measure(), mayBeOpen: true)
            } else if layout == .objects {
                return try take(measure())
            } else if !isInArray {
                guard try layout == .pages ? enterPage() : first == "[" else {
                    throw fault("other text follows the rows")
                }
                if layout == .arrays { window.position += 1 }
                isInArray = true
            } else if first == "]" {
                window.position += 1
                (isInArray, needsComma) = (false, false)
                if layout == .pages { try leavePage() }
            } else if needsComma {
                guard first == "," else { throw fault("expected a comma or ]") }
                window.position += 1
                needsComma = false
            } else {
                needsComma = true
                return try take(measure())
            }
        }
        guard !isInArray else { throw fault("the array is not closed; is the file cut?") }
        if hasMore { notice("\(window.path) has only a part of a list: has_more is true on its last page") }
        return nil
    }

    // MARK: Pages

    /// Moves to the first row of a page. False if there is no page here.
    private func enterPage() throws(TableError) -> Bool {
        let extent = try measurePage()
        guard let length = extent.array else { return false }
        let isAlone = try isAlone(extent)
        let text = window.text[window.position...]
        guard let head = Self.members(Array(text.prefix(length)) + "]}".utf8), let list = head.last?.key else {
            return false
        }
        let first = text.dropFirst(length).first { $0 > 0x20 }
        let hasObjects = first == UInt8(ascii: "{")
        // The last page may be empty.
        guard Self.listKeys.contains(list) || hasObjects || layout == .pages && first == UInt8(ascii: "]") else {
            return false
        }
        let all = (extent.isWhole ? Self.members(Array(text.prefix(extent.bytes))) : nil) ?? head
        let others = all.filter { $0.key != list && !Self.pageKeys.contains($0.key) }
        // An object with further keys is no row if it is too long for one, or if it is alone and names no payment.
        let isWrapper = extent.isTooLong || isAlone && !others.contains { Self.isRowKey($0.key) }
        guard others.isEmpty || hasObjects && isWrapper else { return false }
        mayHaveOtherKeys = !others.isEmpty
        hasMore = head.contains { $0 == ("hasmore", "true") }
        window.line += text.prefix(length).count { $0 == 0x0A }
        window.position += length
        isInArray = true
        return true
    }

    /// Measures an object up to the array that may hold rows. It passes arrays such as `"errors": []` and `"links": […]`.
    private func measurePage() throws(TableError) -> Extent {
        var extent = try measure()
        for _ in 0..<Self.mostArraysBeforeRows {
            let text = window.text[window.position...]
            guard let length = extent.array, let key = Self.members(Array(text.prefix(length)) + "]}".utf8)?.last?.key
            else { break }
            let isEmpty = text.dropFirst(length).first { $0 > 0x20 } == UInt8(ascii: "]")
            guard Self.pageKeys.contains(key) || isEmpty && !Self.listKeys.contains(key),
                case let later = try measure(arraysFrom: length), later.array != nil
            else { break }
            extent = later
        }
        return extent
    }

    /// Whether only white space follows the value. It may move the window.
    private func isAlone(_ extent: Extent) throws(TableError) -> Bool {
        while window.text[(window.position + extent.bytes)...].allSatisfy({ $0 <= 0x20 }) {
            guard !window.isComplete, window.available <= 2 * TableReader.maximumRowBytes else {
                return window.isComplete
            }
            try window.readOn()
        }
        return false
    }

    private static func isRowKey(_ key: String) -> Bool {
        ["id", "ip"].contains(key) || rowKeyParts.contains(where: key.contains)
    }

    /// The rows may lie deeper in the file's only object than a page has them.
    private func reportUnreadArray(_ extent: Extent) throws(TableError) {
        guard extent.isWhole, try isAlone(extent),
            let members = Self.members(Array(window.text[window.position...].prefix(extent.bytes))),
            !members.contains(where: { Self.isRowKey($0.key) }), members.contains(where: { $0.text.contains("[") })
        else { return }
        notice(
            "\(window.path) is read as one row. If an array in it holds the rows, keep only that, for example with jq")
    }

    private func leavePage() throws(TableError) {
        let extent = try measure(depth: 1)
        guard !extent.isTooLong else {
            throw TableError("much other data follows the rows; keep only their array", in: window.place)
        }
        let rest = try take(extent)
        guard let tail = Self.members(Array("{\"\":[]".utf8) + window.text[rest])?.dropFirst() else {
            throw fault("other text follows the rows")
        }
        // Another array may hold more rows.
        let others = tail.filter { !Self.pageKeys.contains($0.key) }
        if let other = others.first(where: { !mayHaveOtherKeys || $0.text.hasPrefix("[") && $0.text != "[]" }) {
            throw TableError(
                "the key '\(other.key.prefix(100))' follows the rows; keep only their array", in: window.place)
        }
        hasMore = hasMore || tail.contains { $0 == ("hasmore", "true") }
    }

    private static func members(_ object: [UInt8]) -> [(key: String, text: String)]? {
        object.withUnsafeBytes { try? JSONRows.members(of: $0) }?.map { (TableReader.columnKey($0.name), $0.text) }
    }

    // MARK: Text

    /// Skips white space, and control characters such as the one with which DOS ends a file.
    private func peek() throws(TableError) -> Unicode.Scalar? {
        while let byte = try window.peek() {
            if byte > 0x20 { return Unicode.Scalar(byte) }
            if byte == 0x0A || byte == 0x0D { try window.skipLine(length: 0) } else { window.position += 1 }
        }
        return nil
    }

    private func take(_ extent: Extent, mayBeOpen: Bool = false) throws(TableError) -> Range<Int> {
        guard !extent.isTooLong else {
            throw TableError("the row is longer than \(TableReader.maximumRowBytes) bytes", in: window.place)
        }
        guard extent.isWhole || mayBeOpen else { throw fault("a bracket or quote is not closed; is the file cut?") }
        guard extent.bytes > 0 else { throw fault("expected an object") }
        window.position += extent.bytes
        window.line += extent.lines
        return window.position - extent.bytes..<window.position
    }

    /// Measures the value at the window's position. It reads on if need be, but not far past the longest row.
    private func measure(depth: Int = 0, arraysFrom start: Int = 0) throws(TableError) -> Extent {
        while true {
            let extent = window.text.withUnsafeBufferPointer {
                Self.measure(
                    UnsafeBufferPointer(rebasing: $0[window.position...]), depth: depth, isLine: layout == .lines,
                    arraysFrom: start)
            }
            guard extent.bytes == window.available, !window.isComplete, !extent.isTooLong else { return extent }
            try window.readOn()
        }
    }

    /// - Parameter isLine: the value goes to the end of the line, or to an object that directly follows another.
    private static func measure(_ text: UnsafeBufferPointer<UInt8>, depth: Int, isLine: Bool, arraysFrom start: Int)
        -> Extent
    {
        var extent = Extent()
        var (depth, position) = (depth, 0)
        var (isInString, isEscaped) = (false, false)
        scan: while position < text.count {
            let byte = Unicode.Scalar(text[position])
            if byte == "\n" || byte == "\r" {
                if isLine || isInString || depth == 0 { break }
                if byte == "\r" || position == 0 || text[position - 1] != 0x0D { extent.lines += 1 }
            } else if isInString {
                isInString = isEscaped || byte != "\""
                isEscaped = !isEscaped && byte == "\\"
            } else {
                switch byte {
                case "\"": isInString = true
                case "{", "[":
                    if depth == 0, byte == "{", text[..<position].last(where: { $0 > 0x20 }) == 0x7D { break scan }
                    if depth == 1, byte == "[", extent.array == nil, position >= start { extent.array = position + 1 }
                    depth += 1
                case "}", "]", ",":
                    if depth == 0, !isLine { break scan }
                    if byte != "," { depth -= 1 }
                default: break
                }
            }
            position += 1
        }
        extent.bytes = position
        extent.isWhole = depth == 0 && !isInString
        return extent
    }

    private func fault(_ reason: String) -> TableError { TableError("not valid JSON: \(reason)", in: window.place) }
}
