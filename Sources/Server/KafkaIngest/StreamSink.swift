public import Basics
public import Kafka
public import Ledger

extension KafkaPartition {
    public init(_ partition: StreamPartition) { self.init(topic: partition.topic, number: partition.number) }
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
    /// See `StreamWaits`.
    public var waiting: [Int64]

    public init(clusterID: String, next: Int64, lastRecord: RecordMark? = nil, waiting: [Int64] = []) {
        self.waiting = waiting
        self.clusterID = clusterID
        self.next = next
        self.lastRecord = lastRecord
    }
}

/// The ledger's answer to a batch.
public enum BatchOutcome: Sendable, Equatable {
    /// A majority has committed it.
    case committed(StreamReceipt)
    /// The ledger has another offset of a partition, or one of another Kafka cluster. It took nothing.
    case conflict
    /// The ledger already keeps the offsets of as many partitions as it may. It took nothing.
    case tooManyPartitions(limit: Int)
    /// No leader, no quorum, a full queue, or no answer in time. The ledger may have taken the batch. Submit it again,
    /// after `retryAfterMilliseconds` at the earliest.
    case unavailable(reason: String, retryAfterMilliseconds: Int)
    /// The ledger will never take this batch as a whole.
    case invalid(reason: String)
}

/// What became of an outcome or a label from a topic.
public enum TopicReportResult: Sendable, Equatable {
    case applied
    /// The payment has it already, or has a later label.
    case repeated
    /// Another attempt may succeed. If none does, the record becomes a dead letter with this fault.
    case postponed(RecordFault)
    case refused(RecordFault)
}

/// The replicated ledger, for a worker's batches.
public protocol StreamSink: Sendable {
    /// Whether this node is the one that reads.
    var isLeading: Bool { get }

    /// Takes the batch and the new offsets of its partitions in one step, or neither. It always answers in the end.
    ///
    /// Several batches may be under way. If a sink does not keep their order, that costs time but never a record.
    func submit(_ batch: ProposedGroup, answer: @escaping @Sendable (BatchOutcome) -> Void)

    /// An outcome or a label as a batch carries it. Nil while the ledger takes none in batches.
    func proposal(of report: RecordReading) -> ProposedReport?

    /// Gives outcomes and labels to their payments, with one result for each. A repetition changes nothing.
    func apply(_ reports: [RecordReading]) async throws -> [TopicReportResult]

    /// For payments from this time on, in microseconds since 1970 UTC.
    func deletedPayments(since time: Int64) -> DeletedPayments

    /// The ledger's offsets, by a linearizable read. Retention may have deleted older offsets.
    func nextOffsets() async throws -> [KafkaPartition: LedgerOffset]

    /// Stores where a partition starts that the ledger does not know.
    func begin(_ partition: KafkaPartition, at offset: LedgerOffset) async throws
}
