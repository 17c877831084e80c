public import API
import Kafka
import Metrics
import Synchronization

extension StreamWorker {
    /// The present status. Lags come from the library's last statistics.
    public var report: KafkaReaderStatus {
        let (snapshot, consumer) = state.withLock { ($0, $0.consumer) }
        let statistics = consumer?.statistics ?? [:]
        let partitions = snapshot.lanes.sorted { $0.key < $1.key }
            .map { partition, lane in
                KafkaReaderStatus.Partition(partition, lane, snapshot.alarms[partition]?.alarm, statistics[partition])
            }
        let queued = consumer?.held ?? (records: 0, bytes: 0)
        var status = KafkaReaderStatus(
            state: Self.state(snapshot, partitions), topic: configuration.topic, group: configuration.group,
            clusterID: snapshot.clusterID, paused: snapshot.isPaused, heldRecords: snapshot.heldRecords,
            heldBytes: snapshot.heldBytes, queuedRecords: queued.records, queuedBytes: queued.bytes,
            trouble: snapshot.trouble ?? consumer?.lastError.map { "\($0)" }, counters: snapshot.counters,
            partitions: partitions)
        status.alarm = snapshot.topicAlarm
        var warnings = snapshot.topicWarnings.values.sorted()
        if let used = snapshot.sessionTimeoutMilliseconds { warnings.append(sessionTimeoutWarning(used)) }
        if !warnings.isEmpty { status.warnings = warnings }
        return status
    }

    private static func state(
        _ snapshot: StreamWorkerState, _ partitions: [KafkaReaderStatus.Partition]
    ) -> KafkaReaderStatus.State {
        if snapshot.isStopped { return .stopped }
        if snapshot.missingTopic != nil || partitions.contains(where: { $0.state == .stopped }) { return .alarm }
        if snapshot.isPaused { return .paused }
        if partitions.isEmpty || partitions.contains(where: { $0.state == .opening }) { return .starting }
        return partitions.contains { $0.state == .waiting } ? .waiting : .running
    }
}

extension KafkaReaderStatus.Partition {
    fileprivate init(
        _ partition: KafkaPartition, _ lane: PartitionLane, _ alarm: StreamAlarm?,
        _ statistics: KafkaPartitionStatistics?
    ) {
        let window = lane.window
        self.init(
            partition: partition.number,
            state: lane.isStopped ? .stopped : window.map { $0.isWaiting ? .waiting : .reading } ?? .opening)
        committedOffset = window?.committed
        readOffset = window?.position
        heldRecords = window?.heldRecords ?? 0
        batchesUnderWay = window?.batchesUnderWay ?? 0
        heldBack = statistics?.heldBack ?? 0
        self.alarm = lane.isStopped ? alarm : nil
        guard let window, let statistics, let end = statistics.lastStableOffset ?? statistics.highWatermark
        else { return }
        lag = max(0, end - window.committed)
    }
}

extension KafkaReaderStatus.Counters {
    mutating func count(_ outcome: BatchOutcome, of batch: StreamBatch) {
        switch outcome {
        case .committed(let duplicates, let deadLetters):
            batches += 1
            records += batch.records.count
            self.duplicates += duplicates
            self.deadLetters += deadLetters
        case .offsetConflict, .streamChanged: conflicts += 1
        case .unavailable, .tooManyPartitions, .invalid: refusals += 1
        }
    }
}

/// The pipeline's metrics, through swift-metrics. Call `publish` before each collection.
public final class StreamMetrics: Sendable {
    private typealias Row<Status> = (name: String, help: String, value: @Sendable (Status) -> Int?)

