import Basics

/// The state of the pipeline from Kafka to the ledger, and from the ledger to the receivers of alerts.
public struct PipelineStatus: Codable, Equatable, Sendable {
    /// Nil if the node reads no topic.
    @Nullable public var reader: KafkaReaderStatus?
    /// Nil if the node writes to no topic.
    @Nullable public var producer: KafkaProducerStatus?
    public var offsets: [StreamOffset]
    /// Sorted by name.
    public var channels: [DeliveryChannel]

    public init(
        reader: KafkaReaderStatus?, producer: KafkaProducerStatus?, offsets: [StreamOffset],
        channels: [DeliveryChannel]
    ) {
        self.reader = reader
        self.producer = producer
        self.offsets = offsets
        self.channels = channels
    }
}

/// The ledger's progress in one partition. It has taken everything before `nextOffset`.
public struct StreamOffset: Codable, Equatable, Sendable {
    public var topic: String
    public var partition: Int32
    public var clusterID: String
    public var nextOffset: Int64

    public init(topic: String, partition: Int32, clusterID: String, nextOffset: Int64) {
        self.topic = topic
        self.partition = partition
        self.clusterID = clusterID
        self.nextOffset = nextOffset
    }
}

/// A committed change of a partition's offset by an operator.
public struct StreamChangeReceipt: Codable, Equatable, Sendable {
    public struct Position: Codable, Equatable, Sendable {
        public var clusterID: String
        public var nextOffset: Int64

        public init(clusterID: String, nextOffset: Int64) {
            self.clusterID = clusterID
            self.nextOffset = nextOffset
        }
    }

    public var topic: String
    public var partition: Int32
    /// The ledger's previous offset; nil if it did not know the partition.
    @Nullable public var previous: Position?
    /// False if the offset was already so.
    public var changed: Bool
    public var logIndex: UInt64

    public init(topic: String, partition: Int32, previous: Position?, changed: Bool, logIndex: UInt64) {
        self.topic = topic
        self.partition = partition
        self.previous = previous
        self.changed = changed
        self.logIndex = logIndex
    }
}

/// What the cluster has not read of all its topics.
public struct KafkaBacklog: Codable, Equatable, Sendable {
    /// Both are nil if they can't be found out. The oldest record is at least so old.
    @Nullable public var records: Int64? = nil
    @Nullable public var oldestSeconds: Int64? = nil
    /// Why they can't be found out, or why records stay unread.
    public var cause: String?
    /// Payments are judged without the records of some partition. Only the leader knows.
    public var outOfOrder = false
    /// Outcomes and labels that wait for their payments.
    public var waitingReports = 0

    public init() {}
}

/// The state of one node's Kafka consumer.
public struct KafkaReaderStatus: Codable, Equatable, Sendable {
    public enum State: String, CaseIterable, Codable, Sendable {
        /// No partition is assigned yet, or the node is still determining the first offset.
        case starting
        /// All partitions are read, or the node is on standby and reaches the brokers.
        case running
        /// Paused by an operator.
        case paused
        /// The ledger can't take more at the moment. Reading continues when it can.
        case waiting
        /// A partition has stopped, or the topic is missing.
        case alarm
        case stopped
    }

    public struct Partition: Codable, Equatable, Sendable {
        public enum State: String, CaseIterable, Codable, Sendable { case opening, reading, waiting, stopped }

        /// Only in `otherPartitions`.
        public var topic: String?
        public var partition: Int32
        public var state: State
        /// The next offset that the ledger expects, as far as this node knows.
        public var committedOffset: Int64?
        /// The next offset to read. Records between the two offsets are not in the ledger yet.
        public var readOffset: Int64?
        /// The number of records that are not in the ledger yet, including transaction markers. Nil until the brokers
        /// have reported the end of the partition.
        public var lag: Int64?
        /// The number of records that can't be read because of an open transaction.
        public var heldBack: Int64 = 0
        public var heldRecords = 0
        public var batchesUnderWay = 0
        public var alarm: StreamAlarm?

        public init(partition: Int32, state: State) {
            self.partition = partition
            self.state = state
        }
    }

    /// Counted since the node started.
    public struct Counters: Codable, Equatable, Sendable {
        /// Batches that are committed.
        public var batches = 0
        /// Payments in these batches, and how many of them were duplicates.
        public var records = 0
        public var duplicates = 0
        /// Records that are not valid payments.
        public var deadLetters = 0
        /// Batches that the ledger already had, or that did not continue its offset.
        public var conflicts = 0
        /// How often the ledger could not take a batch at the moment.
        public var refusals = 0
        /// How often the consumer moved to the ledger's offset.
        public var seeks = 0
        /// How often a partition was stopped.
        public var alarms = 0
        /// How often the consumer was replaced.
        public var replacements = 0
        /// Outcomes and labels that have found their payments.
        public var reports = 0
        /// Records that were left out on purpose.
        public var filtered = 0
        public var tombstones = 0
        /// The offsets that the ledger has passed. Each is in one of the next four, in one of the two above, a dead letter
        /// or a report that waits.
        public var offsets = 0
        public var stored = 0
        public var repeated = 0
        public var erased = 0
        /// Offsets without a record: transaction markers, and records that were aborted or compacted away.
        public var gaps = 0

