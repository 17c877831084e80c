import ArgumentParser
import ClientCommands
import Kafka
import KafkaIngest
import Node

struct KafkaPreviewCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "preview",
        abstract: "Show how the newest records of a topic would be read.",
        discussion: """
            Mappings, filters and schemas come from the section kafka of --kafka-config, which may be a draft. The command \
            needs no cluster, stores nothing and commits no offset. Exit code 1: some records would be dead letters.

              redoubt kafka preview orders --kafka-config draft.yaml
            """)

    @Argument(help: "The topic. Default: kafka.topic, $REDOUBT_KAFKA_TOPIC, or payments.")
    var name: String?

    @Option(name: .long, help: ArgumentHelp("How many, 1 to 10000.", valueName: "number"))
    var records = 10

    @OptionGroup var kafka: KafkaOptions
    @OptionGroup var format: OutputFormat

    func validate() throws { try check("--records", records, in: 1...10_000) }

    func run() async throws {
        var settings = (topic: KafkaOptions.topic(name), sources: [TopicSource](), schemas: SchemaCatalog())
        if let path = kafka.kafkaConfig ?? ClusterOptions.environment("REDOUBT_KAFKA_CONFIG") {
            settings = try NodeConfiguration.readKafkaSources(path: path, topic: settings.topic)
        }
        let topic = name ?? settings.topic
        let newest = try KafkaTail.newest(records, of: topic, try kafka.connection(), logger: KafkaOptions.logger)
        let converter = try await settings.schemas.loadConverter(for: newest.map(\.record), of: topic)
        // Without an entry, the topic of payments has them in the form of the API.
        let plain = settings.sources.contains { $0.name == settings.topic } ? [] : [TopicSource(name: settings.topic)]
        let preview = TopicPreview(
            newest, of: topic, converter, sources: settings.sources.filter { $0.name == topic },
            allSources: settings.sources + plain)
        try format.print(preview)
    }
}
