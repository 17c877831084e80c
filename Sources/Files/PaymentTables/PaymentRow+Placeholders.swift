import Detection

extension PaymentRow {
    /// Does what a node does with the payment. Returns the fields that have lost a value.
    mutating func remove(_ placeholders: Placeholders) -> [Placeholders.Field] {
        var found: [Placeholders.Field] = []
        func clear(_ text: inout String?, _ field: Placeholders.Field) {
            guard let value = text, placeholders.contains(value, in: field) else { return }
            text = nil
            found.append(field)
        }
        clear(&userID, .userID)
        clear(&merchantID, .merchantID)
        clear(&deviceID, .deviceID)
        clear(&ip, .ip)
        clear(&reference, .reference)
        clear(&providerReference, .providerReference)
        if fields.contains(where: placeholders.contains) {
            fields.removeAll(where: placeholders.contains)
            found.append(.fields)
        }
        return found
    }
}
