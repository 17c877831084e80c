/// Reads a file line by line: plain or packed, in any encoding, with any line ends. Blank lines are skipped.
public final class LineReader {
    private let window: TextWindow

    /// - Parameter path: "-" is standard input.
    public init(path: String, options: FileOptions = FileOptions()) throws(TableError) {
        window = try TextWindow(UnpackedFile(RawFile(path: path), options: options))
    }

    /// The number of the line that was read last.
    public var line: Int { window.line - 1 }

    /// Bytes read from the file, as they are in it.
    public var consumedBytes: Int { window.file.consumedBytes }

    /// The next line in UTF-8, without its line end. Nil at the end of the file.
    public func next() throws(TableError) -> [UInt8]? {
        while let length = try window.lineLength() {
            let content = Array(window.text[window.position..<window.position + length])
            try window.skipLine(length: length)
            if content.contains(where: { $0 > 0x20 }) { return content }
        }
        return nil
    }
}
