public import Basics

/// A model's id, which `DetectionModel` derives from its content: 64 bits, written as 16 hexadecimal digits.
public struct ModelID: Hashable, Comparable, Sendable, CustomStringConvertible {
    private static let digitCount = 16

    public let rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Nil unless `text` is the written form; capital letters are accepted.
    public init?(_ text: some StringProtocol) {
        guard text.utf8.count == Self.digitCount,
            text.utf8.allSatisfy({ $0 != UInt8(ascii: "+") && $0 != UInt8(ascii: "-") }),
            let number = UInt64(text, radix: 16)
        else { return nil }
        rawValue = number
    }

    public static func < (left: ModelID, right: ModelID) -> Bool { left.rawValue < right.rawValue }

    public var description: String {
        let digits = String(rawValue, radix: 16)
        return String(repeating: "0", count: Self.digitCount - digits.utf8.count) + digits
    }
}

extension ModelID: ByteCodable {
    public static var minimumByteCount: Int { 8 }
    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }
    public init(from reader: inout ByteReader) throws(MalformedBytes) { rawValue = try reader.read() }
}
