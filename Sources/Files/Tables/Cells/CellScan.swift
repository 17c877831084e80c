/// Reads the bytes of a cell from left to right. What is not found is not consumed.
struct CellScan {
    private let cell: UnsafeRawBufferPointer
    var position = 0

    init(_ cell: UnsafeRawBufferPointer) { self.cell = cell }

    var isAtEnd: Bool { position == cell.count }

    /// Zero after the end.
    func peek(_ distance: Int = 0) -> UInt8 { position + distance < cell.count ? cell[position + distance] : 0 }

    func bytes(from start: Int) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: cell[start..<position]) }

    mutating func rest() -> UnsafeRawBufferPointer {
        let start = position
        position = cell.count
        return bytes(from: start)
    }

    /// Takes an ASCII character. A small letter also matches its capital.
    mutating func take(_ character: Unicode.Scalar) -> Bool {
        let byte = peek()
        guard UInt32(byte &- 0x41 < 26 ? byte | 0x20 : byte) == character.value else { return false }
        position += 1
        return true
    }

    /// Takes a text that no letter follows.
    mutating func take(word: StaticString) -> Bool {
        var scan = self
        for index in 0..<word.utf8CodeUnitCount where !scan.take(Unicode.Scalar(word.utf8Start[index])) { return false }
        guard !scan.isAtLetter else { return false }
        self = scan
        return true
    }

    mutating func takeDecimalMark() -> Bool { take(".") || take(",") }

    /// Takes spaces, also no-break, narrow and invisible ones.
    @discardableResult
    mutating func spaces() -> Bool {
        let start = position
        while true {
            switch peek() {
            case 0x20, 0x09: position += 1
            case 0xC2 where peek(1) == 0xA0: position += 2
            case 0xE2 where peek(1) == 0x80 && (peek(2) & 0xF0 == 0x80 || peek(2) == 0xAF): position += 3
            default: return position > start
            }
        }
    }

    mutating func digits() -> UnsafeRawBufferPointer {
        let start = position
        while peek() &- 0x30 < 10 { position += 1 }
        return bytes(from: start)
    }

    /// Takes a whole run of digits if it has such a length, at most 19.
    mutating func number(_ lengths: ClosedRange<Int>) -> Int? {
        var count = 0
        var value = 0
        while peek(count) &- 0x30 < 10 {
            value = value &* 10 &+ Int(peek(count) & 15)
            count += 1
        }
        guard lengths.contains(count), value >= 0 else { return nil }
        position += count
        return value
    }

    /// ASCII letters and those of Latin-1 count.
    var isAtLetter: Bool { (peek() | 0x20) &- 0x61 < 26 || (peek() == 0xC3 && peek(1) >= 0x80) }

    /// Takes a run of letters if `words` has its `key`.
    mutating func word(in words: [UInt128: Int]) -> Int? {
        var scan = self
        while scan.isAtLetter { scan.position += scan.peek() == 0xC3 ? 2 : 1 }
        guard scan.position > position, let value = words[Self.key(scan.bytes(from: position))] else { return nil }
        self = scan
        return value
    }

    /// A word of less than 16 bytes as a number that is the same for either letter case.
    static func key(_ word: some Sequence<UInt8>) -> UInt128 { word.reduce(0) { $0 << 8 | UInt128($1 | 0x20) } }
}
