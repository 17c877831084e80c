/// How a consumer reads records. It never commits offsets: its owner stores them and sets them when partitions are
/// assigned.
public struct KafkaConsumerConfiguration: Equatable, Sendable {
    public var connection: KafkaConnection
    /// 1 to 16 names.
    public var topics: [String]
    /// The group whose members share the partitions.
    public var groupID: String
    /// This member's permanent name in the group, such as `node-3`. A restart within the session timeout then moves no
    /// partition. Of two live members with the same name the broker fences the older one.
    public var memberID: String
    /// How long a member may be silent before others get its partitions. Brokers accept 6,000 to 300,000 by default.
    public var sessionTimeoutMilliseconds: Int
    /// A batch ends at this many records (1 to 100,000),
    public var batchRecordLimit = 1_000
    /// at this many bytes of keys, values and headers (1 to 1 GiB; one record may have more),
    public var batchByteLimit = 1 << 20
    /// or when its first record is this old (0 to 10,000).
    public var batchMilliseconds = 5
    /// Records that were read and not yet taken, 1 to 5,000,000. Reading pauses at the high mark until the low mark is
    /// reached.
    public var recordMarks = KafkaProducerConfiguration.WaterMarks(high: 20_000, low: 10_000)
    /// The same in bytes, 1,024 to 4 GiB.
    public var byteMarks = KafkaProducerConfiguration.WaterMarks(high: 32 << 20, low: 16 << 20)
    /// What the library may fetch ahead, in addition to `byteMarks`: 64 to 1,048,576.
    public var fetchAheadKilobytes = 16_384
    /// Limits one fetch of one partition: 1,024 to 1,000,000,000. The largest record must fit.
    public var fetchByteLimit = 1 << 20
    /// Skips records of aborted transactions, and waits for open ones.
    public var readsCommittedOnly = true

    public init(
        connection: KafkaConnection, topics: [String], groupID: String, memberID: String,
        sessionTimeoutMilliseconds: Int = 12_000
    ) {
        self.connection = connection
        self.topics = topics
        self.groupID = groupID
        self.memberID = memberID
        self.sessionTimeoutMilliseconds = sessionTimeoutMilliseconds
    }

    /// Throws `invalidConfiguration`, with the name of the field.
    public func validate() throws(KafkaError) {
        try connection.validate()
        guard (1...16).contains(topics.count) else { throw .invalid("topics", "has 1 to 16 names") }
        for topic in topics where !KafkaTopicName.isValid(topic) {
            throw .invalid("topics", "\"\(topic)\" is not a topic's name: 1 to 249 letters, digits, dots, _ and -")
        }
        guard Set(topics).count == topics.count else { throw .invalid("topics", "names a topic twice") }
        guard (1...255).contains(groupID.utf8.count) else { throw .invalid("groupID", "has 1 to 255 bytes") }
        // Brokers allow the same characters as in topic names.
        guard KafkaTopicName.isValid(memberID) else {
            throw .invalid("memberID", "has 1 to 249 letters, digits, dots, _ and -")
        }
        try KafkaConnection.check(sessionTimeoutMilliseconds, in: 1_000...300_000, "sessionTimeoutMilliseconds")
        try KafkaConnection.check(batchRecordLimit, in: 1...100_000, "batchRecordLimit")
        try KafkaConnection.check(batchByteLimit, in: 1...(1 << 30), "batchByteLimit")
        try KafkaConnection.check(batchMilliseconds, in: 0...10_000, "batchMilliseconds")
        try KafkaProducerConfiguration.check(recordMarks, in: 1...5_000_000, "recordMarks")
        try KafkaProducerConfiguration.check(byteMarks, in: 1_024...(4 << 30), "byteMarks")
        try KafkaConnection.check(fetchAheadKilobytes, in: 64...1_048_576, "fetchAheadKilobytes")
        try KafkaConnection.check(fetchByteLimit, in: 1_024...1_000_000_000, "fetchByteLimit")
    }

    /// The library's properties. Throws `invalidConfiguration` with the name of the field.
    public func properties() throws(KafkaError) -> KafkaProperties {
        try validate()
        var owned = KafkaProperties()
        owned.set("group.id", groupID)
        owned.set("group.instance.id", memberID)
        // Members return all partitions before new ones are assigned. In this version of the library this is safer than
        // the cooperative protocol.
        owned.set("partition.assignment.strategy", "range")
        owned.set("session.timeout.ms", sessionTimeoutMilliseconds)
        owned.set("heartbeat.interval.ms", max(100, min(3_000, sessionTimeoutMilliseconds / 4)))
        owned.set("max.poll.interval.ms", max(300_000, sessionTimeoutMilliseconds))
        owned.set("enable.auto.commit", false)
        owned.set("enable.auto.offset.store", false)
        // A missing offset is an error to report, not a reason to start elsewhere.
        owned.set("auto.offset.reset", "error")
        owned.set("isolation.level", readsCommittedOnly ? "read_committed" : "read_uncommitted")
        owned.set("queued.max.messages.kbytes", fetchAheadKilobytes)
        owned.set("queued.min.messages", max(1_000, min(100_000, recordMarks.high)))
        owned.set("fetch.error.backoff.ms", 50)
        owned.set("fetch.message.max.bytes", fetchByteLimit)
        let answerByteLimit = max(fetchByteLimit, min(50 << 20, fetchAheadKilobytes << 10))
        owned.set("fetch.max.bytes", answerByteLimit)
        owned.set("message.max.bytes", max(1_000_000, fetchByteLimit))
        owned.set("receive.message.max.bytes", max(100_000_000, answerByteLimit + 65_536))
        // Shows the offsets of transaction markers after the last record.
        owned.set("enable.partition.eof", true)
        var properties = KafkaProperties()
        // Records gather at the broker. Otherwise each would cost a fetch and a log entry of its own. Extra properties
        // may change it.
        properties.set("fetch.wait.max.ms", 50)
        properties.set("fetch.min.bytes", min(64 << 10, fetchByteLimit))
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
