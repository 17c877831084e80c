import Basics
import Detection
import Ledger

/// Reads the object `fields` of a transaction. `null`, `[]` and `{}` equal absence, and texts are converted to their
/// normal form.
struct OwnFieldsScan {
    /// Room for this many fields is reserved at once, so that the array seldom grows.
    private static let expectedCount = 16
    /// The nesting depth of a field's value: it is in `fields`, which is in the transaction.
    private static let valueDepth = 2

    private var found: [OwnFields.Field] = []
    private(set) var faults: [InvalidField] = []

    /// The fields that were read. They are complete only if there are no faults.
    var fields: OwnFields { found.isEmpty ? OwnFields() : OwnFields(found) }

    /// Reads the object's members. The cursor must be just after the opening brace.
    mutating func run(_ cursor: inout JSONCursor) throws(JSONSyntaxError) {
        cursor.skipSpace()
        if cursor.take(UInt8(ascii: "}")) { return }
        found.reserveCapacity(Self.expectedCount)
        var count = 0
        repeat {
            cursor.skipSpace()
            let key = try cursor.string()
            cursor.skipSpace()
            try cursor.expect(UInt8(ascii: ":"), "a colon is expected")
            cursor.skipSpace()
            let name = cursor.content(of: key)
            let isTrue = cursor.current == UInt8(ascii: "t")
            count += 1
            switch cursor.skipEmptyCollection() ? .null : try cursor.value(depth: Self.valueDepth) {
            case .null: count -= 1
            case _ where count > OwnFields.maximumCount: break
            case .string(let text): add(OwnFields.Field(name, cursor.content(of: text).inNormalForm))
            case .number(let text): add(OwnFields.Field(name, cursor.content(of: text), as: .number))
            case .boolean: add(OwnFields.Field(name, isTrue ? "true" : "false", as: .boolean))
            case .array:
                addFault(name, "must be a string, a number or a boolean; join the values of an array to one string")
            case .object: addFault(name, "must be a string, a number or a boolean; give each part of an object a field")
            }
            cursor.skipSpace()
        } while cursor.take(UInt8(ascii: ","))
        try cursor.expect(UInt8(ascii: "}"), "a comma or the object's end is expected")
        let bytes = found.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count }
        if count > OwnFields.maximumCount {
            faults = [InvalidField(field: "fields", reason: "must be at most \(OwnFields.maximumCount), are \(count)")]
        } else if bytes > OwnFields.maximumBytes {
            let reason = "must have at most \(OwnFields.maximumBytes) bytes of names and values, have \(bytes)"
            faults.append(InvalidField(field: "fields", reason: reason))
        }
    }

    private mutating func add(_ field: OwnFields.Field) {
        if !OwnFields.isValid(name: field.name) {
            addFault(
                field.name, "must have a name of 1 to \(OwnFields.maximumNameLength) letters of ASCII, digits and _")
        } else if !field.value.hasAtMost(characters: OwnFields.maximumValueLength) {
            let count = field.value.unicodeScalars.count
            addFault(field.name, "must have at most \(OwnFields.maximumValueLength) characters, has \(count)")
        } else if found.contains(where: { $0.name.utf8.count == field.name.utf8.count && $0.name == field.name }) {
            addFault(field.name, "appears in the document more than once")
        } else {
            found.append(field)
        }
    }

    private mutating func addFault(_ name: String, _ reason: String) {
        let shown = OwnFields.isValid(name: name) ? name : RuleNames.excerpt(name)
        faults.append(InvalidField(field: "fields.\(shown)", reason: reason))
    }
}
