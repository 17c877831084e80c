package import ArgumentParser
import ClientCommands
package import Kafka
import Logging
import Node

/// Which brokers, and how to talk to them. Options win over the environment that `.redoubt/env` sets.
package struct KafkaOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "The brokers, with commas between them. Default: $REDOUBT_KAFKA, or those of --kafka-config.",
            valueName: "host:port,…"))
    package var brokers: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "A setting of librdkafka, such as security.protocol=ssl. May be repeated.", valueName: "name=value"))
    package var property: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "A node's configuration, or only its section kafka: TLS, login and properties are taken from there. "
                + "Default: $REDOUBT_KAFKA_CONFIG.",
            valueName: "file"))
    package var kafkaConfig: String?

    package init() {}

    package func validate() throws {
        var given: [String: String] = [:]
        for (name, value) in try property.map(Self.parse) where given.updateValue(value, forKey: name) ?? value != value
        {
            throw ValidationError("--property \(name) is given twice, with different values.")
        }
    }

    package func connection() throws -> KafkaConnection {
        let text = brokers ?? ClusterOptions.environment("REDOUBT_KAFKA") ?? ""
        var connection = KafkaConnection(
            brokers: text.split(separator: ",").map(String.init), clientID: "redoubt-command",
            statisticsIntervalMilliseconds: 0)
        if let path = kafkaConfig ?? ClusterOptions.environment("REDOUBT_KAFKA_CONFIG") {
            try NodeConfiguration.readKafkaAccess(path: path, into: &connection)
        }
        guard !connection.brokers.isEmpty else {
            throw ValidationError(
                "No brokers. Run `source .redoubt/env` after `cluster/up --kafka …`, set REDOUBT_KAFKA, or pass "
                    + "--brokers host:port.")
        }
        for property in property {
            let (name, value) = try Self.parse(property)
            connection.extraProperties[name] = value
        }
        do throws(KafkaError) {
            try connection.validate()
        } catch {
            throw ValidationError("\(error)")
        }
        return connection
    }

    /// The named topic, or else the cluster's topic of payments.
    package static func topic(_ name: String?) -> String {
        name ?? ClusterOptions.environment("REDOUBT_KAFKA_TOPIC") ?? "payments"
    }

    /// Errors only: the rest is in the results.
    static var logger: Logger {
        var logger = Logger(label: "redoubt.kafka") { StreamLogHandler.standardError(label: $0) }
        logger.logLevel = .error
        return logger
    }

    private static func parse(_ property: String) throws -> (name: String, value: String) {
        guard let equals = property.firstIndex(of: "="), equals != property.startIndex else {
            throw ValidationError("--property must be a name, an equals sign and a value: \(property)")
        }
        return (String(property[..<equals]), String(property[property.index(after: equals)...]))
    }
}
