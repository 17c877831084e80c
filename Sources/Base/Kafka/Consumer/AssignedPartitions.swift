import Basics
import CRdkafka

/// A partition that a consumer reads. Only the consumer's thread uses it.
///
/// It has a queue of its own in the library, which stops fetching while that is full. Pausing the partition instead
/// would throw away all that was fetched.
final class AssignedPartition {
    enum Progress {
        /// Reading was moved, and the library has returned nothing since.
        case moved
        /// The next answer counts: the first was in doubt, or was the last record.
        case checked
        case heard(atMilliseconds: Int64)
    }

    let partition: KafkaPartition
    let assignment: UInt64
    /// The next record has this offset or a later one.
    var position: Int64
    /// The `endOffset` of the last batch.
    var reportedEnd: Int64
    /// The owner has room for a batch.
    var isWanted = true
    var progress = Progress.moved
    /// The last record before the position. After any interruption it is read again, which shows whether this is still
    /// the same partition: the library can't distinguish topics of the same name.
    var lastRecord: RecordMark?
    private var queue: OpaquePointer?

    init(_ partition: KafkaPartition, assignment: UInt64, at offset: Int64, after lastRecord: RecordMark?) {
        self.partition = partition
        self.assignment = assignment
        self.lastRecord = lastRecord
        position = offset
        reportedEnd = offset
    }

    /// Where the library starts after an interruption.
    var start: Int64 { lastRecord?.offset ?? position }

    /// Does not wait. The caller destroys the message.
    func nextMessage() -> UnsafeMutablePointer<rd_kafka_message_t>? { queue.flatMap { rd_kafka_consume_queue($0, 0) } }

    /// Has the library fetch from `start`, and wake the client when the queue gets something. `unassign` must follow.
    func assign(to handle: KafkaHandle) throws(KafkaError) {
        queue = rd_kafka_queue_get_partition(handle.pointer, partition.topic, partition.number)
        guard let queue else { throw KafkaError(.other, "the library has no queue for \(partition)") }
        rd_kafka_queue_forward(queue, nil)
        rd_kafka_queue_cb_event_enable(
            queue, { _, handle in Unmanaged<KafkaHandle>.fromOpaque(handle!).takeUnretainedValue().wake() },
            Unmanaged.passUnretained(handle).toOpaque())
        let list = PartitionList([(partition, start)])
        defer { withExtendedLifetime(list) {} }
        if let error = rd_kafka_incremental_assign(handle.pointer, list.pointer) { throw KafkaError(consuming: error) }
    }

    func unassign(from handle: KafkaHandle) {
        guard let queue = queue.take() else { return }
        let list = PartitionList([partition])
        defer { withExtendedLifetime(list) {} }
        // It fails only if the partition was not assigned or the client is broken.
        if let error = rd_kafka_incremental_unassign(handle.pointer, list.pointer) { rd_kafka_error_destroy(error) }
        rd_kafka_queue_cb_event_enable(queue, nil, nil)
        while let message = rd_kafka_consume_queue(queue, 0) { rd_kafka_message_destroy(message) }
        rd_kafka_queue_destroy(queue)
    }
}

/// The library's list of partitions. The last reference frees it.
final class PartitionList {
    let pointer: UnsafeMutablePointer<rd_kafka_topic_partition_list_t>

    init(_ partitions: some Collection<(KafkaPartition, Int64?)>) {
        pointer = rd_kafka_topic_partition_list_new(Int32(partitions.count))
        for (partition, offset) in partitions {
            let element = rd_kafka_topic_partition_list_add(pointer, partition.topic, partition.number)
            if let offset { element!.pointee.offset = offset }
        }
    }

    convenience init(_ partitions: some Collection<KafkaPartition>) {
        self.init(partitions.map { ($0, nil) })
    }

    deinit { rd_kafka_topic_partition_list_destroy(pointer) }

    /// The first partition's error, if any has one.
    var error: KafkaError? {
        for index in 0..<Int(pointer.pointee.cnt) {
            let element = pointer.pointee.elems[index]
            guard element.err != RD_KAFKA_RESP_ERR_NO_ERROR else { continue }
            return KafkaError(code: element.err, detail: "\(String(cString: element.topic))/\(element.partition)")
        }
        return nil
    }
}
