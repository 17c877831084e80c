package import Kafka

/// Lets requests wait until the ledger has read their records from the topic.
///
/// One task looks at the offsets for all requests. A reader may be paused or hours behind, and requests must not each wait
/// in vain meanwhile. So once a record is overdue, none waits until the ledger has read that one.
package actor ReaderWaits {
    private struct Wait {
        let partition: KafkaPartition
        let offset: Int64
        let deadline: ContinuousClock.Instant
        let continuation: CheckedContinuation<Void, Never>
    }

    private static let pause = Duration.milliseconds(2)

    private let nextOffset: @Sendable (KafkaPartition) -> Int64?
    private var waits: [Wait] = []
    private var overdue: (partition: KafkaPartition, offset: Int64)?

    /// - Parameter nextOffset: as far as this node has applied the log.
    package init(nextOffset: @escaping @Sendable (KafkaPartition) -> Int64?) { self.nextOffset = nextOffset }

    /// Returns when the record is read, or when waiting is of no use.
    package func wait(for offset: Int64, of partition: KafkaPartition, until deadline: ContinuousClock.Instant) async {
        if let overdue {
            // A lower offset shows that the topic was created again.
            let isGone = partition == overdue.partition && offset < overdue.offset
            guard isGone || isRead(overdue.offset, of: overdue.partition) else { return }
            self.overdue = nil
        }
        await withCheckedContinuation { continuation in
            if waits.isEmpty { Task { await self.watch() } }
            waits.append(Wait(partition: partition, offset: offset, deadline: deadline, continuation: continuation))
        }
    }

    private func watch() async {
        while !waits.isEmpty {
            try? await Task.sleep(for: Self.pause)
            let now = ContinuousClock.now
            waits.removeAll { wait in
                if !isRead(wait.offset, of: wait.partition), overdue == nil {
                    guard wait.deadline <= now else { return false }
                    overdue = (wait.partition, wait.offset)
                }
                wait.continuation.resume()
                return true
            }
        }
    }

    private func isRead(_ offset: Int64, of partition: KafkaPartition) -> Bool { nextOffset(partition) ?? 0 > offset }
}
