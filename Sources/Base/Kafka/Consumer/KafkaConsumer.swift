public import Basics
public import Logging
import Synchronization

/// Reads topics as a member of a consumer group.
///
/// The thread polls single records, because the library's batch call can lose records when partitions move. Records
/// that were read and not yet taken are limited: at the high mark the partitions pause, but polling continues, so the
/// group keeps the member. Offsets are never committed. Call `close` at the end.
public final class KafkaConsumer: Sendable {
    private let mailbox = ConsumerMailbox()
    private let loop: ConsumerLoop
    private let lowRecords: Int
    private let lowBytes: Int
    /// Nil shortly before the client is destroyed.
    private let client: SharedClient
    private let thread: DedicatedThread

    /// Joins the group; works without a reachable broker. The consumer keeps the delegate until it ends.
    ///
    /// Throws `invalidConfiguration` with the name of the field.
    public init(
        _ configuration: KafkaConsumerConfiguration, delegate: any KafkaConsumerDelegate, logger: Logger
    ) throws(KafkaError) {
        let loop = ConsumerLoop(configuration, delegate: delegate, mailbox: mailbox, logger: logger)
        let handle = try KafkaHandle(.consumer, try configuration.properties(), loop.callbacks())
        try handle.subscribe(configuration.topics)
        let client = SharedClient(handle)
        self.loop = loop
        self.client = client
        lowRecords = configuration.recordMarks.low
        lowBytes = configuration.byteMarks.low
        thread = DedicatedThread(name: "kafka-consumer") { [mailbox] in
            let isClosed = loop.run(handle)
            client.forget()
            handle.destroy(withoutClosing: !isClosed)
            mailbox.notifyClosers()
        }
    }

    deinit {
        mailbox.requestClose(timeoutMilliseconds: 0)
        client.wake()
    }

    /// The next batch, in order within its partition; nil after `close` or `KafkaConnection.renewClients`. One
    /// caller at a time. The marks do not count batches that were taken.
    /// - Throws: `fenced`, `sessionTimeoutRefused` or `fatal` if the consumer failed; `CancellationError`, in which case no batch is lost.
    public func nextBatch() async throws -> KafkaBatch? {
        let ticket = mailbox.makeTicket()
        let batch = try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                mailbox.receive(ticket) { continuation.resume(with: $0) }
            }
        } onCancel: {
            mailbox.withdraw(ticket)
        }
        if loop.isUnderPressure.load(ordering: .sequentiallyConsistent) {
            let held = mailbox.held
            if held.records <= lowRecords, held.bytes <= lowBytes { client.wake() }
        }
        return batch
    }

    /// Continues reading the partition at `offset` and drops its records that were not taken yet. Also starts a
    /// partition that stopped or is held.
    /// - Parameter lastRecord: the partition stops with `topicReplaced` if it has another record in its place.
    /// - Throws: `notAssigned`, `closed`, `overloaded`, or the library's error.
    public func seek(_ partition: KafkaPartition, to offset: Int64, after lastRecord: RecordMark? = nil)
        async throws(KafkaError)
    {
        precondition(offset >= 0, "an offset is not negative")
        let error = await withCheckedContinuation { continuation in
            let request = ConsumerMailbox.Request.seek(partition, to: offset, after: lastRecord) {
                continuation.resume(returning: $0)
            }
            if let refusal = mailbox.request(request) {
                continuation.resume(returning: refusal)
            } else {
                client.wake()
            }
        }
        if let error { throw error }
    }

    /// Stops reading until `resume`, also partitions that are assigned later. Records that were read can still be
    /// taken.
    public func pause() { request(.pauseAll) }

    /// Also ends the pauses of single partitions.
    public func resume() { request(.resumeAll) }

    /// Stops reading this partition until it is resumed, even if it is assigned again.
    public func pause(_ partition: KafkaPartition) { request(.pause(partition)) }

    public func resume(_ partition: KafkaPartition) { request(.resume(partition)) }

    /// The assigned partitions with the offset to read next, nil if unknown. Up to 0.1 s old.
    public var positions: [KafkaPartition: Int64?] { mailbox.positions }

    /// Assigned partitions that are paused for any reason.
    public var pausedPartitions: Set<KafkaPartition> { mailbox.paused }

    /// Records and bytes that are ready to be taken.
    public var held: (records: Int, bytes: Int) { mailbox.held }

    /// The last error, unless a record arrived since.
    public var lastError: KafkaError? { mailbox.lastError }

    /// The library's statistics of the last interval; empty before the first.
    public var statistics: [KafkaPartition: KafkaPartitionStatistics] { mailbox.statistics }

    /// Returns the partitions and ends. The delegate is informed, and `nextBatch` returns nil.
    ///
    /// After `timeoutMilliseconds` the client ends without the group's confirmation, and the partitions count as lost.
    public func close(timeoutMilliseconds: Int = 5_000) async {
        await withCheckedContinuation { continuation in
            mailbox.requestClose(timeoutMilliseconds: timeoutMilliseconds) { continuation.resume() }
            client.wake()
        }
        thread.join()
    }

    private func request(_ request: ConsumerMailbox.Request) {
        // Only a closed or hanging consumer refuses, and for both it is too late anyway.
        if mailbox.request(request) == nil { client.wake() }
    }
}

/// The client, for threads that may only wake it.
private final class SharedClient: Sendable {
    private let handle: Mutex<KafkaHandle?>

    init(_ handle: KafkaHandle) { self.handle = Mutex(handle) }

    func wake() { handle.withLock { $0?.wake() } }
    func forget() { handle.withLock { $0 = nil } }
}

/// Where to start reading a partition.
public enum KafkaStartingPoint: Equatable, Sendable {
    /// At this offset, 0 or more. If the partition does not hold it, the partition stops with an error.
    case offset(Int64)
    /// At the oldest record.
    case earliest
    /// After the newest record.
    case latest
    /// Wait for a `seek`.
    case hold
}

/// Why partitions went away.
public enum KafkaRevocation: Equatable, Sendable {
    /// Properly: no other member has the partitions until the call returns, so work on their records may be finished.
    case revoked
    /// Another member may already have the partitions, so their records must not be used any more.
    case lost
}

/// Gets a consumer's events. All calls come from the consumer's thread, one after another. The consumer reads nothing
/// during a call, and after five minutes the group removes the member.
public protocol KafkaConsumerDelegate: AnyObject, Sendable {
    /// Returns where to start each assigned partition; one without an answer is held. May block, for example to query a
    /// database, while the group waits.
    func startingPoints(of partitions: [KafkaPartition]) -> [KafkaPartition: KafkaStartingPoint]

    /// The partitions were revoked or lost. Their records that were not taken yet have been dropped.
    func partitionsWentAway(_ partitions: [KafkaPartition], _ how: KafkaRevocation)

    /// The partition stopped with a permanent error: `offsetExpired`, `offsetBeyondEnd`, `offsetOutOfRange`,
    /// `unknownTopic`, `notAuthorized` or similar. Other partitions continue. `seek` starts it again.
    func partitionStopped(_ partition: KafkaPartition, _ error: KafkaError)

    /// The consumer failed with `fenced`, `sessionTimeoutRefused` or `fatal`. `nextBatch` throws the same error.
    func consumerFailed(_ error: KafkaError)
}