    private static let partitionRows: [Row<KafkaReaderStatus.Partition>] = [
        ("redoubt_stream_lag_records", "Records that the ledger has not taken.", { $0.lag.map { Int($0) } }),
        ("redoubt_stream_committed_offset", "The ledger's next offset.", { $0.committedOffset.map { Int($0) } }),
        ("redoubt_stream_partition_held_records", "Records that wait for the ledger.", { $0.heldRecords }),
        ("redoubt_stream_batches_under_way", "Batches that the ledger has not answered.", { $0.batchesUnderWay }),
        ("redoubt_stream_partition_stopped", "1 if the partition stopped, else 0.", { $0.state == .stopped ? 1 : 0 }),
    ]
    private static let gaugeRows: [Row<KafkaReaderStatus>] = [
        ("redoubt_stream_held_records", "Decoded records that wait for the ledger.", { $0.heldRecords }),
        ("redoubt_stream_held_bytes", "Bytes of the records that wait for the ledger.", { $0.heldBytes }),
        ("redoubt_stream_queued_records", "Records that were read and wait to be decoded.", { $0.queuedRecords }),
        ("redoubt_stream_queued_bytes", "Bytes of the records that wait to be decoded.", { $0.queuedBytes }),
        ("redoubt_stream_paused", "1 if an operator has paused reading, else 0.", { $0.paused ? 1 : 0 }),
        (
            "redoubt_stream_topic_alarm", "1 if the topic is missing or was created again, else 0.",
            { $0.alarm == nil ? 0 : 1 }
        ),
        (
            "redoubt_stream_opening_partitions", "Assigned partitions that are not read yet.",
            { $0.partitions.count { $0.state == .opening } }
        ),
    ]
    private static let counterRows: [Row<KafkaReaderStatus.Counters>] = [
        ("redoubt_stream_batches_total", "Batches that the ledger has taken from this node.", { $0.batches }),
        ("redoubt_stream_records_total", "Payments in those batches, repetitions included.", { $0.records }),
        ("redoubt_stream_duplicates_total", "Payments that the ledger had already.", { $0.duplicates }),
        ("redoubt_stream_dead_letters_total", "Records that are no payments.", { $0.deadLetters }),
        ("redoubt_stream_conflicts_total", "Batches that did not begin at the ledger's offset.", { $0.conflicts }),
        ("redoubt_stream_refusals_total", "Batches that the ledger could not take at the time.", { $0.refusals }),
        ("redoubt_stream_seeks_total", "Times that reading was moved to the ledger's offset.", { $0.seeks }),
        ("redoubt_stream_alarms_total", "Times that a partition had to be stopped.", { $0.alarms }),
        ("redoubt_stream_consumer_replacements_total", "Replacements of the consumer.", { $0.replacements }),
    ]
    private static let producerRows: [Row<KafkaProducerStatus>] = [
        ("redoubt_stream_producer_buffered_records", "Unacknowledged records.", { $0.bufferedRecords }),
        ("redoubt_stream_producer_buffered_bytes", "Bytes of the unacknowledged records.", { $0.bufferedBytes }),
        ("redoubt_stream_producer_unavailable", "1 while no broker acknowledges, else 0.", { $0.available ? 0 : 1 }),
    ]
    private static let refused = "redoubt_stream_producer_refused_total"

    /// The metrics' names and help texts, for a registry.
    public static let descriptions: [(name: String, help: String)] =
        texts(partitionRows) + texts(gaugeRows) + texts(counterRows) + texts(producerRows)
        + [(refused, "Requests that were refused because no broker acknowledged anything.")]

    private static func texts<Status>(_ rows: [Row<Status>]) -> [(name: String, help: String)] {
        rows.map { ($0.name, $0.help) }
    }

    private struct State {
        var partitions: [Int32: [Gauge]] = [:]
        var counted = KafkaReaderStatus.Counters()
        var refused = 0
    }

    private let gauges = StreamMetrics.gaugeRows.map { Gauge(label: $0.name) }
    private let counters = StreamMetrics.counterRows.map { Counter(label: $0.name) }
    private let producerGauges = StreamMetrics.producerRows.map { Gauge(label: $0.name) }
    private let refused = Counter(label: StreamMetrics.refused)
    private let state = Mutex(State())

    public init() {}

    public func publish(_ report: KafkaReaderStatus) {
        Self.record(report, Self.gaugeRows, in: gauges)
        state.withLock { state in
            for (row, counter) in zip(Self.counterRows, counters) {
                counter.increment(by: max(0, (row.value(report.counters) ?? 0) - (row.value(state.counted) ?? 0)))
            }
            state.counted = report.counters
            let assigned = Set(report.partitions.map(\.partition))
            for number in state.partitions.keys.filter({ !assigned.contains($0) }) {
                // A registry may keep exporting the last value of a gauge that was destroyed.
                for gauge in state.partitions.removeValue(forKey: number)! {
                    gauge.record(0)
                    gauge.destroy()
                }
            }
            for partition in report.partitions {
                let number = partition.partition
                let dimensions = [("topic", report.topic), ("partition", "\(number)")]
                let gauges =
                    state.partitions[number]
                    ?? Self.partitionRows.map { Gauge(label: $0.name, dimensions: dimensions) }
                state.partitions[number] = gauges
                Self.record(partition, Self.partitionRows, in: gauges)
            }
        }
    }

    public func publish(_ report: KafkaProducerStatus) {
        Self.record(report, Self.producerRows, in: producerGauges)
        state.withLock { state in
            refused.increment(by: report.refused - state.refused)
            state.refused = report.refused
        }
    }

    private static func record<Status>(_ status: Status, _ rows: [Row<Status>], in gauges: [Gauge]) {
        for (row, gauge) in zip(rows, gauges) {
            if let value = row.value(status) { gauge.record(value) }
        }
    }
}
