/// What the statuses of shops and gateways say about a payment, beyond the `usualValues` of its outcome.
///
/// A row without an outcome counts as gone through, and teaches the profiles that its customer pays. So a status that
/// nobody has understood must not leave its row without one.
enum StatusWords {
    private static let usual = ColumnRole.outcome.usualValues
    /// The money was taken, whatever happened to it later.
    private static let paid: Set = [
        "authorised", "authorized", "settling", "submittedforsettlement", "settlementpending", "settlementconfirmed",
        "settledsuccessfully", "capturedpendingsettlement", "requirescapture", "partiallypaid", "paidout", "refunded",
        "partiallyrefunded", "reversed", "disputed", "chargeback", "chargedback", "shipped", "delivered", "fulfilled",
        "confirmed", "posted", "booked", "cleared", "processed", "partcaptured", "bezahlt", "abgeschlossen",
        "erfolgreich", "payé", "payée", "accepté", "pagado", "aprobado", "completado", "pagato", "approvato",
        "completato",
        "pago", "aprovado", "betaald",
    ]
    /// Most shops use these for an order that goes on.
    private static let undecided: Set = ["processing", "inprogress"]
    private static let unpaid: Set = [
        "pending", "pendingpayment", "awaitingpayment", "open", "unpaid", "onhold", "draft", "checkoutdraft",
        "incomplete", "requirespaymentmethod", "holded", "notpaid", "trash", "offen", "ausstehend", "enattente",
        "pendiente", "inattesa", "pendente",
    ]
    private static let declineStems = [
        "declin", "reject", "fail", "refus", "denied", "fehlgeschlagen", "abgelehnt", "échou", "rechaz", "fallid",
        "rifiut", "fallit", "recusad", "geweigerd", "mislukt",
    ]
    private static let abandonStems = [
        "cancel", "expire", "void", "abandon", "revert", "storniert", "abgelaufen", "annul", "anulad",
    ]
    /// With these, a stem may concern another step than the payment, or mean its opposite.
    private static let qualifiers = ["refund", "payout", "dispute", "chargeback", "not", "nicht", "partial"]

    /// An outcome's name, an empty text for none, or `skip` for an order that nobody paid. Nil for an unknown word.
    ///
    /// - Parameter isLive: an order that is not paid yet then waits for its decision, and has no outcome.
    static func meaning(of word: String, isLive: Bool = false) -> String? {
        if let meaning = usual[word] { return meaning }
        // WooCommerce's database has a prefix.
        let key = String(word.trimmingPrefix("wc-").filter(\.isLetter))
        if let meaning = usual[key] { return meaning }
        if paid.contains(key) { return "authorised" }
        if undecided.contains(key) { return "" }
        if unpaid.contains(key) { return isLive ? "" : ColumnMapping.skip }
        guard !qualifiers.contains(where: { key.contains($0) }) else { return nil }
        let isDecline = declineStems.contains { key.contains($0) }
        let isAbandoned = abandonStems.contains { key.contains($0) }
        // "void_failed" has both.
        guard isDecline != isAbandoned else { return nil }
        return isDecline ? "declined" : ColumnMapping.skip
    }

    /// Whether a column with these words says what became of payments. A subscription may be "active" or "cancelled" too.
    static func describePayments(_ words: Set<String>) -> Bool {
        let meanings = words.map { meaning(of: $0) }
        return ["authorised", "declined", ""].contains(where: meanings.contains) || !meanings.contains(nil)
    }
}
