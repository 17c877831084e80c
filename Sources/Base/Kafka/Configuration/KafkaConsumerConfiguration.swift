import CRdkafka

/// How a consumer reads records. It skips those of aborted transactions, and waits for open ones.
public struct KafkaConsumerConfiguration: Equatable, Sendable {
    public var connection: KafkaConnection
    /// The library demands one. The consumer does not join it.
    public var groupID: String
    /// A batch ends at this many records (1 to 100,000),
    public var batchRecordLimit = 1_000
    /// or at this many bytes of keys, values and headers (1 to 1 GiB; one record may have more).
    public var batchByteLimit = 1 << 20
    /// The library fetches no more of a partition while it holds this much of it: 64 to 1,048,576.
    public var fetchAheadKilobytes = 4_096

    public init(connection: KafkaConnection, groupID: String) {
        self.connection = connection
        self.groupID = groupID
    }

    /// Throws `invalidConfiguration`, with the name of the field.
    public func validate() throws(KafkaError) {
        try connection.validate()
        guard (1...255).contains(groupID.utf8.count) else { throw .invalid("groupID", "has 1 to 255 bytes") }
        try KafkaConnection.check(batchRecordLimit, in: 1...100_000, "batchRecordLimit")
        try KafkaConnection.check(batchByteLimit, in: 1...(1 << 30), "batchByteLimit")
        try KafkaConnection.check(fetchAheadKilobytes, in: 64...1_048_576, "fetchAheadKilobytes")
    }

    /// The library's properties. Throws `invalidConfiguration` with the name of the field.
    public func properties() throws(KafkaError) -> KafkaProperties {
        try validate()
        var owned = KafkaProperties()
        owned.set("group.id", groupID)
        owned.set("enable.auto.commit", false)
        owned.set("enable.auto.offset.store", false)
        // A missing offset is an error to report, not a reason to start elsewhere.
        owned.set("auto.offset.reset", "error")
        owned.set("isolation.level", "read_committed")
        owned.set("queued.max.messages.kbytes", fetchAheadKilobytes)
        // A record costs the library some 300 bytes beside its value.
        owned.set("queued.min.messages", 3 * fetchAheadKilobytes)
        owned.set("fetch.error.backoff.ms", 50)
        // Fetches are compressed. Brokers send a larger record nevertheless.
        owned.set("fetch.message.max.bytes", min(1 << 20, max(64 << 10, fetchAheadKilobytes << 8)))
        owned.set("fetch.max.bytes", 16 << 20)
        owned.set("message.max.bytes", 1 << 20)
        owned.set("receive.message.max.bytes", 100_000_000)
        // Shows the offsets of transaction markers after the last record.
        owned.set("enable.partition.eof", true)
        var properties = KafkaProperties()
        // A broker answers as soon as it has a record, and otherwise after this time. Extra properties may change it.
        properties.set("fetch.wait.max.ms", 50)
        // From version 2.2 on the library would rest for a second whenever a queue was full.
        if rd_kafka_version() >= 0x0202_0000 { properties.set("fetch.queue.backoff.ms", 20) }
        try connection.render(into: &properties, owning: owned)
        return properties
    }
}

/// The names that brokers accept for topics.
package enum KafkaTopicName {
    package static func isValid(_ name: String) -> Bool {
        guard (1...249).contains(name.utf8.count), name != ".", name != ".." else { return false }
        return name.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "-"):
                true
            default: false
            }
        }
    }
}
