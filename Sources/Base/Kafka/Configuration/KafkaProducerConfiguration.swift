/// How a producer sends records. It is always idempotent and waits for all in-sync replicas.
public struct KafkaProducerConfiguration: Equatable, Sendable {
    /// From the high mark on a client takes nothing more until it is down at the low mark.
    public struct WaterMarks: Equatable, Sendable {
        public var high: Int
        public var low: Int

        public init(high: Int, low: Int) {
            self.high = high
            self.low = low
        }
    }

    public enum Compression: String, CaseIterable, Sendable {
        case none, gzip, snappy, lz4, zstd
    }

    public var connection: KafkaConnection
    /// How long a record may wait for others to share its request, 0 to 1,000.
    public var lingerMilliseconds: Int
    /// The limit from acceptance to acknowledgement, over all attempts: 1,000 to 900,000. A record may take twice as
    /// long if a fatal error moves it to a new client, because the library then starts counting again.
    public var deliveryTimeoutMilliseconds = 120_000
    /// For one request, 100 to 60,000; must cover the replicas' lag.
    public var requestTimeoutMilliseconds = 10_000
    /// Records not yet acknowledged, 1 to 5,000,000.
    public var recordMarks: WaterMarks
    /// Bytes of keys, values and headers not yet acknowledged, 1,024 to 4 GiB. Memory is about twice that, because the
    /// library has its own copy.
    public var byteMarks: WaterMarks
    /// Limits one record with key and headers: 1,000 to 100,000,000. The brokers and the topic have their own limits.
    public var recordByteLimit = 1_000_000
    public var compression: Compression
    /// How long a topic or partition may be unknown, 0 to 300,000: some brokers learn late about a new topic.
    public var unknownTopicPatienceMilliseconds = 30_000

    public init(
        connection: KafkaConnection, lingerMilliseconds: Int = 1,
        recordMarks: WaterMarks = WaterMarks(high: 200_000, low: 120_000),
        byteMarks: WaterMarks = WaterMarks(high: 128 << 20, low: 80 << 20), compression: Compression = .lz4
    ) {
        self.connection = connection
        self.lingerMilliseconds = lingerMilliseconds
        self.recordMarks = recordMarks
        self.byteMarks = byteMarks
        self.compression = compression
    }

    /// Throws `invalidConfiguration`, with the name of the field.
    public func validate() throws(KafkaError) {
        try connection.validate()
        try KafkaConnection.check(lingerMilliseconds, in: 0...1_000, "lingerMilliseconds")
        try KafkaConnection.check(deliveryTimeoutMilliseconds, in: 1_000...900_000, "deliveryTimeoutMilliseconds")
        try KafkaConnection.check(requestTimeoutMilliseconds, in: 100...60_000, "requestTimeoutMilliseconds")
        guard lingerMilliseconds + requestTimeoutMilliseconds <= deliveryTimeoutMilliseconds else {
            throw .invalid("deliveryTimeoutMilliseconds", "must cover lingering and one request")
        }
        try Self.check(recordMarks, in: 1...5_000_000, "recordMarks")
        try Self.check(byteMarks, in: 1_024...(4 << 30), "byteMarks")
        try KafkaConnection.check(recordByteLimit, in: 1_000...100_000_000, "recordByteLimit")
        guard recordByteLimit <= byteMarks.high else {
            throw .invalid("recordByteLimit", "is above byteMarks.high, so such a record would never be accepted")
        }
        try KafkaConnection.check(unknownTopicPatienceMilliseconds, in: 0...300_000, "unknownTopicPatienceMilliseconds")
    }

    /// The library's properties. Throws `invalidConfiguration` with the name of the field.
    public func properties() throws(KafkaError) -> KafkaProperties {
        try validate()
        var owned = KafkaProperties()
        owned.set("enable.idempotence", true)
        owned.set("linger.ms", lingerMilliseconds)
        owned.set("delivery.timeout.ms", deliveryTimeoutMilliseconds)
        owned.set("request.timeout.ms", requestTimeoutMilliseconds)
        owned.set("retry.backoff.ms", 50)
        owned.set("topic.metadata.propagation.max.ms", unknownTopicPatienceMilliseconds)
        // The water marks are the limit. The library's own limit is far above them and never applies.
        owned.set("queue.buffering.max.messages", min(10_000_000, recordMarks.high * 2 + 1_000))
        owned.set("queue.buffering.max.kbytes", min(2_097_151, byteMarks.high / 512 + 1_024))
        // The protocol adds some bytes to a record.
        owned.set("message.max.bytes", recordByteLimit + 1_024)
        owned.set("compression.type", compression.rawValue)
        // Java clients choose the same partition for a key.
        owned.set("partitioner", "murmur2_random")
        var properties = KafkaProperties()
        try connection.render(into: &properties, owning: owned)
        return properties
    }

    static func check(_ marks: WaterMarks, in range: ClosedRange<Int>, _ field: String) throws(KafkaError) {
        try KafkaConnection.check(marks.high, in: range, "\(field).high")
        guard (0..<marks.high).contains(marks.low) else {
            throw .invalid("\(field).low", "is \(marks.low) and must be 0 or more and below \(field).high")
        }
    }
}
