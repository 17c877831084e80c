import API
public import Basics
public import Coordinator
import DequeModule
public import Kafka
import Ledger
public import Logging
public import Security
import Synchronization

/// Reads this node's partitions and submits each record to the ledger exactly once.
///
/// Kafka assigns the partitions. The ledger stores the offsets, and takes a batch only if it starts where the previous
/// one ended. So a node that was frozen, two nodes with the same partition or a lost answer can neither double nor skip
/// a record. Call `stop` at the end.
public final class StreamWorker: Sendable {
    let configuration: StreamConfiguration
    let sink: any StreamSink
    let lookUp: KafkaLookUp
    let logger: Logger
    let state = Mutex(StreamWorkerState())
    private let memberID: String
    private let decoder: RecordDecoder
    private let tasks = Mutex<[Task<Void, Never>]>([])

    /// For one question to the brokers. It is asked again.
    static let lookUpMilliseconds = 2_000
    /// The shortest that brokers allow by default, and the default of Java clients.
    private static let usualSessionTimeouts = [6_000, 45_000]
    private static let replacementPauseLimitMilliseconds = 30_000
    private static let closeMilliseconds = 3_000

    /// Works without a reachable broker. Throws `invalidConfiguration` with the name of the field.
    /// - Parameters:
    ///   - memberID: the node's permanent name in the group. Live nodes need different ones.
    ///   - clusterVersion: what all nodes can read.
    ///   - watch: counts what `intake` finds in plain JSON.
    public init(
        _ configuration: StreamConfiguration, memberID: String, sink: any StreamSink, sealer: Sealer,
        blindIndex: BlindIndex, clusterVersion: @escaping @Sendable () -> ClusterVersion = { .latest },
        clock: (@Sendable () -> Int64)? = nil,
        intake: @escaping @Sendable () -> Intake = { .standard }, watch: IntakeWatch? = nil, logger: Logger
    ) throws(KafkaError) {
        try configuration.validate()
        _ = try configuration.consumer(memberID: memberID).properties()
        self.configuration = configuration
        self.memberID = memberID
        self.sink = sink
        self.logger = logger
        var decoder = RecordDecoder(
            sealer: sealer, blindIndex: blindIndex, clusterVersion: clusterVersion, intake: intake, watch: watch)
        if let clock { decoder.clock = clock }
        self.decoder = decoder
        lookUp = try KafkaLookUp(configuration.connection, logger: logger)
    }

    // MARK: Life

    /// Joins the group and reads. Call it once.
    public func start() {
        tasks.withLock { tasks in
            precondition(tasks.isEmpty, "a worker is started once")
            tasks = [Task { await run() }, Task { await recheck() }, Task { await watchTopics() }]
        }
    }

    /// Returns the partitions and stops reading. Does not wait for batches under way: the ledger stores the offsets.
    public func stop() async {
        let (consumer, reader) = state.withLock { state in
            state.isStopped = true
            return (state.consumer, state.reader.take())
        }
        reader?.resume()
        let tasks = tasks.withLock { $0 }
        for task in tasks { task.cancel() }
        async let closed: Void = lookUp.close()
        await consumer?.close(timeoutMilliseconds: Self.closeMilliseconds)
        // The others may wait for a ledger without a leader, and hold nothing.
        await tasks.first?.value
        await closed
    }

    /// Stops reading on this node until `resume`, but keeps the partitions. Records that were read still go to the
    /// ledger.
    public func pause() {
        let consumer = state.withLock { state in
            state.isPaused = true
            return state.consumer
        }
        consumer?.pause()
    }

    public func resume() {
        let (consumer, stopped) = state.withLock { state in
            state.isPaused = false
            return (state.consumer, state.lanes.filter(\.value.isStopped).keys)
        }
        consumer?.resume()
        // That also resumed partitions that had stopped.
        for partition in stopped { consumer?.pause(partition) }
    }

    public var isPaused: Bool { state.withLock { $0.isPaused } }

    /// Those that the consumer has stopped fetching, which is a moment after `pause`.
    package var pausedPartitions: Set<KafkaPartition> { state.withLock { $0.consumer }?.pausedPartitions ?? [] }

    // MARK: Reading

    /// Replaces consumers that fail, or that end for new certificates.
    private func run() async {
        var quickDeaths = 0
        while !state.withLock({ $0.isStopped }) {
            let began = ContinuousClock.now
            do {
                try await readWithOneConsumer()
                state.withLock { $0.consumer = nil }
                continue
            } catch {
                let isStopped = state.withLock { state in
                    state.consumer = nil
                    state.trouble = "\(error)"
                    state.counters.replacements += 1
                    return state.isStopped
                }
                if isStopped { return }
                if (error as? KafkaError)?.kind == .sessionTimeoutRefused, raiseSessionTimeout() { continue }
                logger.error("Kafka: the consumer failed and is replaced", metadata: ["error": "\(error)"])
            }
            quickDeaths = ContinuousClock.now - began < .seconds(60) ? quickDeaths + 1 : 0
            // Two nodes with the same name would replace each other's consumers ever faster.
            let pause = min(Self.replacementPauseLimitMilliseconds, 500 << min(quickDeaths, 6))
            try? await Task.sleep(for: .milliseconds(pause))
        }
    }

