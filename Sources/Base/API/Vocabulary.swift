/// The words that conditions can use in any rules.
public struct Vocabulary: Codable, Equatable, Sendable {
    public struct Word: Codable, Equatable, Sendable {
        /// As a condition writes it.
        public var name: String
        public var kind, meaning: String

        public init(name: String, kind: String, meaning: String) {
            (self.name, self.kind, self.meaning) = (name, kind, meaning)
        }
    }

    public var words: [Word]

    public init(words: [Word]) { self.words = words }
}
