package import Basics
package import Detection

/// What a model in the shadow would have decided, beside what the cluster did.
package struct ShadowDecisions: Sendable, Equatable {
    /// The model that decided meanwhile; nil: the rules alone. With another one the counts begin again.
    package private(set) var active: ModelID?
    private var counts = SIMD16<UInt64>.zero

    package var payments: UInt64 { counts.wrappedSum() }

    package subscript(made made: Decision, shadow shadow: Decision) -> UInt64 { counts[Self.index(made, shadow)] }

    mutating func add(_ made: Decision, by model: ModelID?, shadow: Decision) {
        if model != active {
            active = model
            counts = .zero
        }
        counts[Self.index(made, shadow)] &+= 1
    }

    private static func index(_ made: Decision, _ shadow: Decision) -> Int { Int(4 * made.rawValue + shadow.rawValue) }
}

extension ShadowDecisions: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(active)
        for index in counts.indices { writer.write(counts[index]) }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        active = try reader.readOptional()
        for index in counts.indices { counts[index] = try reader.read() }
    }
}
