public import Basics

/// 32 secret bytes from which the keys that encrypt records are derived.
public struct SealingKey: Sendable, CustomStringConvertible {
    public static let byteCount = 32

    let bytes: [UInt8]
    public let keyID: KeyID

    /// `bytes` must be 32.
    public init(bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "a sealing key has 32 bytes")
        self.bytes = bytes
        let hash = SHA256Digest(of: Array("redoubt key id".utf8) + bytes).bytes
        keyID = KeyID(rawValue: hash.prefix(4).reduce(0) { $0 << 8 | UInt32($1) })
    }

    /// Reads 64 hexadecimal digits, with or without white space around them, from a file that only its owner may access.
    public static func load(path: String) throws(SecurityError) -> SealingKey {
        try SealingKey(try text(ofFile: path), path: path)
    }

    static func text(ofFile path: String) throws(SecurityError) -> String {
        let bytes = try KeyFile.read(path, isSecret: true) { SecurityError.keyFile(path: path, reason: $0) }
        return (try? TypedText.string(of: bytes)) ?? ""
    }

    /// - Parameter path: for errors.
    init(_ text: String, path: String) throws(SecurityError) {
        let words = text.split(whereSeparator: \.isWhitespace)
        let digits = words.first?.compactMap(\.hexDigitValue) ?? []
        guard words.count == 1, digits.count == 2 * Self.byteCount, words[0].utf8.count == digits.count else {
            throw .keyFile(path: path, reason: "must hold \(2 * Self.byteCount) hexadecimal digits and nothing else")
        }
        self.init(
            bytes: stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) })
    }

    /// Only the key's id, so that a printed key remains secret.
    public var description: String { "sealing key \(keyID)" }
}

/// A key's public id: the first four bytes of its hash.
public struct KeyID: Hashable, Sendable, CustomStringConvertible {
    /// The four bytes in big-endian order.
    public let rawValue: UInt32

    public init(rawValue: UInt32) { self.rawValue = rawValue }

    /// Nil unless the text has eight hexadecimal digits.
    public init?(_ text: String) {
        guard text.utf8.count == 8, text.allSatisfy(\.isHexDigit), let number = UInt32(text, radix: 16) else {
            return nil
        }
        rawValue = number
    }

    /// Eight hexadecimal digits.
    public var description: String {
        let digits = String(rawValue, radix: 16)
        return String(repeating: "0", count: 8 - digits.utf8.count) + digits
    }
}

extension KeyID: ByteCodable {
    public static let minimumByteCount = 4
    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { rawValue = try reader.read() }
}
