import CICU

/// Text that is not valid in its encoding, or whose encoding is not certain.
public struct UnreadableText: Error, Equatable, CustomStringConvertible {
    /// Counted from 1 at the beginning of the text that the decoder appends to.
    public let line: Int
    public let reason: String

    public var description: String { "line \(line) \(reason); save the file as UTF-8" }
}

/// Converts text that arrives in pieces to UTF-8, with ICU.
///
/// A byte-order mark names the encoding, or else the caller does. Otherwise the first piece that is not ASCII shows it: see
/// `EncodingGuess`.
public final class TextDecoder {
    /// Files under the names of the Asian standards usually have the additions of Windows. The last is Python's name.
    private static let meantEncodings: [String: String] = ["gb2312": "GBK", "euckr": "windows-949", "utf8sig": "UTF-8"]

    /// Nil while the text is ASCII.
    public private(set) var encoding: String?
    /// Whether it is ICU's guess, and not one of Unicode's encodings, which can't be mistaken.
    public private(set) var isGuessed = false
    private var converter: OpaquePointer?
    private var hasBegun = false

    public init() {}

    /// Nil if ICU knows no encoding of this name.
    public convenience init?(encoding name: String) {
        self.init()
        let key = name.lowercased().filter { $0.isLetter || $0.isNumber }
        guard use(Self.meantEncodings[key] ?? name) else { return nil }
    }

    deinit { redoubt_close_converter(converter) }

    /// A whole text in UTF-8, without its byte-order mark.
    public static func utf8(of bytes: [UInt8]) throws(UnreadableText) -> [UInt8] {
        var text: [UInt8] = []
        try TextDecoder().decode(bytes[...], isLast: true, into: &text)
        return text
    }

    /// Appends the next piece. A byte-order mark must be whole in the first.
    public func decode(_ piece: ArraySlice<UInt8>, isLast: Bool, into text: inout [UInt8]) throws(UnreadableText) {
        let piece = exchange(&hasBegun, with: true) ? piece : withoutMark(piece)
        if encoding == nil {
            // Zeros are part of the other encodings of Unicode.
            guard let first = piece.firstIndex(where: { $0 == 0 || $0 >= 0x80 }) else { return text += piece }
            guard let name = EncodingGuess.certainName(of: piece, isLast: isLast), use(name) else {
                text += piece[..<first]
                throw Self.fault(atEndOf: text, "is not UTF-8, and its encoding is not certain")
            }
            isGuessed = !name.hasPrefix("UTF")
        }
        // No byte becomes more than three, and a character of the last piece may end here.
        let room = 3 * piece.count + 16
        var isValid = true
        text += [UInt8](unsafeUninitializedCapacity: room) { target, length in
            length = room
            isValid = piece.withUnsafeBytes {
                redoubt_convert(converter, $0.baseAddress, $0.count, isLast, target.baseAddress, &length)
            }
        }
        guard isValid else { throw Self.fault(atEndOf: text, "is not valid \(encoding ?? "text")") }
    }

    private func use(_ name: String) -> Bool {
        guard let opened = redoubt_open_converter(name) else { return false }
        redoubt_close_converter(exchange(&converter, with: opened))
        encoding = name
        return true
    }

    private func withoutMark(_ piece: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var length: Int32 = 0
        let head = Array(piece.prefix(4))
        // The mark of UTF-7 is plain ASCII, with which a text may begin by chance.
        guard head.contains(where: { $0 >= 0x80 }),
            let name = redoubt_marked_encoding(head, Int32(head.count), &length),
            use(String(cString: name))
        else { return piece }
        return piece.dropFirst(Int(length))
    }

    private static func fault(atEndOf text: [UInt8], _ reason: String) -> UnreadableText {
        UnreadableText(line: 1 + text.count { $0 == UInt8(ascii: "\n") }, reason: reason)
    }
}