        public init() {}
    }

    public var state: State
    public var topic, group: String
    /// The id of the brokers' cluster; nil until they have reported it.
    public var clusterID: String?
    /// An operator has paused it.
    public var paused: Bool
    /// Decoded records that are not in the ledger yet, and their bytes.
    public var heldRecords, heldBytes: Int
    /// Records that are read but not decoded, and their bytes.
    public var queuedRecords, queuedBytes: Int
    /// The last error; nil after a later success.
    public var trouble: String?
    /// The topic is missing or was created again. It counts once, however many partitions have stopped for it.
    public var alarm: StreamAlarm?
    /// Settings that work, but not as they should; nil if there are none.
    public var warnings: [String]?
    public var counters: Counters
    /// The partitions of `topic` that this node reads, and those of further topics.
    public var partitions: [Partition]
    public var otherPartitions: [Partition]?
    /// The sum over `partitions`; nil if it or the backlog is not known.
    public var lag: Int64?
    /// The node does not lead, and so does not read.
    public var standby = false
    /// Nil until the node has asked the brokers.
    public var backlog: KafkaBacklog?

    public var allPartitions: [Partition] { partitions + (otherPartitions ?? []) }

    public init(
        state: State, topic: String, group: String, clusterID: String?, paused: Bool, heldRecords: Int, heldBytes: Int,
        queuedRecords: Int, queuedBytes: Int, trouble: String?, counters: Counters, partitions: [Partition]
    ) {
        self.state = state
        self.topic = topic
        self.group = group
        self.clusterID = clusterID
        self.paused = paused
        self.heldRecords = heldRecords
        self.heldBytes = heldBytes
        self.queuedRecords = queuedRecords
        self.queuedBytes = queuedBytes
        self.trouble = trouble
        self.counters = counters
        self.partitions = partitions
        lag = partitions.reduce(0) { sum, partition in sum.flatMap { sum in partition.lag.map { sum + $0 } } }
    }
}

/// Why a partition was stopped. No record is skipped; an operator has to check.
public struct StreamAlarm: Codable, Equatable, Sendable, CustomStringConvertible {
    public enum Kind: String, CaseIterable, Codable, Sendable {
        /// The next offset that the ledger expects has expired.
        case offsetExpired = "offset_expired"
        /// The partition ends before the next offset that the ledger expects: the topic was recreated or lost its end.
        case offsetBeyondEnd = "offset_beyond_end"
        /// The partition does not have the offset, and it is unknown which of the two is the cause.
        case offsetOutOfRange = "offset_out_of_range"
        /// The ledger's offset belongs to another Kafka cluster.
        case otherCluster = "other_cluster"
        case topicMissing = "topic_missing"
        /// The partition has another record where the ledger's last one was: the topic was recreated or lost its end.
        case topicReplaced = "topic_replaced"
        case notAuthorized = "not_authorized"
        /// The ledger can't store offsets of more partitions.
        case tooManyPartitions = "too_many_partitions"
        /// The ledger refuses the records for good.
        case refused
        /// The registry does not give the schema of the next records.
        case schemaRegistry = "schema_registry"
        /// The Kafka library can't continue.
        case failed
    }

    public var kind: Kind
    public var message: String
    public var since: String
    /// Only POST /pipeline/reset ends such an alarm. A recreated topic eventually grows long enough to look like the
    /// old one, so time must not end the alarm.
    public var needsOperator: Bool

    public init(_ kind: Kind, _ message: String, sinceMicroseconds: Int64) {
        self.kind = kind
        self.message = message
        since = RFC3339.text(sinceMicroseconds)
        needsOperator =
            switch kind {
            case .offsetExpired, .offsetBeyondEnd, .offsetOutOfRange, .otherCluster, .topicMissing, .topicReplaced: true
            case .notAuthorized, .tooManyPartitions, .refused, .schemaRegistry, .failed: false
            }
    }

    public var description: String { "\(kind.rawValue): \(message)" }
}

/// The state of one node's Kafka producer.
public struct KafkaProducerStatus: Codable, Equatable, Sendable {
    /// Records that were sent to the brokers but are not acknowledged yet.
    public var bufferedRecords, bufferedBytes: Int
    /// Requests are refused until the buffer has shrunk.
    public var shedding: Bool
    /// The brokers acknowledge records.
    public var available: Bool
    public var acknowledged: Int
    /// Requests that were not sent to the brokers or not acknowledged in time.
    public var refused: Int
    /// Those of them that were written to the log instead.
    public var rerouted: Int
    /// How often the client of the Kafka library was replaced.
    public var replacements: Int
    /// The last error; nil after a later acknowledgement.
    public var trouble: String?

    public init(
        bufferedRecords: Int, bufferedBytes: Int, shedding: Bool, available: Bool, acknowledged: Int, refused: Int,
        rerouted: Int, replacements: Int, trouble: String?
    ) {
        self.bufferedRecords = bufferedRecords
        self.bufferedBytes = bufferedBytes
        self.shedding = shedding
        self.available = available
        self.acknowledged = acknowledged
        self.refused = refused
        self.rerouted = rerouted
        self.replacements = replacements
        self.trouble = trouble
    }
}
