import Ledger
public import PaymentTables
public import Tables

/// How one sort of events in a topic is read: an entry of `kafka.topics`.
///
/// A topic may have several entries. The first one whose filter matches reads the record.
public struct TopicSource: Sendable, Equatable {
    public typealias Content = RecordMapping.Content

    public var name: String
    /// Nil for payments as the API takes them.
    public let mapping: RecordMapping?
    /// The key of the object that holds the event, such as `payload.after`; nil for the whole value.
    public var root: String?
    /// Each key, counted from the top of the record, must have one of its values. A final `*` stands for any rest.
    public var filter: [String: [String]] = [:]
    /// The scales of the mapping's keys that hold Kafka Connect's decimals, for records without a schema.
    public var decimals: [String: Int] = [:]
    /// Goes before each reference, so that tables with the same ids stay apart.
    public var referencePrefix = ""

    public var holds: Content { mapping?.content ?? .payments }

    public init(name: String) {
        self.name = name
        mapping = nil
    }

    /// - Parameter mapping: the text of a mapping file.
    public init(name: String, holds: Content, mapping: String? = nil) throws(TableError) {
        self.name = name
        self.mapping = holds == .payments && mapping == nil ? nil : try RecordMapping(yaml: mapping, for: holds)
    }

    /// An id of the cluster stays as it is.
    func reference(_ text: String) -> String {
        referencePrefix.isEmpty || TransactionID(text) != nil ? text : referencePrefix + text
    }
}

extension StreamConfiguration {
    /// All topics that are read, each once, `topic` first.
    public var incomingTopics: [String] {
        sources.reduce(into: [topic]) { if !$0.contains($1.name) { $0.append($1.name) } }
    }

    /// Whether `topic` has a mapping, a root or a filter. It is then a team's own, and nodes must not write into it.
    public var isTopicMapped: Bool { sources.contains { $0.name == topic } }
}
