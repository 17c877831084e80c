/// Tests of single bytes of UTF-8, for code that reads a text without decoding its characters.
enum ASCIIByte {
    /// A small letter differs from its capital only in this bit.
    static let lowercaseBit: UInt8 = 0x20
    /// The control character DEL. All others come before the space.
    private static let delete: UInt8 = 0x7F

    static func isDigit(_ byte: UInt8) -> Bool { byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9") }

    static func isControl(_ byte: UInt8) -> Bool { byte < UInt8(ascii: " ") || byte == delete }
}
