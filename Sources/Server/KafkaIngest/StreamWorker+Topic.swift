import API
import Basics
package import Kafka
import Ledger
import Logging
import Synchronization

/// What concerns the topic as a whole: where it starts, whether it exists, and its replicas.
extension StreamWorker {
    // MARK: The start

    /// Whether a record that is written to the topic now will be read.
    public var hasStart: Bool { configuration.start == .earliest || state.withLock { $0.hasStart } }

    /// With `start: latest`, stores the present ends of all partitions, unless the topic has started.
    ///
    /// Partition 0 comes last, and shows that it has. No node writes to the topic before that. Several nodes may do
    /// this at once: each stores only ends that it saw before the topic had started.
    func storeStart() async throws {
        guard !hasStart else { return }
        let name = configuration.topic
        let first = KafkaPartition(topic: name, number: 0)
        if try await sink.nextOffsets()[first] == nil {
            guard let topic = try await lookUp.topic(name, timeoutMilliseconds: Self.lookUpMilliseconds) else {
                throw KafkaError(.unknownTopic, missingTopic.message)
            }
            let clusterID = try await clusterID()
            let ends = try await lookUp.watermarks(
                of: topic.partitions.map(\.number), in: name, timeoutMilliseconds: Self.lookUpMilliseconds)
            for (number, end) in ends.sorted(by: { $0.key > $1.key }) {
                let (partition, offsets) = (KafkaPartition(topic: name, number: number), try await sink.nextOffsets())
                guard offsets[first] == nil else { break }
                guard offsets[partition] == nil else { continue }
                try await sink.begin(partition, at: LedgerOffset(clusterID: clusterID, next: try end.get().high))
            }
        }
        state.withLock { $0.hasStart = true }
    }

    /// For a partition that was added or forgotten. Returns the ledger's offset.
    func storeStart(of partition: KafkaPartition, _ offset: LedgerOffset) async throws -> LedgerOffset {
        if let stored = try await sink.nextOffsets()[partition] { return stored }
        try await sink.begin(partition, at: offset)
        return offset
    }

    /// Where the topic's partitions end now; none if there is no such topic.
    package func ends() async throws(KafkaError) -> [(partition: KafkaPartition, end: LedgerOffset)] {
        let (name, limit) = (configuration.topic, Self.lookUpMilliseconds)
        guard let topic = try await lookUp.topic(name, timeoutMilliseconds: limit) else { return [] }
        let clusterID = try await clusterID()
        let found = try await lookUp.watermarks(
            of: topic.partitions.map(\.number), in: name, timeoutMilliseconds: limit)
        var ends: [(partition: KafkaPartition, end: LedgerOffset)] = []
        for (number, end) in found.sorted(by: { $0.key < $1.key }) {
            let offset = LedgerOffset(clusterID: clusterID, next: try end.get().high)
            ends.append((KafkaPartition(topic: name, number: number), offset))
        }
        return ends
    }

    func clusterID() async throws(KafkaError) -> String {
        guard let clusterID = try await lookUp.clusterID(timeoutMilliseconds: Self.lookUpMilliseconds) else {
            throw KafkaError(.timedOut, "the brokers did not report the id of their cluster")
        }
        guard StreamRange.isValid(clusterID: clusterID) else {
            throw KafkaError(.other, "the id of the brokers' cluster is \(clusterID.utf8.count) bytes long")
        }
        state.withLock { $0.clusterID = clusterID }
        return clusterID
    }

    // MARK: Watching

    /// Runs until it is cancelled. A deleted topic has no partitions that could stop, so this raises its alarm.
    func watchTopics() async {
        let outgoing = configuration.outgoingTopics
        var unknownSince: ContinuousClock.Instant?
        while !Task.isCancelled {
            try? await storeStart()
            do {
                var exists = false
                // Each question may go to another broker.
                for _ in 0..<5 where !exists { exists = try await check(configuration.topic) }
                unknownSince = exists ? nil : unknownSince ?? .now
                noteTopic(isMissing: isMissing(since: unknownSince))
                if !exists { doubt(try await sink.nextOffsets().filter { $0.key.topic == configuration.topic }) }
                for name in outgoing { _ = try await check(name) }
            } catch {
                logger.debug("Kafka: a topic can't be checked", metadata: ["error": "\(error)"])
            }
            try? await Task.sleep(for: .milliseconds(hasStart ? configuration.recheckMilliseconds : 500))
        }
    }

    func isMissing(since: ContinuousClock.Instant?) -> Bool {
        since.map { .now - $0 >= .milliseconds(configuration.unknownPatienceMilliseconds) } ?? false
    }

    /// A broker has denied the topic. Without a last record, only an operator knows whether the same one comes back.
    func doubt(_ offsets: [KafkaPartition: LedgerOffset]) {
        let message = "the brokers denied the topic \(configuration.topic), which may have been created again"
        let alarm = StreamAlarm(.topicMissing, message, sinceMicroseconds: wallClockMicroseconds())
        state.withLock { state in
            for (partition, stored) in offsets where state.alarms[partition]?.isAnswered(by: stored) ?? true {
                state.alarms[partition] = UnansweredAlarm(
                    alarm: alarm, clusterID: stored.clusterID, offsets: stored.next...stored.next)
            }
        }
    }

    /// Returns whether the topic exists.
    private func check(_ name: String) async throws(KafkaError) -> Bool {
        let topic = try await lookUp.topic(name, timeoutMilliseconds: Self.lookUpMilliseconds)
        let previous = state.withLock { exchange(&$0.topicWarnings[name], with: topic?.warning) }
        if let warning = topic?.warning, previous == nil { logger.warning("Kafka: \(warning)") }
        return topic != nil
    }

    private var missingTopic: StreamAlarm {
        StreamAlarm(
            .topicMissing, "the topic \(configuration.topic) does not exist", sinceMicroseconds: wallClockMicroseconds()
        )
    }

    private func noteTopic(isMissing: Bool) {
        let isNew = state.withLock { state in
            let isNew = isMissing && state.topicAlarm == nil
            if isNew { state.counters.alarms += 1 }
            state.missingTopic = isMissing ? state.missingTopic ?? missingTopic : nil
            return isNew
        }
        if isNew { logger.error("the topic is not read", metadata: ["alarm": "\(missingTopic)"]) }
    }
}
