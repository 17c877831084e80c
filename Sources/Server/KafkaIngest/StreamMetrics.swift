public import API
import Kafka
import Metrics
import Synchronization

/// The pipeline's metrics, through swift-metrics. Call `publish` before each collection.
public final class StreamMetrics: Sendable {
    private typealias Row<Status> = (name: String, help: String, value: @Sendable (Status) -> Int?)

    private static let partitionRows: [Row<KafkaReaderStatus.Partition>] = [
        ("redoubt_stream_lag_records", "Records that the ledger has not taken.", { $0.lag.map { Int($0) } }),
        ("redoubt_stream_held_back_records", "Records behind an open transaction.", { Int($0.heldBack) }),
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
        ("redoubt_stream_unread_records", "Unread records of all topics.", { $0.backlog?.records.map { Int($0) } }),
        (
            "redoubt_stream_oldest_unread_seconds", "The least age of the oldest unread record.",
            { $0.backlog?.oldestSeconds.map { Int($0) } }
        ),
        (
            "redoubt_stream_lag_unknown", "1 while the lag can't be found out, else 0.",
            { $0.backlog.map { $0.records == nil ? 1 : 0 } }
        ),
        (
            "redoubt_stream_out_of_order", "1 while payments are judged without some partition, else 0.",
            { $0.backlog?.outOfOrder == true ? 1 : 0 }
        ),
        ("redoubt_stream_waiting_reports", "Outcomes and labels that wait.", { $0.backlog?.waitingReports }),
        ("redoubt_stream_paused", "1 if an operator has paused reading, else 0.", { $0.paused ? 1 : 0 }),
        (
            "redoubt_stream_topic_alarm", "1 if the topic is missing or was created again, else 0.",
            { $0.alarm == nil ? 0 : 1 }
        ),
        (
            "redoubt_stream_opening_partitions", "Assigned partitions that are not read yet.",
            { $0.allPartitions.count { $0.state == .opening } }
        ),
    ]
    private static let counterRows: [Row<KafkaReaderStatus.Counters>] = [
        ("redoubt_stream_batches_total", "Batches that the ledger has taken from this node.", { $0.batches }),
        ("redoubt_stream_records_total", "Payments in those batches, repetitions included.", { $0.records }),
        ("redoubt_stream_duplicates_total", "Payments that the ledger had already.", { $0.duplicates }),
        ("redoubt_stream_dead_letters_total", "Records that are no payments.", { $0.deadLetters }),
        ("redoubt_stream_reports_total", "Outcomes and labels that have found their payments.", { $0.reports }),
        ("redoubt_stream_filtered_total", "Records that a filter or a mapping leaves out.", { $0.filtered }),
        ("redoubt_stream_tombstones_total", "Deletions in mapped topics, which are left out.", { $0.tombstones }),
        ("redoubt_stream_erased_total", "Records that an erasure or retention leaves out.", { $0.erased }),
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
        var partitions: [KafkaPartition: [Gauge]] = [:]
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
            let names = report.allPartitions.map {
                KafkaPartition(topic: $0.topic ?? report.topic, number: $0.partition)
            }
            for name in Set(state.partitions.keys).subtracting(names) {
                // A registry may keep exporting the last value of a gauge that was destroyed.
                for gauge in state.partitions.removeValue(forKey: name)! {
                    gauge.record(0)
                    gauge.destroy()
                }
            }
            for (name, partition) in zip(names, report.allPartitions) {
                let dimensions = [("topic", name.topic), ("partition", "\(name.number)")]
                let gauges =
                    state.partitions[name]
                    ?? Self.partitionRows.map { Gauge(label: $0.name, dimensions: dimensions) }
                state.partitions[name] = gauges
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
