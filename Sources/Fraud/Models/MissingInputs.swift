public import Basics
import Rules

/// The own inputs of a model that a payment has no value for, by their positions in the model.
///
/// Only the leader reads the inputs, so the log brings this to the other nodes: a bit for each input up to the last
/// missing one. It allocates nothing for the first 128 inputs.
public struct MissingInputs: Sendable, Equatable {
    private static let inlineBytes = 16

    private var inline = SIMD16<UInt8>.zero
    private var further: [UInt8] = []
    /// Up to the last one that is not zero.
    private var byteCount = 0

    public init() {}

    /// - Parameter columns: two for each input, as `OwnInput.columns` gives them.
    package init(columns: ArraySlice<Float>) {
        for position in 0..<columns.count / 2 {
            let value = columns[columns.startIndex + 2 * position]
            if value == OwnInput.unknown || value.isNaN { insert(position) }
        }
    }

    public var isEmpty: Bool { byteCount == 0 }

    package mutating func insert(_ position: Int) {
        let (index, bit) = position.quotientAndRemainder(dividingBy: 8)
        byteCount = max(byteCount, index + 1)
        while Self.inlineBytes + further.count < byteCount { further.append(0) }
        if index < Self.inlineBytes { inline[index] |= 1 << bit } else { further[index - Self.inlineBytes] |= 1 << bit }
    }

    package func forEachPosition(_ body: (Int) -> Void) {
        for index in 0..<byteCount {
            var bits = byte(at: index)
            while bits != 0 {
                body(8 * index + bits.trailingZeroBitCount)
                bits &= bits - 1
            }
        }
    }

    private func byte(at index: Int) -> UInt8 {
        index < Self.inlineBytes ? inline[index] : further[index - Self.inlineBytes]
    }
}

extension MissingInputs: ByteCodable {
    public func encode(into writer: inout ByteWriter) {
        writer.write(UInt16(byteCount))
        for index in 0..<byteCount { writer.write(byte(at: index)) }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        for index in 0..<Int(try reader.read(UInt16.self)) {
            let bits = try reader.read(UInt8.self)
            for bit in 0..<8 where bits & (1 << bit) != 0 { insert(8 * index + bit) }
        }
    }
}
