// Limits of texts count characters, as JSON Schema does: code points. A text has at most four times as many bytes.

extension String {
    public func hasAtMost(characters limit: Int) -> Bool {
        // Most texts are short, and the number of bytes is at hand.
        utf8.count <= limit || (utf8.count <= 4 * limit && unicodeScalars.count <= limit)
    }
}
