public import Basics
public import Kafka
public import Ledger

/// Decoded records of one partition. The ledger takes all of them and the new offset in one step, or nothing.
public struct StreamBatch: Sendable, Equatable {
    public var partition: KafkaPartition
    /// The id of the brokers' cluster. Offsets are valid only within it.
    public var clusterID: String
    /// Where the batch starts. The ledger takes it only if this is its next offset.
    public var expectedOffset: Int64
    /// The first record's offset. It may be higher than `expectedOffset`, because transaction markers have offsets too.
    public var firstOffset: Int64
    public var lastOffset: Int64
    /// Valid payments in order, and the offset of each.
    public var records: [ProposedRecord]
    public var offsets: [Int64]
    /// Records that are not payments, in order.
    public var deadLetters: [DeadLetter]
    /// Some ids may exist already, because senders chose them.
    public var mayBeKnown: Bool
    /// Nil if there is none, or the cluster's version can't store it.
    public var lastRecord: RecordMark?

    public init(
        partition: KafkaPartition, clusterID: String, expectedOffset: Int64, firstOffset: Int64, lastOffset: Int64,
        records: [ProposedRecord], offsets: [Int64], deadLetters: [DeadLetter], mayBeKnown: Bool,
        lastRecord: RecordMark? = nil
    ) {
        self.partition = partition
        self.clusterID = clusterID
        self.expectedOffset = expectedOffset
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.records = records
        self.offsets = offsets
        self.deadLetters = deadLetters
        self.mayBeKnown = mayBeKnown
        self.lastRecord = lastRecord
    }

    /// The ledger's next offset once it has taken the batch.
    public var nextOffset: Int64 { lastOffset + 1 }

    /// The batch in the ledger's form.
    public var group: ProposedGroup {
        let range = StreamRange(
            partition: StreamPartition(partition), clusterID: clusterID, expectedOffset: expectedOffset,
            firstOffset: firstOffset, lastOffset: lastOffset, lastRecord: lastRecord)
        return ProposedGroup(
            stream: StreamOrigin(range: range, offsets: offsets, deadLetters: deadLetters), records: records,
            mayBeKnown: mayBeKnown)
    }

    /// Payments and dead letters.
    public var recordCount: Int { records.count + deadLetters.count }

    /// Two batches that follow each other and have these records; nil if there are fewer than two.
    var halves: [StreamBatch]? {
        guard recordCount > 1 else { return nil }
        let middle = (offsets + deadLetters.map(\.offset)).sorted()[recordCount / 2]
        var first = keeping { $0 < middle }
        first.lastOffset = middle - 1
        first.lastRecord = nil
        var second = keeping { $0 >= middle }
        second.expectedOffset = middle
        second.firstOffset = middle
        return [first, second]
    }

    private func keeping(where isKept: (_ offset: Int64) -> Bool) -> StreamBatch {
        var part = self
        part.records = zip(records, offsets).compactMap { record, offset in isKept(offset) ? record : nil }
        part.offsets = offsets.filter(isKept)
        part.deadLetters = deadLetters.filter { isKept($0.offset) }
        return part
    }

    /// Bytes of the payments and dead letters, without overhead.
    public var byteCount: Int {
        records.reduce(0) { $0 + $1.body.count } + deadLetters.reduce(0) { $0 + $1.content.count }
    }
}

extension StreamPartition {
    public init(_ partition: KafkaPartition) {
        self.init(topic: partition.topic, number: partition.number)
    }
}

/// The ledger's position in one partition.
public struct LedgerOffset: Sendable, Equatable {
    public var clusterID: String
    /// The next record has this offset or a later one.
    public var next: Int64
    /// Nil if the ledger does not know it.
    public var lastRecord: RecordMark?

    public init(clusterID: String, next: Int64, lastRecord: RecordMark? = nil) {
        self.clusterID = clusterID
        self.next = next
        self.lastRecord = lastRecord
    }
}

/// The ledger's answer to a batch.
public enum BatchOutcome: Sendable, Equatable {
    /// A majority has committed it. `deadLetters` includes those that the ledger found: ids that belong to other
    /// payments.
    case committed(duplicates: Int, deadLetters: Int)
    /// The ledger's offset is a different one. It took nothing.
    case offsetConflict(next: Int64)
    /// The ledger's offset belongs to another cluster, or an operator has reset it. It took nothing.
    case streamChanged(clusterID: String)
    /// The ledger already keeps the offsets of as many partitions as it may. It took nothing.
    case tooManyPartitions(limit: Int)
    /// No leader, no quorum, a full queue, or no answer in time. The ledger may have taken the batch. Submit it again,
    /// after `retryAfterMilliseconds` at the earliest.
    case unavailable(reason: String, retryAfterMilliseconds: Int)
    /// The ledger will never take this batch as a whole.
    case invalid(reason: String)
}

/// The replicated ledger, for a worker's batches.
public protocol StreamSink: Sendable {
    /// Takes the batch and the partition's new offset in one step, or neither. It always answers in the end.
    ///
    /// Batches of one partition are submitted in order, several before the first is answered. A sink should put the
    /// batch into its queue before it first suspends, which keeps the order. If it does not, that costs time but never
    /// a record.
    func submit(_ batch: StreamBatch) async -> BatchOutcome

    /// The ledger's offsets, by a linearizable read. Retention may have deleted older offsets.
    func nextOffsets() async throws -> [KafkaPartition: LedgerOffset]

    /// Stores where a partition starts that the ledger does not know.
    func begin(_ partition: KafkaPartition, at offset: LedgerOffset) async throws
}
