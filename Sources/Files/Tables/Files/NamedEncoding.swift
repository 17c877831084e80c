import Glibc

/// Converts text that arrives in pieces to UTF-8, from an encoding that iconv knows.
final class NamedEncoding {
    /// Files under the names of the Asian standards usually have the additions of Windows. The others are Python's names.
    private static let aliases = [
        "shiftjis": "CP932", "sjis": "CP932", "gb2312": "GBK", "euckr": "CP949", "macroman": "MACINTOSH",
        "utf8sig": "UTF-8",
    ]

    let name: String
    private let converter: iconv_t
    /// Between pieces, the beginning of a character.
    private var input: [UInt8] = []
    private var output = [UInt8](repeating: 0, count: 64 << 10)

    init(_ name: String, path: String) throws(TableError) {
        self.name = name
        let key = TableReader.columnKey(name)
        // After a slash iconv takes options that drop characters.
        for spelling in [Self.aliases[key] ?? name, key]
        where !key.isEmpty && name.allSatisfy({ $0.isASCII && $0 != "/" }) {
            guard let opened = iconv_open("UTF-8", spelling), Int(bitPattern: opened) != -1 else { continue }
            converter = opened
            return
        }
        throw TableError("'\(name)' is no encoding like windows-1251 or shift_jis; iconv --list shows all", in: path)
    }

    deinit { iconv_close(converter) }

    /// Appends a piece; an empty one is the end. False if it is not valid: `text` then goes up to the fault.
    func convert(_ piece: ArraySlice<UInt8>, into text: inout [UInt8]) -> Bool {
        if piece.isEmpty, !input.isEmpty { return false }
        input += piece
        while true {
            var (left, room) = (input.count, output.count)
            let code = input.withUnsafeMutableBytes { input in
                output.withUnsafeMutableBytes { output in
                    // Without input, iconv writes a letter that it has kept for an accent that might follow.
                    var source = piece.isEmpty ? nil : input.baseAddress?.assumingMemoryBound(to: CChar.self)
                    var target = output.baseAddress?.assumingMemoryBound(to: CChar.self)
                    return iconv(converter, &source, &left, &target, &room) == -1 ? errno : 0
                }
            }
            text += output.dropLast(room)
            input.removeFirst(input.count - left)
            if code != E2BIG { return code == 0 || code == EINVAL }
        }
    }
}
