public import Kafka

/// How a node uses Kafka.
public struct StreamConfiguration: Sendable, Equatable {
    /// What happens to requests while no broker acknowledges anything.
    public enum WhenUnavailable: String, Sendable, CaseIterable {
        /// They are refused, with the time after which to retry.
        case refuse
        /// They go directly to the replicated log.
        case log
    }

    public var connection: KafkaConnection
    /// The nodes read payments from this topic, and the gateway writes them there.
    public var topic: String
    /// Further topics, and how `topic` is read if it has another form than the API's.
    public var sources: [TopicSource] = []
    public var schemas = SchemaCatalog()
    /// Gets the ledger's offsets, for other tools to display.
    public var group = "redoubt"
    /// So many clusters share the topic. This one reads the partitions whose numbers leave the remainder `shard`.
    public var shards = 1
    public var shard = 0
    /// Gets the alerts; nil: alerts are not sent to Kafka.
    public var alertsTopic: String?
    /// Gets verdicts and labels; nil: they are not sent to Kafka.
    public var labelsTopic: String?
    /// Gets the records that are not payments; nil: only the ledger keeps them.
    public var deadLetterTopic: String?
    /// Gets the audit log; nil: only the ledger keeps it.
    public var auditTopic: String?
    public var routing = StreamRouting()
    public var whenUnavailable = WhenUnavailable.refuse
    public var start = StreamStart.earliest
    public var compression = KafkaProducerConfiguration.Compression.lz4
    /// How long a request may wait for others to share its way to the brokers.
    public var lingerMilliseconds = 2
    public var timeouts = ReaderTimeouts()
    /// If the brokers acknowledge nothing for this long, requests are refused at once.
    public var patienceMilliseconds = 2_000
    public var batchRecords = 1_000
    /// Unanswered batches.
    public var batchesUnderWay = 4
    /// Reading pauses while this much waits for the ledger.
    public var heldRecords = 20_000
    public var heldBytes = 32 << 20
    /// Time between two checks of the topic and of stopped partitions.
    public var recheckMilliseconds = 5_000
    /// How long brokers may deny the topic or a partition before that is an alarm. Those that have just started do.
    public var unknownPatienceMilliseconds = 10_000

    public init(connection: KafkaConnection, topic: String) {
        self.connection = connection
        self.topic = topic
    }

    /// The topics that the leader writes to.
    public var outgoingTopics: [String] {
        [alertsTopic, labelsTopic, deadLetterTopic, auditTopic, routing.decisionsTopic].compactMap(\.self)
    }

    /// For payments, alerts and dead letters.
    public var producer: KafkaProducerConfiguration {
        KafkaProducerConfiguration(
            connection: connection, lingerMilliseconds: lingerMilliseconds, compression: compression)
    }

    public var consumer: KafkaConsumerConfiguration {
        var consumer = KafkaConsumerConfiguration(connection: connection, groupID: group)
        consumer.batchRecordLimit = batchRecords
        return consumer
    }

    /// Throws `invalidConfiguration`, with the name of the field.
    public func validate() throws(KafkaError) {
        _ = try producer.properties()
        _ = try consumer.properties()
        guard KafkaTopicName.isValid(topic) else {
            throw .invalid("topic", "\"\(topic)\" is not a topic's name: 1 to 249 letters, digits, dots, _ and -")
        }
        for (name, field) in [
            (alertsTopic, "alertsTopic"), (deadLetterTopic, "deadLetterTopic"), (auditTopic, "auditTopic"),
            (labelsTopic, "labelsTopic"),
        ] {
            guard let name else { continue }
            guard KafkaTopicName.isValid(name) else {
                throw .invalid(field, "\"\(name)\" is not a topic's name: 1 to 249 letters, digits, dots, _ and -")
            }
            // The node would read its own output as payments.
            if name == topic { throw .invalid(field, "is the topic of payments") }
        }
        if let labelsTopic, labelsTopic == alertsTopic { throw .invalid("labelsTopic", "is the topic of alerts") }
        for (value, range, field) in [
            (patienceMilliseconds, 100...60_000, "patienceMilliseconds"), (batchesUnderWay, 1...64, "batchesUnderWay"),
            (heldRecords, 1...1_000_000, "heldRecords"), (heldBytes, (1 << 16)...(1 << 30), "heldBytes"),
            (recheckMilliseconds, 100...600_000, "recheckMilliseconds"),
        ] {
            try KafkaConnection.check(value, in: range, field)
        }
    }
}