    /// The brokers don't say what they allow. False if there is nothing left to try.
    private func raiseSessionTimeout() -> Bool {
        let refused = state.withLock { $0.sessionTimeoutMilliseconds } ?? configuration.sessionTimeoutMilliseconds
        guard let next = Self.usualSessionTimeouts.first(where: { $0 > refused }) else { return false }
        state.withLock { $0.sessionTimeoutMilliseconds = next }
        logger.warning("Kafka: \(sessionTimeoutWarning(next))")
        return true
    }

    func sessionTimeoutWarning(_ used: Int) -> String {
        "the brokers refuse kafka.session_timeout_milliseconds: \(configuration.sessionTimeoutMilliseconds), which is "
            + "below their group.min.session.timeout.ms; this node uses \(used)"
    }

    private func readWithOneConsumer() async throws {
        var configuration = configuration
        if let raised = state.withLock({ $0.sessionTimeoutMilliseconds }) {
            configuration.sessionTimeoutMilliseconds = raised
        }
        let consumer = try KafkaConsumer(
            configuration.consumer(memberID: memberID), delegate: ConsumerEvents(self), logger: logger)
        let mayRead = state.withLock { state in
            if state.isStopped { return false }
            state.consumer = consumer
            if state.isPaused { consumer.pause() }
            return true
        }
        do {
            while mayRead {
                await roomForMore()
                guard let batch = try await consumer.nextBatch() else { break }
                try await take(batch)
            }
        } catch is CancellationError {
        } catch {
            await consumer.close(timeoutMilliseconds: Self.closeMilliseconds)
            throw error
        }
        await consumer.close(timeoutMilliseconds: Self.closeMilliseconds)
    }

    /// Waits while too much is held for the ledger. The consumer then reaches its own limits and stops fetching.
    private func roomForMore() async {
        await withCheckedContinuation { continuation in
            let isRoom = state.withLock { state in
                if state.hasRoom(within: configuration) || state.isStopped { return true }
                state.reader = continuation
                return false
            }
            if isRoom { continuation.resume() }
        }
    }

    private func take(_ batch: KafkaBatch) async throws {
        let partition = batch.partition
        // Only this task appends. `append` detects a seek in between.
        let found = state.withLock { state -> (UInt64, PartitionWindow.Admission, String)? in
            guard let lane = state.lanes[partition], let window = lane.window, let clusterID = state.clusterID else {
                return nil
            }
            let admission = window.admission(expectedOffset: batch.expectedOffset, nextOffset: batch.nextOffset)
            return (lane.generation, admission, clusterID)
        }
        guard let (generation, admission, clusterID) = found else { return }
        switch admission {
        case .drop: break
        case .gap:
            change { $0.changeWindow(of: partition, generation) { $0.gap() } }
        case .take(let offset):
            var decoded = decoder.decode(batch, from: offset, clusterID: clusterID)
            if decoded.deadLetters.contains(where: { $0.reason == RecordFault.Code.invalidFields.rawValue }) {
                // This node's placeholders and version may be old. After a linearizable read they are not.
                while (try? await sink.nextOffsets()) == nil { try await Task.sleep(for: .milliseconds(100)) }
                var uncounted = decoder
                uncounted.watch = nil
                decoded = uncounted.decode(batch, from: offset, clusterID: clusterID)
            }
            change { $0.changeWindow(of: partition, generation) { $0.append(decoded) } }
        }
    }

    // MARK: Answers and actions

    func answered(
        _ partition: KafkaPartition, _ generation: UInt64, _ ticket: UInt64, _ batch: StreamBatch,
        _ outcome: BatchOutcome
    ) {
        change { state in
            state.counters.count(outcome, of: batch)
            switch outcome {
            case .committed, .offsetConflict:
                if state.lanes[partition]?.generation == generation { state.lanes[partition]!.isKnown = true }
            case .streamChanged, .tooManyPartitions, .unavailable, .invalid: break
            }
            state.changeWindow(of: partition, generation) { $0.answered(ticket, outcome) }
        }
    }

    /// Changes the state, then performs the resulting actions.
    func change(_ body: (inout StreamWorkerState) -> Void) {
        let (reader, mayRun) = state.withLock { state in
            body(&state)
            let reader = state.takeReader(within: configuration)
            let mayRun = !state.isPerformingActions && !state.pendingActions.isEmpty
            if mayRun { state.isPerformingActions = true }
            return (reader, mayRun)
        }
        reader?.resume()
        if mayRun { performActions() }
    }

    /// Performs one action after another, so batches keep their order whichever thread decided.
    private func performActions() {
        while true {
            let pending = state.withLock { state in
                let pending = state.pendingActions.popFirst()
                if pending == nil { state.isPerformingActions = false }
                return pending
            }
            guard let pending else { return }
            run(pending)
        }
    }

    private func run(_ pending: StreamWorkerState.PendingAction) {
        let (partition, generation) = (pending.partition, pending.generation)
        switch pending.action {
        case .submit(let ticket, let batch):
            // The task runs here until the sink first suspends, which keeps the order.
            Task.immediate { [self] in
                answered(partition, generation, ticket, batch, await sink.submit(batch))
            }
        case .seek(let offset):
            Task { await seek(partition, generation, to: offset) }
        case .retry(let milliseconds):
            Task {
                try? await Task.sleep(for: .milliseconds(milliseconds))
                change { $0.changeWindow(of: partition, generation) { $0.retry() } }
            }
        case .stop(let kind, let message):
            raise(kind, message, partition, generation, at: nil)
        }
    }
}
