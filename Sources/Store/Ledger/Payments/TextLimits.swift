extension String {
    /// The most bytes of one code point in UTF-8.
    static let maximumBytesPerCharacter = 4

    /// Limits of texts count code points as characters, as JSON Schema does.
    public func hasAtMost(characters limit: Int) -> Bool {
        // Most texts are short, and the number of bytes is at hand.
        utf8.count <= limit || (utf8.count <= Self.maximumBytesPerCharacter * limit && unicodeScalars.count <= limit)
    }
}
