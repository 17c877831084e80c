package import Basics
import Events
package import Rules

/// The own fields and counters of an export. Its footer has them, so that a model gets the ones it was trained on.
package struct FeatureDefinitions {
    package static let key = "redoubt.definitions"
    private static let format: UInt8 = 1

    package private(set) var inputs: [OwnInput] = []

    /// What training would use, and what the models in use read. If two have one name, that of the rules counts.
    package init(of rules: RuleProgram, carried: [OwnInput] = []) {
        for source in OwnSource.all(in: rules) where source.provenance != .builtIn {
            let isUsed = source.provenance != .retained || carried.contains { $0.identity == source.input.identity }
            if isUsed, !inputs.contains(where: { $0.name == source.input.name }) { inputs.append(source.input) }
        }
    }

    package mutating func removeCounters(notIn rules: RuleProgram) {
        inputs.removeAll { $0.counter != nil && rules.input(matching: $0) == nil }
    }

    /// Where these rules have each input; nil for a counter that they lack.
    package func sources(in rules: RuleProgram) -> [OwnSource?] {
        let all = OwnSource.all(in: rules.extended(by: inputs.filter { $0.counter == nil }))
        return inputs.map { input in all.first { $0.input.identity == input.identity } }
    }
}

extension FeatureDefinitions: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(Self.format, UInt16(inputs.count))
        for input in inputs { input.encode(into: &writer) }
    }

    package init(from reader: inout ByteReader) throws(MalformedBytes) {
        guard try reader.read(UInt8.self) == Self.format else {
            throw MalformedBytes(offset: 0, reason: "definitions in a format that this program doesn't know")
        }
        for _ in 0..<(try reader.read(UInt16.self)) { inputs.append(try OwnInput(from: &reader)) }
    }
}

extension PaymentTexts {
    package var reference: String? { self[.reference].map { String(decoding: $0, as: UTF8.self) } }
}
