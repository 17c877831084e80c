public struct PlaceholderReceipt: Codable, Equatable, Sendable {
    public var changed: Bool
    public var logIndex: UInt64

    public init(changed: Bool, logIndex: UInt64) {
        self.changed = changed
        self.logIndex = logIndex
    }
}

/// The values that count as absent.
public struct PlaceholderList: Codable, Equatable, Sendable {
    public struct Entry: Codable, Equatable, Sendable {
        public var field: String
        public var values: [String]
    }

    /// Always true.
    public var active = true
    /// Sorted by field.
    public var placeholders: [Entry]

    public init(_ values: [String: [String]]) {
        placeholders = values.map { Entry(field: $0.key, values: $0.value) }.sorted { $0.field < $1.field }
    }

    public var valuesByField: [String: [String]] {
        Dictionary(placeholders.map { ($0.field, $0.values) }, uniquingKeysWith: +)
    }
}
