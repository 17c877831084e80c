/// Reads a file line by line: plain, gzip or zip, in any usual encoding. Blank lines are skipped.
public final class LineReader {
    private let path: String
    private let file: UnpackedFile
    private var text: [UInt8] = []
    private var position = 0
    private var isComplete = false
    /// The number of the line that was read last.
    public private(set) var line = 0

    /// - Parameter path: "-" is standard input.
    public init(path: String) throws(TableError) {
        self.path = path
        file = try UnpackedFile(path: path)
    }

    /// Bytes read from the file, as they are in it.
    public var consumedBytes: Int { file.consumedBytes }

    /// The next line in UTF-8, without its line feed. Nil at the end of the file.
    public func next() throws(TableError) -> [UInt8]? {
        while position < text.count || !isComplete {
            guard let end = text[position...].firstIndex(of: 0x0A) ?? (isComplete ? text.count : nil) else {
                try readOn()
                continue
            }
            let content = Array(text[position..<end])
            position = min(end + 1, text.count)
            line += 1
            if content.contains(where: { $0 > 0x20 }) { return content }
        }
        return nil
    }

    private func readOn() throws(TableError) {
        guard text.count - position <= TableReader.maximumRowBytes else {
            throw TableError("line \(line + 1) is longer than \(TableReader.maximumRowBytes) bytes", in: path)
        }
        text.removeSubrange(..<position)
        position = 0
        isComplete = try !file.read(into: &text, line: line + 1)
    }
}
