package import Basics
package import Detection

/// What a model in the shadow would have decided, beside what the cluster did.
package struct ShadowDecisions: Sendable, Equatable {
    /// The model that decided meanwhile, or nil if the rules decided alone. The counts begin again when it changes.
    package private(set) var active: ModelID?
    /// A square table with a row for each decision that was made, and a column for each decision of the shadow.
    private var counts = SIMD16<UInt64>.zero
    private static let decisionCount: UInt8 = 4

    package var payments: UInt64 { counts.wrappedSum() }

    package subscript(made made: Decision, shadow shadow: Decision) -> UInt64 { counts[Self.index(made, shadow)] }

    mutating func add(_ made: Decision, by model: ModelID?, shadow: Decision) {
        if model != active {
            active = model
            counts = .zero
        }
        counts[Self.index(made, shadow)] &+= 1
    }

    private static func index(_ made: Decision, _ shadow: Decision) -> Int {
        Int(decisionCount * made.rawValue + shadow.rawValue)
    }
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
