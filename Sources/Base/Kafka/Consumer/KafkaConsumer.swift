public import Basics
public import Logging
import Synchronization

/// Reads the partitions that its owner names. It joins no group and commits no offsets.
///
/// A partition gives one batch, and the next one only after `requestMore`. So an owner that merges partitions can let one
/// of them wait without starving the others. Call `close` at the end.
public final class KafkaConsumer: Sendable {
    public enum Event: Sendable {
        /// At most one of each partition.
        case batches([KafkaBatch])
        /// A lasting error, such as `offsetExpired`, `topicReplaced` or `notAuthorized`. `read` starts the partition again.
        case stopped(KafkaPartition, assignment: UInt64, KafkaError)
        /// The last event. It has no error after `close` and `KafkaConnection.renewClients`.
        case ended(KafkaError?)
    }

    private let mailbox = ConsumerMailbox()

    /// Works without a reachable broker. Throws `invalidConfiguration` with the name of the field.
    /// - Parameter deliver: runs on the consumer's thread.
    public init(
        _ configuration: KafkaConsumerConfiguration, logger: Logger, deliver: @escaping @Sendable (Event) -> Void
    ) throws(KafkaError) {
        let loop = try ConsumerLoop(configuration, mailbox: mailbox, logger: logger, deliver: deliver)
        _ = DedicatedThread(name: "kafka-consumer") { loop.run() }
    }

    deinit { mailbox.send(.close) }

    /// Starts the partition at `offset`, also if it is read already.
    /// - Parameter lastRecord: the partition stops with `topicReplaced` if it has another record in its place.
    /// - Returns: the assignment that the partition's events have from here on.
    @discardableResult
    public func read(_ partition: KafkaPartition, from offset: Int64, after lastRecord: RecordMark? = nil) -> UInt64 {
        // The library gives negative offsets special meanings.
        precondition(offset >= 0, "an offset is not negative")
        let assignment = mailbox.assignments.add(1, ordering: .relaxed).newValue
        mailbox.send(.read(partition, from: offset, after: lastRecord, assignment: assignment))
        return assignment
    }

    public func requestMore(of partitions: [KafkaPartition]) {
        if !partitions.isEmpty { mailbox.send(.more(partitions)) }
    }

    public func stopReading(_ partition: KafkaPartition) { mailbox.send(.stop(partition)) }

    /// The last error, unless a record arrived since.
    public var lastError: KafkaError? { mailbox.state.withLock { $0.lastError } }

    /// The library's statistics of the last interval; empty before the first.
    public var statistics: [KafkaPartition: KafkaPartitionStatistics] { mailbox.state.withLock { $0.statistics } }

    /// Returns once the client is gone, within seconds also without brokers.
    public func close() async {
        mailbox.send(.close)
        await withCheckedContinuation { continuation in
            let isWaiting = mailbox.state.withLock { $0.closers?.append(continuation) != nil }
            if !isWaiting { continuation.resume() }
        }
    }
}

/// What a consumer's thread shares with its owner.
final class ConsumerMailbox: Sendable {
    enum Request {
        case read(KafkaPartition, from: Int64, after: RecordMark?, assignment: UInt64)
        case more([KafkaPartition])
        case stop(KafkaPartition)
        case close
    }

    struct State {
        var requests: [Request] = []
        /// Nil from shortly before the client is destroyed.
        var handle: KafkaHandle?
        /// Nil once it is destroyed.
        var closers: [CheckedContinuation<Void, Never>]? = []
        var lastError: KafkaError?
        var lastErrorMilliseconds = Int64.min
        var statistics: [KafkaPartition: KafkaPartitionStatistics] = [:]
    }

    let state = Mutex(State())
    let assignments = Atomic<UInt64>(0)

    /// Nil says that reading works again.
    func note(_ error: KafkaError?) {
        state.withLock { state in
            state.lastError = error
            if error != nil { state.lastErrorMilliseconds = monotonicMilliseconds() }
        }
    }

    func send(_ request: Request) {
        state.withLock { state in
            guard let handle = state.handle else { return }
            state.requests.append(request)
            handle.wake()
        }
    }
}

/// Consecutive records of one partition.
public struct KafkaBatch: Equatable, Sendable {
    public var partition: KafkaPartition
    /// See `KafkaConsumer.read`.
    public var assignment: UInt64
    /// Empty if only the offsets are news.
    public var records: [KafkaReceivedRecord] = []
    /// Bytes of keys, values and headers.
    public var byteCount = 0
    /// Where reading continues. Transaction markers and aborted records may lie between the last record and here.
    public var nextOffset: Int64
    /// The partition's end at the last fetch. If it is later than `nextOffset`, another batch follows.
    public var endOffset: Int64
}
