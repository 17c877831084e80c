import Basics
import Coordinator
import Detection
import Ledger

extension DocumentFields {
    /// The object `fields`, repaired as that of a payment is. Nil if a fault was added.
    mutating func ownFields(preferring isRead: (String) -> Bool, _ unusable: inout [UnusableValue]) -> OwnFields? {
        guard !isEmpty("fields"), let value = required("fields") else { return OwnFields() }
        guard case .object(let document) = value else { return wrongType("fields", "an object", value) }
        var found: [OwnFields.Field] = []
        for (name, value) in document.members {
            switch value {
            case .null, .array([]), .object(StrictDocument()): break
            case .string(let text): found.append(OwnFields.Field(name, text.inNormalForm))
            case .number(let digits): found.append(OwnFields.Field(name, digits, as: .number))
            case .boolean(let truth): found.append(OwnFields.Field(name, "\(truth)", as: .boolean))
            case .array: unusable.append(OwnFieldsScan.nested(name, isArray: true))
            case .object: unusable.append(OwnFieldsScan.nested(name, isArray: false))
            }
        }
        found.removeAll(where: \.value.isEmpty)
        return OwnFields(repairing: found, preferring: isRead, &unusable)
    }
}
