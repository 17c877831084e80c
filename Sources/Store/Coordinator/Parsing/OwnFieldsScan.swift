import Basics
package import Detection
package import Ledger

/// Reads the object `fields` of a transaction. `null`, `[]` and `{}` equal absence, and texts are converted to their
/// normal form. `OwnFields.init(repairing:preferring:_:)` applies the limits.
package struct OwnFieldsScan {
    /// Room for this many fields is reserved at once, so that the array seldom grows.
    private static let expectedCount = 16
    /// The nesting depth of a field's value: it is in `fields`, which is in the transaction.
    private static let valueDepth = 2

    package private(set) var found: [OwnFields.Field] = []
    package private(set) var unusable: [UnusableValue] = []

    init() {}

    /// Reads an object that has been taken out of its document.
    package init(object: String) {
        Array(object.utf8).withUnsafeBufferPointer { bytes in
            var cursor = JSONCursor(bytes, mode: .typedText)
            guard !cursor.take(UInt8(ascii: "{")) || (try? run(&cursor)) == nil else { return }
            unusable.append(UnusableValue(PaymentField.fields.name, "must be a JSON object", .partlyDropped))
        }
    }

    /// Reads the object's members. The cursor must be just after the opening brace.
    mutating func run(_ cursor: inout JSONCursor) throws(JSONSyntaxError) {
        cursor.skipSpace()
        if cursor.take(UInt8(ascii: "}")) { return }
        found.reserveCapacity(Self.expectedCount)
        repeat {
            cursor.skipSpace()
            let key = try cursor.string()
            cursor.skipSpace()
            try cursor.expect(UInt8(ascii: ":"), "a colon is expected")
            cursor.skipSpace()
            let name = cursor.content(of: key)
            let isTrue = cursor.current == UInt8(ascii: "t")
            switch cursor.skipEmptyCollection() ? .null : try cursor.value(depth: Self.valueDepth) {
            case .null: break
            case .string(let text):
                let valid = cursor.validContent(of: text)
                if valid == nil { unusable.append(UnusableValue(ownField: name, UnusableValue.notUnicode, .changed)) }
                found.append(OwnFields.Field(name, (valid ?? cursor.content(of: text)).inNormalForm))
            case .number(let text): found.append(OwnFields.Field(name, cursor.content(of: text), as: .number))
            case .boolean: found.append(OwnFields.Field(name, isTrue ? "true" : "false", as: .boolean))
            case .array: unusable.append(Self.nested(name, isArray: true))
            case .object: unusable.append(Self.nested(name, isArray: false))
            }
            cursor.skipSpace()
        } while cursor.take(UInt8(ascii: ","))
        try cursor.expect(UInt8(ascii: "}"), "a comma or the object's end is expected")
    }

    /// For a field whose value is an array or an object.
    package static func nested(_ name: String, isArray: Bool) -> UnusableValue {
        let advice = isArray ? "join the values of an array to one string" : "give each part of an object a field"
        return UnusableValue(ownField: name, "must be a string, a number or a boolean; \(advice)", .dropped)
    }
}
