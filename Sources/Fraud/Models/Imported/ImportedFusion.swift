import Basics
package import Events
import Rules

/// Trees that LightGBM has trained, with the columns that they read. They take the place of a model's fusion.
package struct ImportedFusion: Sendable, Equatable {
    struct Input: Sendable, Equatable {
        let column: FeatureColumn
        /// For a column that was a category in pandas: its codes, by the fingerprint of a text or the key of a number.
        /// The trees read the code. Any other value is missing.
        var codes: [UInt64: UInt32]?

        /// Adding zero makes -0 and 0 the same.
        static func key(of number: Double) -> UInt64 { (number + 0).bitPattern }

        func value(_ event: borrowing PaymentEvent, _ row: UnsafeBufferPointer<Float>) -> Float {
            guard let codes else {
                let number = column.number(in: row)
                // LightGBM's kZeroThreshold.
                return abs(number) <= 1e-35 ? 0 : number
            }
            let key = column.isText ? column.fingerprint(of: event) : Self.key(of: Double(column.number(in: row)))
            return key.flatMap { codes[$0] }.map { Float($0) } ?? .nan
        }
    }

    let inputs: [Input]
    let trees: LeafwiseTrees

    /// The log odds of fraud.
    ///
    /// - Parameter row: the fusion's row for this payment.
    /// - Parameter values: memory to work in, which is kept between payments.
    package func margin(_ event: borrowing PaymentEvent, _ row: UnsafeBufferPointer<Float>, values: inout [Float])
        -> Float
    {
        values.removeAll(keepingCapacity: true)
        for index in inputs.indices { values.append(inputs[index].value(event, row)) }
        return Float(min(max(values.withUnsafeBufferPointer(trees.margin), -80), 80))
    }

    /// What each input adds to the margin.
    func contributions(_ event: PaymentEvent, _ row: UnsafeBufferPointer<Float>) -> [Float] {
        inputs.map { $0.value(event, row) }.withUnsafeBufferPointer(trees.contributions)
    }
}

extension ImportedFusion {
    func encode(into writer: inout ByteWriter) {
        writer.write(UInt16(inputs.count))
        for input in inputs {
            writer.put(input.column.name, input.codes.map { codes in codes.sorted { $0.value < $1.value }.map(\.key) })
        }
        trees.encode(into: &writer)
    }

    init(from reader: inout ByteReader, ownInputs: [OwnInput]) throws(MalformedBytes) {
        var unused = FeatureColumn.all(with: ownInputs)
        var inputs: [Input] = []
        for _ in 0..<(try reader.read(UInt16.self)) {
            let name = try reader.readString()
            let keys: [UInt64]? = try reader.next()
            let codes = keys.map { Dictionary(zip($0, UInt32(0)...), uniquingKeysWith: min) }
            guard let index = unused.firstIndex(where: { $0.name == name }), codes?.count == keys?.count,
                codes != nil || !unused[index].isText
            else {
                throw MalformedBytes(offset: reader.offset, reason: "the column \(RuleNames.excerpt(name)) is invalid")
            }
            inputs.append(Input(column: unused.remove(at: index), codes: codes))
        }
        self.inputs = inputs
        trees = try LeafwiseTrees(from: &reader, columnCount: inputs.count)
    }
}
