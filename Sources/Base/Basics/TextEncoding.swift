/// The encodings in which people save text: UTF-8 and UTF-16, with or without a byte-order mark, Windows-1252, and
/// Latin-1, which differs from it only in control characters.
public enum TextEncoding {
    /// The same text in UTF-8, without a byte-order mark.
    public static func utf8(of text: [UInt8]) throws(UnreadableText) -> [UInt8] {
        var text = text
        var decoder = TextDecoder()
        try decoder.decode(&text, from: 0, isLast: true)
        return text
    }
}

/// Text in none of the encodings of `TextEncoding`, or in several.
public struct UnreadableText: Error, Equatable, CustomStringConvertible {
    /// Counted from 1 at the beginning of the bytes that were given.
    public let line: Int
    public let reason: String

    public var description: String { "line \(line) \(reason)" }
}

/// Converts text that arrives in pieces to UTF-8. Pieces that are UTF-8 already are checked and not copied.
public struct TextDecoder: Sendable {
    private enum Encoding {
        case utf8, utf16LittleEndian, utf16BigEndian, windows1252
    }

    /// Nil while the text is ASCII.
    private var encoding: Encoding?
    private var hasBegun = false
    /// The beginning of a character whose other bytes come with the next piece.
    private var rest: [UInt8] = []

    public init() {}

    /// Converts the bytes from `start` on, in place. They continue those of the last call.
    ///
    /// - Parameter isLast: no other piece follows.
    public mutating func decode(_ text: inout [UInt8], from start: Int, isLast: Bool) throws(UnreadableText) {
        if !rest.isEmpty {
            text.insert(contentsOf: rest, at: start)
            rest = []
        }
        if !hasBegun {
            guard isLast || text.count - start >= 3 else { return hold(text.count - start, of: &text) }
            hasBegun = true
            begin(&text, from: start)
        }
        switch encoding {
        case .utf16LittleEndian, .utf16BigEndian: try decodeUTF16(&text, from: start, isLast: isLast)
        default: try decodeBytes(&text, from: start, isLast: isLast)
        }
    }

    private mutating func hold(_ count: Int, of text: inout [UInt8]) {
        rest = Array(text.suffix(count))
        text.removeLast(count)
    }

    /// Reads and removes a byte-order mark. Without one, UTF-16 shows by the zero in its first character.
    private mutating func begin(_ text: inout [UInt8], from start: Int) {
        let first = text[start...].prefix(3)
        var mark = 0
        if first.elementsEqual([0xEF, 0xBB, 0xBF]) {
            (encoding, mark) = (.utf8, 3)
        } else if first.starts(with: [0xFF, 0xFE]) {
            (encoding, mark) = (.utf16LittleEndian, 2)
        } else if first.starts(with: [0xFE, 0xFF]) {
            (encoding, mark) = (.utf16BigEndian, 2)
        } else if first.count >= 2, (first[start] == 0) != (first[start + 1] == 0) {
            encoding = first[start] == 0 ? .utf16BigEndian : .utf16LittleEndian
        }
        text.removeSubrange(start..<start + mark)
    }

    // MARK: Encodings with bytes

    private mutating func decodeBytes(_ text: inout [UInt8], from start: Int, isLast: Bool) throws(UnreadableText) {
        let survey = text.withUnsafeBufferPointer { UTF8Survey($0, from: start, isLast: isLast) }
        if survey.cut > 0 { hold(survey.cut, of: &text) }
        guard let first = survey.first else { return }
        // By chance two letters of Windows-1252 can be one of UTF-8, but hardly ever in most places.
        let found: Encoding = survey.strays > survey.characters ? .windows1252 : .utf8
        guard encoding == nil || encoding == found, found == .windows1252 || survey.strays == 0 else {
            throw Self.unreadable(
                text, at: survey.firstStray ?? first, "is not in the encoding of the rest; save the file as UTF-8")
        }
        encoding = found
        if found == .windows1252 { try decodeWindows1252(&text, from: start) }
    }

    /// The characters of the bytes from 0x80 to 0x9F; zero if there is none.
    private static let windows1252: [UInt16] = [
        0x20AC, 0, 0x201A, 0x0192, 0x201E, 0x2026, 0x2020, 0x2021, 0x02C6, 0x2030, 0x0160, 0x2039, 0x0152, 0, 0x017D,
        0, 0, 0x2018, 0x2019, 0x201C, 0x201D, 0x2022, 0x2013, 0x2014, 0x02DC, 0x2122, 0x0161, 0x203A, 0x0153, 0,
        0x017E, 0x0178,
    ]

