public import API
public import Kafka
public import Ledger
public import Logging
import Security
import Synchronization

/// The records that decisions, alerts, dead letters and the audit log become. docs/integrate/webhooks.md lists the
/// headers.
public enum OutgoingRecord {
    public enum Header {
        /// The same for all copies of an alert or a label.
        public static let alertID = "redoubt-alert-id"
        /// The alert's position in the log, `index.ordinal`. It only rises.
        public static let position = "redoubt-position"
        public static let reason = "redoubt-reason"
        public static let detail = "redoubt-detail"
        public static let originTopic = "redoubt-origin-topic"
        public static let originPartition = "redoubt-origin-partition"
        public static let originOffset = "redoubt-origin-offset"
    }

    /// `json` is the alert as `GET /alerts` shows it, or a label. A user's records stay in order.
    public static func alert(
        id: String, position: EntryPosition, userKey: UInt64, json: [UInt8], topic: String
    ) -> KafkaRecord {
        KafkaRecord(
            topic: topic, key: Array(String(userKey, radix: 16).utf8), value: json,
            headers: [KafkaHeader(Header.alertID, id), KafkaHeader(Header.position, "\(position)")])
    }

    /// With the key of the customer's alerts. It has no headers, because there is one for every payment.
    public static func decision(userKey: UInt64, json: [UInt8], topic: String) -> KafkaRecord {
        KafkaRecord(topic: topic, key: Array(String(userKey, radix: 16).utf8), value: json)
    }

    /// `json` is the record as `GET /audit` shows it. All have one key, so that they stay in order.
    public static func audit(position: EntryPosition, json: [UInt8], topic: String) -> KafkaRecord {
        KafkaRecord(
            topic: topic, key: Array("audit".utf8), value: json, headers: [KafkaHeader(Header.position, "\(position)")])
    }

    /// The value stays encrypted, as in the ledger.
    public static func deadLetter(
        _ letter: DeadLetter, detail: String, from origin: StreamPartition, topic: String
    ) -> KafkaRecord {
        KafkaRecord(
            topic: topic, key: Array("\(origin.topic)/\(origin.number)".utf8), value: letter.content,
            headers: [
                KafkaHeader(Header.reason, letter.reason), KafkaHeader(Header.detail, detail),
                KafkaHeader(Header.originTopic, origin.topic), KafkaHeader(Header.originPartition, "\(origin.number)"),
                KafkaHeader(Header.originOffset, "\(letter.offset)"),
                KafkaHeader(Envelope.Header.key, KeyID(ofSealed: letter.content)?.description ?? ""),
            ])
    }
}

/// Sends alerts and dead letters to their topics, at least once.
///
/// After a failure the caller repeats everything that is not known to be acknowledged. Readers drop duplicates by the
/// header `redoubt-alert-id`, or by the origin of a dead letter. Call `close` at the end.
public final class StreamPublisher: Sendable {
    private static let tolerated = Duration.seconds(15)

    private let producer: KafkaProducer
    /// By topic: since when it has acknowledged nothing, and the last error.
    private let unacknowledged = Mutex<[String: (since: ContinuousClock.Instant, error: KafkaError?)]>([:])

    /// Works without a reachable broker. Throws `invalidConfiguration` with the name of the field.
    public init(_ configuration: StreamConfiguration, logger: Logger) throws(KafkaError) {
        try configuration.validate()
        producer = try KafkaProducer(configuration.producer, logger: logger)
    }

    /// Returns when all are acknowledged. They have one topic.
    /// - Throws: the first error. Other records may have arrived.
    public func publish(_ records: [KafkaRecord]) async throws(KafkaError) {
        guard let topic = records.first?.topic else { return }
        unacknowledged.withLock { $0[topic] = $0[topic] ?? (.now, nil) }
        do {
            for result in try await producer.send(records) { _ = try result.get() }
            unacknowledged.withLock { $0[topic] = nil }
        } catch {
            unacknowledged.withLock { $0[topic]?.error = error }
            throw error
        }
    }

    /// One for each topic that has taken nothing for a while.
    public var problems: [ClusterStatus.Problem] {
        let waiting = unacknowledged.withLock { $0 }.filter { .now - $0.value.since >= Self.tolerated }
        return waiting.sorted { $0.key < $1.key }.map { topic, wait in
            ClusterStatus.Problem(
                .kafka,
                "the topic \(topic) takes no records: \(wait.error.map { "\($0)" } ?? "the brokers don't answer")",
                nextStep: "Check that the topic exists, and that the nodes may write to it. Nothing is lost meanwhile.")
        }
    }

    /// Another node sends from now on.
    public func forgetWaits() { unacknowledged.withLock { $0 = [:] } }

    @discardableResult
    public func close(flushMilliseconds: Int) async -> Int {
        await producer.close(flushMilliseconds: flushMilliseconds)
    }
}
