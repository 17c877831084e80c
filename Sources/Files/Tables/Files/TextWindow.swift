import Basics

/// The part of a file's text that is being read, in UTF-8.
///
/// Its properties are used several times for each row, where checks of exclusive access would slow CSV down.
final class TextWindow {
    let file: UnpackedFile
    @exclusivity(unchecked) var text: [UInt8] = []
    /// Where the unread text begins, and the number of its line.
    @exclusivity(unchecked) var position = 0
    @exclusivity(unchecked) var line = 1
    /// `text` goes to the end of the file.
    @exclusivity(unchecked) private(set) var isComplete = false

    private let stream: UnpackedBytes
    private let decoder: TextDecoder
    private var piece = [UInt8](repeating: 0, count: 256 << 10)

    /// Reads the first piece.
    init(_ file: UnpackedFile) throws(TableError) {
        guard case .text(let stream) = file.content else {
            throw TableError("this is a workbook or a Parquet file, not lines of text", in: file.raw.path)
        }
        self.file = file
        self.stream = stream
        guard let decoder = file.options.encoding.map(TextDecoder.init(encoding:)) ?? TextDecoder() else {
            let name = file.options.encoding ?? ""
            throw TableError("'\(name)' is no encoding like windows-1251 or shift_jis", in: file.raw.path)
        }
        self.decoder = decoder
        try readOn()
        if file.options.format != .csv, let format = ForeignText.format(of: text) {
            throw TableError("this is \(format), which is not read; export the table as CSV, .xlsx or JSON", in: path)
        }
    }

    var path: String { file.raw.path }
    var place: String { "\(path): line \(line)" }
    var available: Int { text.count - position }

    /// Drops the text before `position` and appends the next piece.
    func readOn() throws(TableError) {
        text.removeSubrange(..<position)
        position = 0
        let count = try stream.read(into: &piece)
        try file.options.check(bytes: stream.count, of: path)
        isComplete = count == 0
        let wasGuessed = decoder.isGuessed
        do {
            try decoder.decode(piece[..<count], isLast: count < piece.count, into: &text)
        } catch {
            let advice =
                "save the file as UTF-8, or give --encoding: windows-1252 for Western Europe, windows-1250 for Central "
                + "Europe, windows-1251 for Cyrillic, or another"
            throw TableError("line \(line + error.line - 1) \(error.reason); \(advice)", in: path)
        }
        guard decoder.isGuessed, !wasGuessed, let name = decoder.encoding else { return }
        file.options.notice("\(path) is not UTF-8 and is read as \(name); --encoding changes that")
    }

    /// The byte at `position`. Nil at the end of the file.
    func peek() throws(TableError) -> UInt8? {
        while available == 0, !isComplete { try readOn() }
        return available > 0 ? text[position] : nil
    }

    /// The bytes from `position` to the next line end. Nil at the end of the file.
    func lineLength() throws(TableError) -> Int? {
        while true {
            if let end = text[position...].firstIndex(where: { $0 == 0x0A || $0 == 0x0D }) { return end - position }
            if isComplete { return available > 0 ? available : nil }
            guard available <= TableReader.maximumRowBytes else {
                throw TableError("line \(line) is longer than \(TableReader.maximumRowBytes) bytes", in: path)
            }
            try readOn()
        }
    }

    /// Moves past this many bytes and the line end after them.
    func skipLine(length: Int) throws(TableError) {
        position += length
        if try peek() == 0x0D { position += 1 }
        if try peek() == 0x0A { position += 1 }
        line += 1
    }
}
