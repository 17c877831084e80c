import Basics
import Foundation
import Kafka
package import KafkaIngest
import PaymentTables
import Tables

/// `kafka.topics`, and the same keys for `kafka.topic`. docs/integrate/kafka-mapping.md describes them.
extension NodeConfiguration {
    private struct Entry {
        let source: TopicSource
        let statesPrefix: Bool
    }

    private static let maximumTopics = 16

    /// Call it when the outgoing topics are known.
    static func readSources(_ section: inout ConfigurationSection, into configuration: inout StreamConfiguration) throws
    {
        configuration.sources = try sources(&section, topic: configuration.topic, hasPayments: true)
        configuration.schemas = try schemas(&section, topic: configuration.topic, sources: configuration.sources)
        if let own = configuration.incomingTopics.dropFirst().first(where: configuration.outgoingTopics.contains) {
            throw section.error("topics", "names \(own), which the nodes write to")
        }
        guard configuration.incomingTopics.count <= maximumTopics else {
            throw section.error("topics", "names more than \(maximumTopics - 1) further topics")
        }
    }

    /// For commands: reads how a node reads its topics, and ignores all other keys of the file.
    /// - Parameter topic: counts if the file has no `kafka.topic`.
    package static func readKafkaSources(path: String, topic: String) throws -> (
        topic: String, sources: [TopicSource], schemas: SchemaCatalog
    ) {
        var root = try ConfigurationSection(file: path, yaml: try yaml(at: path))
        return try root.section("kafka") { section in
            let named = try section.optionalString("topic")
            section.ignoreOtherKeys()
            let sources = try sources(&section, topic: named ?? topic, hasPayments: named != nil)
            return (named ?? topic, sources, try schemas(&section, topic: named ?? topic, sources: sources))
        }
    }

    /// - Parameter hasPayments: `topic` is known to be the topic of payments.
    private static func sources(_ section: inout ConfigurationSection, topic: String, hasPayments: Bool) throws
        -> [TopicSource]
    {
        var entries = try section.sections("topics") { entry in
            let name = try entry.string("name")
            guard KafkaTopicName.isValid(name) else {
                throw entry.error("name", "must have 1 to 249 letters, digits, dots, _ and -")
            }
            let holds: TopicSource.Content? = try entry.choice("holds")
            return try source(&entry, name: name, holds: holds ?? .payments)
        }
        let main = try source(&section, name: topic, holds: .payments)
        let listed = entries.map(\.source).filter { $0.name == topic }
        // The topic of payments keeps them when the list only takes its outcomes or labels out.
        let keepsPayments = !listed.isEmpty && listed.allSatisfy { $0.holds != .payments && !$0.filter.isEmpty }
        if hasPayments || listed.isEmpty, main.source != TopicSource(name: topic) || keepsPayments {
            entries.append(main)
        }
        let sources = try separatingTables(entries, topic: topic, section)
        for (index, source) in sources.enumerated()
        where source.filter.isEmpty && sources[(index + 1)...].contains(where: { $0.name == source.name }) {
            throw section.error(
                "topics", "entry \(index + 1) needs a filter, or it takes all records of \(source.name)")
        }
        return sources
    }

    private static func source(_ section: inout ConfigurationSection, name: String, holds: TopicSource.Content) throws
        -> Entry
    {
        let mapping = try mapping(&section)
        var source: TopicSource
        do {
            source = try TopicSource(name: name, holds: holds, mapping: mapping)
        } catch {
            throw section.error("mapping", error.reason)
        }
        source.root = try section.optionalString("root")
        let prefix = try section.optionalString("reference_prefix", mayBeEmpty: true) ?? source.mapping?.referencePrefix
        if let fault = prefix.flatMap(ColumnMapping.fault(ofReferencePrefix:)) {
            throw section.error("reference_prefix", fault)
        }
        source.referencePrefix = prefix ?? ""
        try section.optionalSection("filter") { filter in
            for key in filter.keys { source.filter[key] = try filter.strings(key) }
        }
        try section.optionalSection("decimals") { decimals in
            for key in decimals.keys {
                guard source.mapping?.keys.contains(key) == true else {
                    throw decimals.error(key, "is not a key that the mapping reads")
                }
                source.decimals[key] = try decimals.integer(key, in: 0...38)
            }
        }
        return Entry(source: source, statesPrefix: prefix != nil)
    }

    /// Tables count their ids on their own. So if several topics have mapped payments, the references of each but `topic`
    /// begin with its name, unless its entries state a prefix.
    private static func separatingTables(_ entries: [Entry], topic: String, _ section: ConfigurationSection) throws
        -> [TopicSource]
    {
        let payments = entries.filter { $0.source.holds == .payments }
        let tables = Set(payments.filter { $0.source.mapping != nil }.map(\.source.name))
        let lacksPrefix = payments.contains {
            !$0.statesPrefix && $0.source.name != topic && tables.contains($0.source.name)
        }
        guard tables.count > 1, lacksPrefix else { return entries.map(\.source) }
        func prefix(of entry: Entry) -> String {
            let name = entry.source.name
            return entry.statesPrefix || name == topic || !tables.contains(name)
                ? entry.source.referencePrefix : name + ":"
        }
        return try entries.map { entry in
            var source = entry.source
            let own = payments.filter { $0.source.name == source.name }
            let choices = Set((own.isEmpty ? payments : own).map(prefix))
            if source.holds == .payments || entry.statesPrefix {
                source.referencePrefix = prefix(of: entry)
            } else if let only = choices.first, choices.count == 1 {
                source.referencePrefix = only
            } else {
                let listed = choices.sorted().map { "\"\($0)\"" }.joined(separator: " or ")
                throw section.error(
                    "topics",
                    "has payments of several tables. Say which of them the \(source.holds.rawValue) in \(source.name) name: "
                        + "give that entry the reference_prefix \(listed)")
            }
            return source
        }
    }

    /// The text of a mapping, which stands in place or in a file.
    private static func mapping(_ section: inout ConfigurationSection) throws -> String? {
        if let text = try section.optionalYAML("mapping") { return text }
        guard let path = try section.optionalString("mapping") else { return nil }
        do {
            return try yaml(at: path)
        } catch {
            throw section.error("mapping", "\(error)")
        }
    }
}