    private func decodeWindows1252(_ text: inout [UInt8], from start: Int) throws(UnreadableText) {
        var converted: [UInt8] = []
        converted.reserveCapacity((text.count - start) * 9 / 8)
        var accents = 0
        for position in start..<text.count {
            let byte = text[position]
            accents = byte >= 0xC0 ? accents + 1 : 0
            let character = 0x80...0x9F ~= byte ? Self.windows1252[Int(byte) - 0x80] : UInt16(byte)
            // No word has five accents in a row. In the encodings of Cyrillic, Greek or Chinese, such bytes are plain
            // letters.
            guard character > 0 || byte == 0, accents < 5 else {
                throw Self.unreadable(text, at: position, "is neither UTF-8 nor Windows-1252; save the file as UTF-8")
            }
            Self.append(UInt32(character), to: &converted)
        }
        text.replaceSubrange(start..., with: converted)
    }

    // MARK: UTF-16

    private mutating func decodeUTF16(_ text: inout [UInt8], from start: Int, isLast: Bool) throws(UnreadableText) {
        let high = encoding == .utf16BigEndian ? 0 : 1
        func unit(_ position: Int) -> UInt32 { UInt32(text[position + high]) << 8 | UInt32(text[position + 1 - high]) }
        var converted: [UInt8] = []
        converted.reserveCapacity((text.count - start) / 2)
        var position = start
        while position + 2 <= text.count {
            let first = unit(position)
            if first & 0xF800 != 0xD800 {
                Self.append(first, to: &converted)
                position += 2
                continue
            }
            guard position + 4 <= text.count else { break }
            let second = unit(position + 2)
            guard first < 0xDC00, second & 0xFC00 == 0xDC00 else {
                throw Self.unreadable(text, at: position, "is not valid UTF-16")
            }
            Self.append(0x10000 + (first & 0x3FF) << 10 + second & 0x3FF, to: &converted)
            position += 4
        }
        guard position == text.count || !isLast else {
            throw Self.unreadable(text, at: position, "ends within a character")
        }
        rest = Array(text[position...])
        text.replaceSubrange(start..., with: converted)
    }

    // MARK: Both

    private static func append(_ scalar: UInt32, to text: inout [UInt8]) {
        func tail(_ shift: UInt32) -> UInt8 { 0x80 | UInt8(scalar >> shift & 0x3F) }
        switch scalar {
        case ..<0x80: text.append(UInt8(scalar))
        case ..<0x800: text += [0xC0 | UInt8(scalar >> 6), tail(0)]
        case ..<0x10000: text += [0xE0 | UInt8(scalar >> 12), tail(6), tail(0)]
        default: text += [0xF0 | UInt8(scalar >> 18), tail(12), tail(6), tail(0)]
        }
    }

    private static func unreadable(_ text: [UInt8], at position: Int, _ reason: String) -> UnreadableText {
        UnreadableText(line: 1 + text[..<position].count { $0 == UInt8(ascii: "\n") }, reason: reason)
    }
}

/// How much of a text is UTF-8 beyond ASCII, and how much is not UTF-8.
private struct UTF8Survey {
    /// Valid characters of several bytes.
    private(set) var characters = 0
    /// Bytes that belong to no valid character.
    private(set) var strays = 0
    /// Where the first of either is.
    private(set) var first: Int?
    private(set) var firstStray: Int?
    /// Bytes at the end that may begin a character of the next piece.
    private(set) var cut = 0

    init(_ text: UnsafeBufferPointer<UInt8>, from start: Int, isLast: Bool) {
        var position = start
        while position < text.count {
            let isASCII =
                position + 8 <= text.count
                && UnsafeRawPointer(text.baseAddress! + position).loadUnaligned(as: UInt64.self)
                    & 0x8080_8080_8080_8080 == 0
            if isASCII {
                position += 8
            } else if text[position] < 0x80 {
                position += 1
            } else {
                let length = Self.length(text, at: position)
                if length > text.count - position, !isLast {
                    cut = text.count - position
                    return
                }
                first = first ?? position
                if length > 0, length <= text.count - position {
                    characters += 1
                    position += length
                } else {
                    strays += 1
                    firstStray = firstStray ?? position
                    position += 1
                }
            }
        }
    }

    /// Bytes of the character that begins here (Unicode, table 3-7), also if the text ends within it. Zero if none does.
    private static func length(_ text: UnsafeBufferPointer<UInt8>, at position: Int) -> Int {
        let second: ClosedRange<UInt8>
        let length: Int
        switch text[position] {
        case 0xC2...0xDF: (length, second) = (2, 0x80...0xBF)
        case 0xE0: (length, second) = (3, 0xA0...0xBF)
        case 0xED: (length, second) = (3, 0x80...0x9F)
        case 0xE1...0xEF: (length, second) = (3, 0x80...0xBF)
        case 0xF0: (length, second) = (4, 0x90...0xBF)
        case 0xF1...0xF3: (length, second) = (4, 0x80...0xBF)
        case 0xF4: (length, second) = (4, 0x80...0x8F)
        default: return 0
        }
        for place in position + 1..<min(position + length, text.count) {
            guard (place == position + 1 ? second : 0x80...0xBF).contains(text[place]) else { return 0 }
        }
        return length
    }
}
