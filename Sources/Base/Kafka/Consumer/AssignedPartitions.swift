import Basics
import CRdkafka

/// The state of an assigned partition. Only the consumer's thread uses it.
struct AssignedPartition {
    struct PauseReasons: OptionSet {
        let rawValue: UInt8

        /// The consumer holds more records than its marks allow.
        static let pressure = PauseReasons(rawValue: 1)
        /// The owner paused it.
        static let owner = PauseReasons(rawValue: 2)
        /// Its start is unknown, or it cannot be read.
        static let held = PauseReasons(rawValue: 4)
    }

    enum Progress {
        /// Reading was moved, and the library has returned nothing since.
        case moved
        /// The next answer counts: the first was in doubt, or was the last record.
        case checked
        case heard(atMilliseconds: Int64)
    }

    let partition: KafkaPartition
    /// The next record has this offset or a later one. Nil until the first record after a start at `earliest` or
    /// `latest`.
    var position: Int64?
    var pauseReasons: PauseReasons = []
    var progress = Progress.moved
    /// The last record before the position. After any interruption it is read again, which shows whether this is still
    /// the same partition: the library can't distinguish topics of the same name.
    var lastRecord: RecordMark?

    /// Where the library starts while there is no position.
    let logicalStart: Int64

    init(_ partition: KafkaPartition, startingAt start: KafkaStartingPoint) {
        self.partition = partition
        switch start {
        case .offset(let offset):
            // The library gives negative offsets special meanings.
            precondition(offset >= 0, "an offset is not negative")
            (position, logicalStart) = (offset, offset)
        case .earliest: logicalStart = Int64(RD_KAFKA_OFFSET_BEGINNING)
        case .latest: logicalStart = Int64(RD_KAFKA_OFFSET_END)
        case .hold:
            // The partition is paused before any record is handed over. The start must be a number: the library looks
            // up "beginning" and "end" at the broker, and if the answer came after the owner's seek, reading would move
            // there and skip records.
            logicalStart = 0
            pauseReasons.insert(.held)
        }
    }

    var isPaused: Bool { !pauseReasons.isEmpty }
    /// Where the library starts after an interruption.
    var start: Int64 { lastRecord?.offset ?? position ?? logicalStart }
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

    static func partitions(
        of list: UnsafeMutablePointer<rd_kafka_topic_partition_list_t>?
    ) -> [KafkaPartition] {
        guard let list else { return [] }
        return (0..<Int(list.pointee.cnt)).map { index in
            let element = list.pointee.elems[index]
            return KafkaPartition(topic: String(cString: element.topic), number: element.partition)
        }
    }
}

/// Collects each partition's records until a batch has enough records, enough bytes or enough age. Without I/O and
/// clock.
package struct BatchAssembler {
    private let recordLimit: Int
    private let byteLimit: Int
    private let ageMilliseconds: Int64
    private var open: [KafkaPartition: (batch: KafkaBatch, deadlineMilliseconds: Int64)] = [:]
    package private(set) var records = 0
    package private(set) var bytes = 0

    package init(recordLimit: Int, byteLimit: Int, ageMilliseconds: Int64) {
        self.recordLimit = recordLimit
        self.byteLimit = byteLimit
        self.ageMilliseconds = ageMilliseconds
    }

    /// When the oldest batch ends; nil if none is open.
    package var nextDeadlineMilliseconds: Int64? { open.values.lazy.map(\.deadlineMilliseconds).min() }

    /// Returns the batch if the record completes it.
    package mutating func append(
        _ record: KafkaReceivedRecord, of partition: KafkaPartition, expectedOffset: Int64?, assignment: UInt64,
        nowMilliseconds: Int64
    ) -> KafkaBatch? {
        let size = record.byteCount
        records += 1
        bytes += size
        var entry =
            open.removeValue(forKey: partition)
            ?? (
                KafkaBatch(
                    partition: partition, records: [], expectedOffset: expectedOffset, assignment: assignment,
                    byteCount: 0),
                nowMilliseconds + ageMilliseconds
            )
        entry.batch.records.append(record)
        entry.batch.byteCount += size
        if entry.batch.records.count >= recordLimit || entry.batch.byteCount >= byteLimit {
            return taken(entry.batch)
        }
        open[partition] = entry
        return nil
    }

    package mutating func takeDue(nowMilliseconds: Int64) -> [KafkaBatch] {
        // This runs after every record, and usually nothing is due.
        guard let next = nextDeadlineMilliseconds, next <= nowMilliseconds else { return [] }
        let due = open.filter { $0.value.deadlineMilliseconds <= nowMilliseconds }.keys.sorted()
        return due.map { taken(open.removeValue(forKey: $0)!.batch) }
    }

    /// Removes the partition's open batch.
    @discardableResult
    package mutating func drop(_ partition: KafkaPartition) -> KafkaBatch? {
        open.removeValue(forKey: partition).map { taken($0.batch) }
    }

    private mutating func taken(_ batch: KafkaBatch) -> KafkaBatch {
        records -= batch.records.count
        bytes -= batch.byteCount
        return batch
    }
}

/// Consecutive records of one partition.
public struct KafkaBatch: Equatable, Sendable {
    public var partition: KafkaPartition
    /// Empty only if there is an `endOffset`.
    public var records: [KafkaReceivedRecord]
    /// The position before this batch: after the previous batch's last record, or where reading started. Nil only for
    /// the first batch after a start at `earliest` or `latest`.
    ///
    /// It may be lower than the first record's offset, because transaction markers, aborted records and records that
    /// compaction removed have offsets too. The batch covers all offsets from here to before `nextOffset`.
    public var expectedOffset: Int64?
    /// The number of the assignment, counted from 1. The partition of a batch from an earlier assignment may belong to
    /// another member now.
    public var assignment: UInt64
    /// Bytes of keys, values and headers.
    public var byteCount: Int
    /// The partition's end, if only transaction markers and aborted records lie between the last record and there.
    public var endOffset: Int64?

    public init(
        partition: KafkaPartition, records: [KafkaReceivedRecord], expectedOffset: Int64?, assignment: UInt64,
        byteCount: Int
    ) {
        self.partition = partition
        self.records = records
        self.expectedOffset = expectedOffset
        self.assignment = assignment
        self.byteCount = byteCount
    }

    public var firstOffset: Int64 { records.first?.offset ?? lastOffset }
    public var lastOffset: Int64 { endOffset.map { $0 - 1 } ?? records[records.count - 1].offset }
    /// Where reading continues after this batch.
    public var nextOffset: Int64 { lastOffset + 1 }

    /// Offsets in this batch's range without a record.
    public var skippedOffsets: Int64 { nextOffset - (expectedOffset ?? firstOffset) - Int64(records.count) }
}
