import Detection
package import Security

extension Transaction {
    /// Replaces card numbers and drops security codes: see `CardData`. Returns the fields that have changed, and
    /// allocates nothing for most payments.
    ///
    /// The ids stay as they are. The sender finds its payments and customers by them, and one in thirty ids of sixteen
    /// digits looks like a card number.
    package mutating func removeCardData(_ hash: SipHash) -> [InvalidField] {
        var changed: [InvalidField] = []
        for field in Self.freeTexts {
            guard let text = self[field], CardData.mayBe(in: text) else { continue }
            let masked = CardData.masked(text, hash)
            guard masked != text else { continue }
            self[field] = masked
            changed.append(InvalidField(field: field.name, reason: Self.maskedReason))
        }
        guard fields.contains(where: CardData.mayBe(inField:value:)) else { return changed }
        let countBefore = changed.count
        var kept: [OwnFields.Field] = []
        for field in fields.all {
            let masked = CardData.masked(field, hash)
            if let masked { kept.append(masked) }
            guard masked != field else { continue }
            let reason = masked == nil ? "looks like a card's security code; it was dropped" : Self.maskedReason
            changed.append(InvalidField(field: "fields.\(field.name)", reason: reason))
        }
        if changed.count > countBefore { fields = OwnFields(kept) }
        return changed
    }

    private static let freeTexts: [PaymentField] = [.merchant, .location, .outcomeCode]
    private static let maskedReason = "looks like card data; it was masked"
}
