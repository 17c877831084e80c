import Foundation
import KafkaIngest
import Node
import PaymentTables
import TestSupport
import Testing

@Suite struct `The settings of mapped topics` {
    private func load(_ keys: String) throws -> StreamConfiguration {
        let section = "kafka: { brokers: [\"a:9092\"], topic: payments, \(keys) }"
        let kafka = try NodeConfiguration(file: "node.yaml", yaml: leastConfiguration + section).kafka
        return try #require(kafka)
    }

    @Test func `take mappings in place and from files`() throws {
        let directory = try TestDirectory()
        defer { withExtendedLifetime(directory) {} }
        let path = directory.path + "/disputes.yaml"
        try Data("columns: {reference: order}".utf8).write(to: URL(filePath: path))
        let kafka = try load(
            """
            mapping: { columns: { user_id: buyer }, values: { outcome: { "*": "" } } }, root: after, \
            filter: { op: [c, u], after.live: true }, decimals: { amount: 2 }, \
            topics: [{ name: disputes, holds: labels, mapping: "\(path)" }]
            """)
        #expect(kafka.incomingTopics == ["payments", "disputes"] && kafka.isTopicMapped)
        #expect(kafka.sources.map(\.holds) == [.labels, .payments])
        #expect(kafka.sources.map(\.mapping?.namedKeys) == [["order"], ["buyer"]])
        let main = try #require(kafka.sources.last)
        #expect(main.root == "after" && main.decimals == ["amount": 2])
        #expect(main.filter == ["op": ["c", "u"], "after.live": ["true"]])
    }

    @Test func `leave the payments of the main topic as they are`() throws {
        #expect(try !load("topics: [{ name: more }]").isTopicMapped)
        let kafka = try load("topics: [{ name: payments, holds: labels, filter: { label: \"*\" } }]")
        #expect(kafka.sources.count == 2 && kafka.sources.last == TopicSource(name: "payments"))
    }

    @Test func `let the only topic hold outcomes`() throws {
        #expect(try load("topics: [{ name: payments, holds: outcomes }]").sources.map(\.holds) == [.outcomes])
    }

    @Test func `are read from a draft that names no main topic`() throws {
        let directory = try TestDirectory()
        defer { withExtendedLifetime(directory) {} }
        let path = directory.path + "/draft.yaml"
        try Data("kafka: { root: data, topics: [{ name: results, holds: outcomes }] }".utf8).write(
            to: URL(filePath: path))
        #expect(
            try NodeConfiguration.readKafkaSources(path: path, topic: "results").sources.map(\.holds) == [.outcomes])
        #expect(try NodeConfiguration.readKafkaSources(path: path, topic: "orders").sources.last?.root == "data")
    }

    @Test func `keep the ids of several tables apart`() throws {
        let table = "mapping: { columns: { user_id: customer } }"
        func prefixes(_ entries: String) throws -> [String] {
            try load("\(table), topics: [\(entries)]").sources.map(\.referencePrefix)
        }
        let payouts = "{ name: payouts, holds: outcomes, filter: { op: u } }, { name: payouts, \(table) }"
        #expect(try prefixes(payouts) == ["payouts:", "payouts:", ""])
        #expect(
            try prefixes("{ name: payouts, reference_prefix: \"\", \(table) }, { name: d, holds: labels }") == [
                "", "", "",
            ])
        #expect(try prefixes(payouts + ", { name: d, holds: labels, reference_prefix: \"\" }")[2] == "")
        let error = #expect(throws: ConfigurationError.self) { try prefixes(payouts + ", { name: d, holds: labels }") }
        #expect("\(error as Any)".contains("reference_prefix"))
    }

    @Test(arguments: [
        ("topics: orders", "kafka.topics: must be a list"),
        ("topics: [{ name: a/b }]", "kafka.topics.1.name: must have"),
        ("topics: [{ name: a, rot: data }]", "kafka.topics.1.rot: is not a setting"),
        ("topics: [{ name: a }, { name: a, holds: labels }]", "entry 1 needs a filter"),
        ("labels_topic: a, topics: [{ name: a, holds: labels }]", "which the nodes write to"),
        ("mapping: /no/such.yaml", "kafka.mapping: /no/such.yaml"),
        ("mapping: { columns: { amount: total } }", "must name the key of user_id"),
        ("mapping: { columns: { user_id: a, refunded_amount: b } }", "only for imports"),
        ("mapping: { columns: { user_id: a } }, decimals: { total: 2 }", "kafka.decimals.total: is not a key"),
    ])
    func `name what is wrong`(keys: String, text: String) {
        let error = #expect(throws: ConfigurationError.self) { try load(keys) }
        #expect(error?.description.contains(text) == true)
    }
}
