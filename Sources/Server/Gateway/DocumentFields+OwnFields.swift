import Basics
import Coordinator
import Detection
import Ledger

extension DocumentFields {
    /// The object `fields`, in the form and the limits that it has in a payment. Nil if a fault was added.
    mutating func ownFields() -> OwnFields? {
        guard !isEmpty("fields"), let value = required("fields") else { return OwnFields() }
        guard case .object(let document) = value else { return wrongType("fields", "an object", value) }
        var found: [OwnFields.Field] = []
        for (name, value) in document.members {
            switch value {
            case .null, .array([]), .object(StrictDocument()): break
            case .string(let text): found.append(OwnFields.Field(name, text.inNormalForm))
            case .number(let digits): found.append(OwnFields.Field(name, digits, as: .number))
            case .boolean(let truth): found.append(OwnFields.Field(name, "\(truth)", as: .boolean))
            case .array, .object: return wrongType("fields.\(name.shortened)", "a string, a number or a boolean", value)
            }
        }
        found.removeAll(where: \.value.isEmpty)
        if let reason = OwnFields.excess(of: found) { return fault("fields", reason) }
        var seen: Set<String> = []
        for field in found {
            let name = "fields.\(field.name.shortened)"
            guard OwnFields.isValid(name: field.name) else {
                return fault(
                    name, "must have a name of 1 to \(OwnFields.maximumNameLength) letters of ASCII, digits and _")
            }
            guard field.value.hasAtMost(characters: OwnFields.maximumValueLength) else {
                return fault(name, "must have at most \(OwnFields.maximumValueLength) characters")
            }
            guard seen.insert(field.name).inserted else { return fault(name, "appears in the document more than once") }
        }
        return OwnFields(found)
    }
}
