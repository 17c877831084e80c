/// A gateway's table may have a row for each step of a card payment: the authorisation, then a capture, a void or a credit.
/// Only the authorisation is the payment. In a table without authorisations, the captures are the payments.
enum CardSteps {
    static let authorisations =
        "authorization authorisation authorize authorise authorized authorised auth auth_only preauth pre-auth pre_auth"
    static let voids = "void voided cancel cancellation auth_reversal authorization_reversal authorisation_reversal"
    private static let authorisationWords = Set(authorisations.split(separator: " ").map(String.init))
    private static let captures: Set = [
        "capture", "captured", "partial_capture", "prior_auth_capture", "settle", "settled", "settlement", "clearing",
    ]
    private static let credits: Set = ["credit", "credit note", "credit_note", "credit memo", "credit_memo"]
    private static let sales = captures.union(authorisationWords).union(["sale", "charge", "auth_capture", "invoice"])

    /// Whether its meaning depends on the other words of its column.
    static func isAmbiguous(_ word: String) -> Bool { captures.contains(word) || credits.contains(word) }

    /// The kind of an ambiguous word, or `skip`. Nil if the other words don't settle it.
    static func meaning(of word: String, beside others: Set<String>) -> String? {
        if captures.contains(word) {
            return others.isDisjoint(with: authorisationWords) ? "payment" : ColumnMapping.skip
        }
        // Beside "debit" it is money that comes in, or a kind of card.
        return others.isDisjoint(with: sales) || others.contains("debit") ? nil : "refund"
    }
}
