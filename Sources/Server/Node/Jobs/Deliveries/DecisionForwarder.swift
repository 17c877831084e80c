import Basics
import Coordinator
import Kafka
import KafkaIngest
import Ledger
import Metrics
import Raft
import Services
import Synchronization

/// Sends every decision to its topic while this node leads, at least once.
///
/// A page goes out when the brokers have all of the one before, which keeps a customer's order. The channel's cursor
/// follows once a second, so the next leader repeats about that much.
final class DecisionForwarder: Sendable {
    private struct Progress {
        /// The brokers have all decisions through this entry.
        var sent = LogIndex.zero
        /// Where the cursor should be. Moving it makes an entry, so it does not follow every entry without decisions.
        var due = LogIndex.zero
        /// The time of the oldest decision that waits, since 1970 UTC.
        var waitingSince: Int64?
    }

    private static let channel = "kafka:decisions"
    /// Decisions gather for so long, and share the requests to the brokers.
    private static let pause = Duration.milliseconds(25)
    private static let recordsAtOnce = 5_000
    private static let idleEntries: UInt64 = 1_000

    private let coordinator: Coordinator
    private let publisher: StreamPublisher
    private let topic: String
    private let progress = Mutex(Progress())
    private let delivered = attempts("delivered")
    private let failed = attempts("failed")
    private let oldest = Gauge(label: "redoubt_delivery_oldest_seconds", dimensions: [("channel", channel)])

    init(coordinator: Coordinator, publisher: StreamPublisher, topic: String) {
        self.coordinator = coordinator
        self.publisher = publisher
        self.topic = topic
    }

    /// Sends until an error or the task's cancellation. The next call repeats the page that failed.
    func forward() async throws -> Never {
        var sent = max(cursor, progress.withLock { $0.sent })
        let feed = DecisionFeed(coordinator, after: sent)
        do {
            while true {
                let applied = coordinator.stateIndex
                while sent < applied {
                    progress.withLock { $0.waitingSince = $0.waitingSince ?? coordinator.clock.now }
                    let page = try await feed.next()
                    try await send(page)
                    sent = page.through
                }
                progress.withLock { $0.waitingSince = nil }
                try await Task.sleep(for: Self.pause)
            }
        } catch {
            if !Task.isCancelled { failed.increment() }
            throw error
        }
    }

    /// Moves the cursor and updates the gauge, until the task is cancelled.
    func keepCursor() async {
        while await sleepUntilNext(.seconds(1)) {
            let progress = progress.withLock { $0 }
            oldest.record(progress.waitingSince.map { Double(max(0, coordinator.clock.now - $0)) / 1e6 } ?? 0)
            guard progress.due > cursor else { continue }
            // The next round tries again.
            _ = try? await coordinator.deliveries.note(
                [.delivered(channel: Self.channel, through: .end(of: progress.due))], deadlineMilliseconds: 2_000)
        }
        oldest.record(0)
    }

    private var cursor: LogIndex { coordinator.known { $0.deliveries.channels[Self.channel]?.position.index } ?? .zero }

    private func send(_ page: DecisionFeed.Page) async throws {
        if let time = page.oldestMicroseconds { progress.withLock { $0.waitingSince = time } }
        for start in stride(from: 0, to: page.decisions.count, by: Self.recordsAtOnce) {
            try Task.checkCancellation()
            let part = page.decisions[start...].prefix(Self.recordsAtOnce)
            try await publisher.publish(
                part.map { OutgoingRecord.decision(userKey: $0.userKey, json: $0.document, topic: topic) })
            delivered.increment(by: part.count)
        }
        progress.withLock { progress in
            progress.sent = page.through
            if !page.decisions.isEmpty || page.through.rawValue >= progress.due.rawValue + Self.idleEntries {
                progress.due = page.through
            }
        }
    }

    private static func attempts(_ outcome: String) -> Metrics.Counter {
        Counter(label: "redoubt_delivery_attempts_total", dimensions: [("channel", channel), ("outcome", outcome)])
    }
}
