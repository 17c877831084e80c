/// What the name of an own field suggests. These are hints in English, for what the values leave open.
package struct FieldName: Sendable {
    /// A field with at most so many values is a category, whatever its name.
    package static let fewValues = 32

    /// In small letters: `cardId` and `card_id` are "card" and "id".
    private let words: [String]

    package init(_ name: String) {
        var spaced = ""
        for character in name {
            if character.isUppercase, spaced.last?.isLowercase == true { spaced.append("_") }
            spaced.append(character)
        }
        words = spaced.lowercased().split(separator: "_").map(String.init)
    }

    private static func set(_ words: String) -> Set<String> {
        Set(words.split(whereSeparator: \.isWhitespace).map(String.init))
    }

    private static let idSuffixes = set("id hash token number num no fingerprint key")
    private static let personal = set(
        """
        card pan email mail phone mobile msisdn iban account address street passport ssn customer user holder cardholder
        device ip recipient beneficiary payee payer wallet surname firstname lastname fullname
        """)
    private static let nameParts = set("first last full billing shipping")
    private static let codes = set("id code type kind category mcc zip postcode bin iin last4 sku region")
    private static let quantities = set(
        "count amount total sum age days hours minutes seconds balance limit quantity qty items price score")
    private static let times = set("at date time timestamp ts created since")
    private static let plans = set("expiry expires expiration exp due departure travel flight checkin scheduled until")
    /// These also count within a word, as in `isrefunded`.
    private static let aftermathStems = set(
        "chargeback chargedback disput refund fraud outcome declin refusal settle captured reversal reversed verdict")
    private static let aftermath = set(
        "label labelled labeled cbk cb failure resolution cancelled canceled returned scenario")
    private static let statuses = set("status result state")
    private static let statusSubjects = set(
        "payment transaction txn tx charge order final review auth authorisation authorization code reason")
    /// With one of these, a word for the aftermath is about earlier payments or a forecast.
    private static let knownBefore = set(
        "prior previous prev past earlier history lifetime since rate ratio score risk refundable policy")

    private func has(_ set: Set<String>) -> Bool { !set.isDisjoint(with: words) }

    package var suggestsCode: Bool { has(Self.codes) && !suggestsQuantity }
    package var suggestsQuantity: Bool { has(Self.quantities) }
    package var suggestsTime: Bool { has(Self.times) }
    /// A date that is known in advance.
    package var suggestsPlan: Bool { has(Self.plans) }

    /// `card_fingerprint` and `last_name` do, and `card_brand` does not.
    package var suggestsPerson: Bool {
        if words.last == "name" { return words.count == 1 || has(Self.personal) || has(Self.nameParts) }
        guard !suggestsQuantity, let subject = words.last(where: { !Self.idSuffixes.contains($0) }) else {
            return false
        }
        return Self.personal.contains(subject)
            || subject.hasSuffix("id") && Self.personal.contains("\(subject.dropLast(2))")
    }

    /// It describes this payment's outcome, dispute or refund. `prior_chargebacks` and `refunds_30d` do not.
    package var suggestsAftermath: Bool {
        let hasWindow = words.contains { Int($0.dropLast()) != nil && ($0.hasSuffix("d") || $0.hasSuffix("h")) }
        guard !has(Self.knownBefore), !hasWindow, words != ["state"] else { return false }
        if has(Self.statuses), Self.statuses.union(Self.statusSubjects).isSuperset(of: words) {
            return words != ["state", "code"]
        }
        let joined = words.joined()
        return has(Self.aftermath) || Self.aftermathStems.contains { joined.contains($0) }
    }
}
