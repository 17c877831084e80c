public import Basics
import Detection

// Limits of texts count characters, as JSON Schema does: code points. A text has at most four times as many bytes.

extension String {
    public func hasAtMost(characters limit: Int) -> Bool {
        // Most texts are short, and the number of bytes is at hand.
        utf8.count <= limit || (utf8.count <= 4 * limit && unicodeScalars.count <= limit)
    }
}

extension InvalidField {
    fileprivate static func untilUpgrade(_ field: PaymentField) -> Self {
        InvalidField(field: field.name, reason: "is not taken until `redoubt cluster upgrade finish`")
    }

    /// Version 0.1 counts bytes and can't read a text that has more. Nil if the text is not too long for this version.
    public static func tooLong(_ field: String, _ text: String, _ limit: Int, in version: ClusterVersion) -> Self? {
        guard version < .v0_2, text.utf8.count > limit else { return nil }
        return InvalidField(
            field: field,
            reason: "must have at most \(limit) bytes of UTF-8 until `redoubt cluster upgrade finish`")
    }
}

extension Transaction {
    /// The fields that a node of this version can't read. The transaction is valid otherwise.
    public func unreadableFields(in version: ClusterVersion) -> [InvalidField] {
        guard version < .v0_3 else {
            guard version < .v0_4, providerReference != nil else { return [] }
            return [.untilUpgrade(.providerReference)]
        }
        var fields = PaymentField.allCases.compactMap { field -> InvalidField? in
            guard let text = field == .country ? country?.code : self[field] else {
                let reason = "is required until `redoubt cluster upgrade finish`"
                return field.row.isFixed ? InvalidField(field: field.name, reason: reason) : nil
            }
            guard field.row.since > version else {
                return InvalidField.tooLong(field.name, text, field.limit ?? .max, in: version)
            }
            return .untilUpgrade(field)
        }
        if version < .v0_2, amount.currency.tag.hasEnded {
            fields.append(
                InvalidField(
                    field: "currency", reason: "has ended, and is not taken until `redoubt cluster upgrade finish`"))
        }
        return fields
    }
}
