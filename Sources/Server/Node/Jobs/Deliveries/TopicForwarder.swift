import API
import Basics
import Coordinator
import Kafka
import KafkaIngest
import Ledger
import LedgerStore
import Logging
import Metrics
import Services
import Synchronization

/// Sends decisions, dead letters and the audit log to their topics while this node leads. Continues at the cursors in the
/// ledger and sends each record at least once, in order.
struct TopicForwarder: Sendable {
    private static let deadLetterChannel = "kafka:dead-letters"
    private static let auditChannel = "kafka:audit"

    let coordinator: Coordinator
    let publisher: StreamPublisher
    let kafka: StreamConfiguration
    let logger: Logger

    /// Runs until the task is cancelled.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            if let topic = kafka.routing.decisionsTopic {
                let decisions = DecisionForwarder(coordinator: coordinator, publisher: publisher, topic: topic)
                group.addTask { await keepForwarding("decisions") { try await decisions.forward() } }
                group.addTask { await decisions.keepCursor() }
            }
            if let topic = kafka.deadLetterTopic {
                let watch = ForwardingWatch(channel: Self.deadLetterChannel)
                group.addTask { await watch.run() }
                group.addTask {
                    await keepForwarding("dead letters", watch) { try await forwardDeadLetters(to: topic) }
                }
            }
            if let topic = kafka.auditTopic {
                let watch = ForwardingWatch(channel: Self.auditChannel)
                group.addTask { await watch.run() }
                group.addTask { await keepForwarding("audit records", watch) { try await forwardAudit(to: topic) } }
            }
        }
    }

    /// Sends pages until the task is cancelled. Pauses for a second when `forward` returns false or throws, and logs
    /// the first of a series of errors.
    private func keepForwarding(
        _ what: String, _ watch: ForwardingWatch? = nil, _ forward: () async throws -> Bool
    ) async {
        var isKnown = false
        while !Task.isCancelled {
            do {
                watch?.pageBegan()
                let hasMore = try await forward()
                watch?.pageSucceeded()
                if hasMore { continue }
                isKnown = false
            } catch {
                if !isKnown, !Task.isCancelled {
                    logger.warning("\(what) can't be forwarded", metadata: ["error": "\(error)"])
                }
                isKnown = true
            }
            try? await Task.sleep(for: .seconds(1))
        }
    }

    /// Sends one page; false if there was none.
    private func forwardDeadLetters(to topic: String) async throws -> Bool {
        let channel = Self.deadLetterChannel
        let deadlineMilliseconds = 5_000
        let position = try await coordinator.deliveries.state().channels[channel]?.position ?? .start
        let page = try await coordinator.store.deadLetters(
            after: position, limit: 100, deadline: .now + .milliseconds(deadlineMilliseconds))
        guard let last = page.letters.last else { return false }
        try await publisher.publish(
            page.letters.map {
                OutgoingRecord.deadLetter(
                    $0.letter, detail: $0.letter.detail(in: $0.partition, coordinator.sealer), from: $0.partition,
                    topic: topic)
            })
        try await coordinator.deliveries.note(
            [.delivered(channel: channel, through: last.position)], deadlineMilliseconds: deadlineMilliseconds)
        return true
    }

    /// Sends one page; true if more follow.
    private func forwardAudit(to topic: String) async throws -> Bool {
        let channel = Self.auditChannel
        var filter = AuditFilter()
        filter.isNewestFirst = false
        let position = try await coordinator.deliveries.state().channels[channel]?.position
        guard let page = try await coordinator.store.auditRecords(filter, after: position, limit: 1_000),
            let last = page.records.last
        else { return false }
        try await publisher.publish(
            try page.records.map {
                OutgoingRecord.audit(position: $0.position, json: try JSONDocument.encode(AuditEvent($0)), topic: topic)
            })
        try await coordinator.deliveries.note([.delivered(channel: channel, through: last.position)])
        return page.next != nil
    }
}

/// Shows in a gauge how long a channel has tried to send its current page. It needs a task of its own, because one
/// attempt can wait long for the brokers.
private final class ForwardingWatch: Sendable {
    private let oldest: Gauge
    private let waitingSince = Mutex<ContinuousClock.Instant?>(nil)

    init(channel: String) {
        oldest = Gauge(label: "redoubt_delivery_oldest_seconds", dimensions: [("channel", channel)])
    }

    func pageBegan() { waitingSince.withLock { $0 = $0 ?? .now } }
    func pageSucceeded() { waitingSince.withLock { $0 = nil } }

    /// Runs until the task is cancelled.
    func run() async {
        while await sleepUntilNext(.seconds(1)) {
            let now = ContinuousClock.now
            let since = waitingSince.withLock { $0 } ?? now
            oldest.record(since.duration(to: now).components.seconds)
        }
        oldest.record(0)
    }
}
