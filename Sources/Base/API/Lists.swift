/// A list of values for rules.
public struct ListSummary: Codable, Equatable, Sendable {
    public var name, kind, description: String
    public var entries: Int
    public var version: UInt64
    public var changedAt, changedBy: String
    /// The index of the last change; nil if it is too old to be remembered.
    public var logIndex: UInt64?
    /// The fields of a payment that entries are compared with.
    public var fields: [String]
    /// The entry that was asked for.
    public var entry: ListPage.Entry?

    public init(
        name: String, kind: String, description: String, entries: Int, version: UInt64, changedAt: String,
        changedBy: String, logIndex: UInt64?, fields: [String]
    ) {
        self.name = name
        self.kind = kind
        self.description = description
        self.entries = entries
        self.version = version
        self.changedAt = changedAt
        self.changedBy = changedBy
        self.logIndex = logIndex
        self.fields = fields
    }
}

/// All lists, sorted by name.
public struct ListCollection: Codable, Equatable, Sendable {
    public var lists: [ListSummary]

    public init(lists: [ListSummary]) { self.lists = lists }
}

/// A list with a part of its entries, in the order in which they were added.
public struct ListPage: Codable, Equatable, Sendable {
    public struct Entry: Codable, Equatable, Sendable {
        public var value, addedAt, addedBy: String
        public var reason: String?
        /// When the entry leaves the list.
        public var until: String?

        public init(value: String, addedAt: String, addedBy: String, reason: String? = nil, until: String? = nil) {
            self.value = value
            self.addedAt = addedAt
            self.addedBy = addedBy
            self.reason = reason
            self.until = until
        }
    }

    public var list: ListSummary
    public var entries: [Entry]
    /// Nil for the last part.
    public var nextOffset: Int?

    public init(list: ListSummary, entries: [Entry], nextOffset: Int?) {
        self.list = list
        self.entries = entries
        self.nextOffset = nextOffset
    }
}
