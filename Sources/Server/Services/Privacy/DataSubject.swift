package import Detection

/// The person whom an export or an erasure is about.
///
/// A guest has no id but those of the payments. So a request may name an e-mail address, a card or a delivery address, and
/// then means the guests who have used it. It never means an account that has used the value too: that may be a relative or
/// a thief, and an erasure can't be undone.
public struct DataSubject: Sendable, ExpressibleByStringLiteral {
    let text: String
    /// Whether the text may be a customer's id.
    let mayBeID: Bool
    let detail: SharedDetail?

    /// The text, and for a card number its other spellings, each of which has its own token.
    var values: [String] { detail == .card ? CardData.usualSpellings(of: text) : [text] }

    /// An id. If it has the form of an e-mail address, it also names the guests with that address.
    public init(id: String) {
        text = id
        mayBeID = true
        detail = id.dropFirst().contains("@") ? .email : nil
    }

    public init(stringLiteral id: String) { self.init(id: id) }

    package init(guestsWith detail: SharedDetail, _ value: String) {
        text = value
        mayBeID = false
        self.detail = detail
    }
}
