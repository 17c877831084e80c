public import Basics

/// The rules that fired on a payment, live or in shadow, by their positions in the text. It allocates nothing.
public struct FiredRules: Sendable, Equatable {
    private var bits = SIMD4<UInt64>.zero

    public init() {}

    public var isEmpty: Bool { bits == SIMD4<UInt64>.zero }

    mutating func insert(_ position: Int) {
        let (word, bit) = position.quotientAndRemainder(dividingBy: 64)
        bits[word] |= UInt64(1) << bit
    }

    mutating func formUnion(_ other: FiredRules) { bits |= other.bits }

    /// Removes the lowest position.
    public mutating func popFirst() -> Int? {
        for word in 0..<4 where bits[word] != 0 {
            let value = bits[word]
            bits[word] = value & (value - 1)
            return word * 64 + value.trailingZeroBitCount
        }
        return nil
    }

    /// - Parameter program: the one that judged the payment.
    public func rules(of program: RuleProgram) -> [RuleDescription] {
        var (rest, found) = (self, [RuleDescription]())
        while let position = rest.popFirst() { found.append(program.rules[position]) }
        return found
    }
}

/// A byte for each position, rising, and one for the end.
extension FiredRules: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        var rest = self
        while let position = rest.popFirst() { writer.write(UInt8(position)) }
        writer.write(UInt8.max)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init()
        var (last, position) = (-1, Int(try reader.read(UInt8.self)))
        while position != Int(UInt8.max) {
            guard position > last, position < RuleProgram.maximumRules else {
                throw MalformedBytes(offset: reader.offset - 1, reason: "not the position of a further rule")
            }
            insert(position)
            (last, position) = (position, Int(try reader.read(UInt8.self)))
        }
    }
}
