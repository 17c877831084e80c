import API
import Basics
import Coordinator
import Ledger
import NIOCore

/// Reads the fields of a JSON object one by one and collects all faults. `finish` refuses fields that were never read,
/// so that a misspelt field is not ignored.
struct DocumentFields {
    /// The most unknown and repeated fields that are listed.
    private static let maxReportedFaults = 32

    private let document: StrictDocument
    /// "by." for the object in the field "by"; empty at the top.
    private let prefix: String
    private(set) var faults: [InvalidField] = []
    private var asked: [String] = []

    init(_ document: StrictDocument, prefix: String = "") {
        self.document = document
        self.prefix = prefix
    }

    /// Parses a body that holds a JSON object.
    /// - Parameter isOptional: treats an empty body like an empty object.
    init(_ body: ByteBuffer, isOptional: Bool = false) throws(Problem) {
        if isOptional, body.readableBytes == 0 {
            self.init(StrictDocument())
            return
        }
        do throws(TransactionParserError) {
            self.init(
                try body.withUnsafeReadableBytes { bytes throws(TransactionParserError) in
                    try StrictDocument.read(bytes, maxBytes: .max)
                })
        } catch {
            throw Problem(error)
        }
    }

    mutating func integer(_ name: String, in range: ClosedRange<UInt64>) -> UInt64? {
        guard let value = required(name) else { return nil }
        guard case .number(let text) = value else { return wrongType(name, "a whole number", value) }
        guard let number = QueryParameters.digits(text), range.contains(number) else {
            return fault(name, "must be a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    mutating func optionalInteger(_ name: String, in range: ClosedRange<UInt64>) -> UInt64? {
        isPresent(name) ? integer(name, in: range) : nil
    }

    mutating func optionalDecimal(_ name: String, in range: ClosedRange<Float>) -> Float? {
        guard isPresent(name), let value = required(name) else { return nil }
        guard case .number(let text) = value else { return wrongType(name, "a number", value) }
        guard let number = Float(text), range.contains(number) else {
            return fault(name, "must be a number from \(Int(range.lowerBound)) to \(Int(range.upperBound))")
        }
        return number
    }

    /// A number as it is written, or a string.
    mutating func numberText(_ name: String) -> String? {
        guard let value = required(name) else { return nil }
        switch value {
        case .number(let text), .string(let text): return text
        default: return wrongType(name, "a number or a string", value)
        }
    }

    mutating func string(_ name: String) -> String? {
        guard let value = required(name) else { return nil }
        guard case .string(let text) = value else { return wrongType(name, "a string", value) }
        return text
    }

    mutating func optionalString(_ name: String) -> String? {
        isPresent(name) ? string(name) : nil
    }

    /// A non-empty string of at most `maxLength` characters.
    mutating func optionalString(_ name: String, maxLength: Int) -> String? {
        guard let text = optionalString(name) else { return nil }
        guard !text.isEmpty, text.hasAtMost(characters: maxLength) else {
            return fault(name, "must have 1 to \(maxLength) characters")
        }
        return text
    }

    /// A string or an integer, in the form and the limits of this field of a payment.
    mutating func optionalID(_ name: String, as field: PaymentField) -> String? {
        guard isPresent(name) else { return nil }
        let text: String
        switch required(name) {
        case .string(let given) where given.inNormalForm.isEmpty: return nil
        case .array([]), .object(StrictDocument()): return nil
        case .string(let given): text = given.inNormalForm
        case .number(let digits) where JSONNumber.isInteger(digits.utf8): text = digits
        default: return fault(name, "must be a string or an integer")
        }
        return field.storedForm(of: text)
    }

    mutating func boolean(_ name: String) -> Bool? {
        guard let value = required(name) else { return nil }
        guard case .boolean(let boolean) = value else { return wrongType(name, "true or false", value) }
        return boolean
    }

    mutating func optionalBoolean(_ name: String) -> Bool? {
        isPresent(name) ? boolean(name) : nil
    }

    /// An RFC 3339 time, in microseconds since 1970 UTC.
    mutating func optionalTime(_ name: String) -> Int64? {
        guard let text = optionalString(name) else { return nil }
        return RFC3339.microseconds(from: text) ?? fault(name, RFC3339.fault)
    }

    /// An array of non-empty strings of at most `maxLength` characters each. An integer counts as its digits.
    mutating func names(_ name: String, count: ClosedRange<Int>, maxLength: Int) -> [String]? {
        guard let value = required(name) else { return nil }
        guard case .array(let elements) = value else { return wrongType(name, "an array of strings", value) }
        guard count.contains(elements.count) else {
            return fault(name, "must hold \(count.lowerBound) to \(count.upperBound) values")
        }
        var strings: [String] = []
        for (place, element) in elements.enumerated() {
            let text: String
            switch element {
            case .string(let string): text = string
            case .number(let digits) where JSONNumber.isInteger(digits.utf8): text = digits
            case .number:
                return fault("\(name)[\(place)]", "must be a string or an integer, not \(JSONNumber.nonInteger)")
            default: return wrongType("\(name)[\(place)]", "a string or an integer", element)
            }
            guard !text.isEmpty, text.hasAtMost(characters: maxLength) else {
                return fault("\(name)[\(place)]", "must have 1 to \(maxLength) characters")
            }
            strings.append(text)
        }
        return strings
    }

    mutating func optionalNames(_ name: String, count: ClosedRange<Int>, maxLength: Int) -> [String]? {
        isPresent(name) ? names(name, count: count, maxLength: maxLength) : nil
    }

    /// The objects of an array. Each keeps its faults to itself.
    mutating func objects(_ name: String, count: ClosedRange<Int>) -> [DocumentFields]? {
        guard let value = required(name) else { return nil }
        guard case .array(let elements) = value else { return wrongType(name, "an array of objects", value) }
        guard count.contains(elements.count) else {
            return fault(name, "must hold \(count.lowerBound) to \(count.upperBound) objects")
        }
        return elements.map { element in
            guard case .object(let document) = element else { return DocumentFields(StrictDocument()) }
            return DocumentFields(document)
        }
    }

    /// Reads the object in a field with `read`.
    mutating func object<Value>(_ name: String, _ read: (inout DocumentFields) -> Value?) -> Value? {
        guard let value = required(name) else { return nil }
        guard case .object(let document) = value else { return wrongType(name, "an object", value) }
        var fields = DocumentFields(document, prefix: "\(prefix)\(name).")
        let result = read(&fields)
        faults += fields.allFaults
        return result
    }

    mutating func note(_ name: String, _ reason: String) {
        faults.append(InvalidField(field: prefix + name, reason: reason))
    }

    /// Adds a fault of a field and returns nil as its value.
    mutating func fault<Value>(_ name: String, _ reason: String) -> Value? {
        note(name, reason)
        return nil
    }

    /// All faults, including those of unknown fields.
    var allFaults: [InvalidField] { faults + strays }

    func finish() throws(Problem) {
        let all = allFaults
        guard all.isEmpty else { throw Problem(all) }
    }

    /// Null for an optional field equals its absence.
    mutating func isPresent(_ name: String) -> Bool {
        if !asked.contains(name) { asked.append(name) }
        return document.members.contains { $0.name == name && $0.value != .null }
    }

    /// Whether an optional field is absent, a blank text, `[]` or `{}`, as in a payment.
    mutating func isEmpty(_ name: String) -> Bool {
        guard isPresent(name), let value = required(name) else { return true }
        if case .string(let text) = value { return text.inNormalForm.isEmpty }
        return value == .array([]) || value == .object(StrictDocument())
    }

    mutating func required(_ name: String) -> StrictDocument.Value? {
        if !asked.contains(name) { asked.append(name) }
        switch document.members.first(where: { $0.name == name })?.value {
        case nil: return fault(name, "is required")
        case .null: return fault(name, "is required and must not be null")
        case .some(let value): return value
        }
    }

    mutating func wrongType<Value>(
        _ name: String, _ expected: String, _ value: StrictDocument.Value
    ) -> Value? {
        fault(name, "must be \(expected), not \(value.name)")
    }

    private var strays: [InvalidField] {
        var seen: Set<String> = []
        var strays: [InvalidField] = []
        for (name, _) in document.members where strays.count < Self.maxReportedFaults {
            if !asked.contains(name) {
                let known = asked.isEmpty ? "" : "; known are \(asked.joined(separator: ", "))"
                strays.append(InvalidField(field: prefix + name.shortened, reason: "is not a field here\(known)"))
            } else if !seen.insert(name).inserted {
                strays.append(InvalidField(field: prefix + name, reason: "appears in the document more than once"))
            }
        }
        return strays
    }
}
