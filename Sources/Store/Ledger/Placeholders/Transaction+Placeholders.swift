public import Detection

extension PaymentField {
    fileprivate static let withPlaceholders: [(field: PaymentField, list: Placeholders.Field)] =
        [
            (.userID, .userID), (.merchantID, .merchantID), (.deviceID, .deviceID), (.ip, .ip),
            (.reference, .reference), (.providerReference, .providerReference),
        ]
}

extension Transaction {
    /// Removes the values that are placeholders, and empty own fields. Returns the fields that have lost a value, and
    /// allocates nothing if none has.
    public mutating func remove(_ placeholders: Placeholders) -> [Placeholders.Field] {
        var found: [Placeholders.Field] = []
        for (field, list) in PaymentField.withPlaceholders {
            guard let text = self[field], placeholders.contains(text, in: list) else { continue }
            self[field] = nil
            found.append(list)
        }
        if let code = country?.code, placeholders.contains(code, in: .country) {
            country = nil
            found.append(.country)
        }
        if placeholders.containsAny(of: fields) {
            fields = OwnFields(fields.all.filter { !placeholders.contains($0) })
            found.append(.fields)
        }
        return found
    }
}
