import API
import Basics
public import Coordinator
public import Kafka
public import Ledger
public import Logging
import PaymentTables
public import Security
import Synchronization

/// Watches the topics on every node, and on the leader submits each of their records to the ledger exactly once.
///
/// Records must be judged in the order of time, so one reader has to see all partitions. That is the leader, which needs
/// no consumer group. The ledger stores the offsets, and takes a batch only if it starts where the previous one ended. So
/// a node that was frozen, a second reader or a lost answer can neither double nor skip a record. Call `stop` at the end.
public final class StreamWorker: Sendable {
    let configuration: StreamConfiguration
    let sink: any StreamSink
    let lookUp: KafkaLookUp
    /// For erasures, and made by the first one.
    let uncommittedLookUp = Mutex<KafkaLookUp?>(nil)
    let decoder: RecordDecoder
    /// Nil while the cluster has not agreed on one.
    let shard: @Sendable () -> ClusterShard?
    let logger: Logger
    let state = Mutex(StreamWorkerState())
    private let tasks = Mutex<[Task<Void, Never>]>([])

    /// For one question to the brokers. It is asked again.
    static let lookUpMilliseconds = 2_000
    private static let replacementPauseLimitMilliseconds = 30_000

    /// Works without a reachable broker. Throws `invalidConfiguration` with the name of the field.
    /// - Parameter watch: counts what `intake` finds in plain JSON.
    public init(
        _ configuration: StreamConfiguration, sink: any StreamSink, sealer: Sealer,
        blindIndex: BlindIndex,
        clock: (@Sendable () -> Int64)? = nil, shard: (@Sendable () -> ClusterShard?)? = nil,
        intake: @escaping @Sendable () -> Intake = { .standard }, watch: IntakeWatch? = nil, logger: Logger
    ) throws(KafkaError) {
        try configuration.validate()
        self.configuration = configuration
        self.sink = sink
        self.shard = shard ?? { ClusterShard(number: configuration.shard, of: configuration.shards) }
        self.logger = logger
        var decoder = RecordDecoder(
            sealer: sealer, blindIndex: blindIndex, sources: configuration.sources,
            intake: intake, watch: watch)
        if let clock { decoder.clock = clock }
        self.decoder = decoder
        lookUp = try KafkaLookUp(configuration.connection, logger: logger)
    }

    // MARK: Life

    /// Call it once.
    public func start() {
        tasks.withLock { tasks in
            precondition(tasks.isEmpty, "a worker is started once")
            tasks = [Task { await readWhileLeading() }, Task { await watchTopics() }, Task { await commitOffsets() }]
        }
    }

    /// Does not wait for batches under way, which may wait for a ledger without a leader.
    public func stop() async {
        let consumer = state.withLock { state in
            state.isStopped = true
            return state.consumer
        }
        for task in tasks.withLock({ $0 }) { task.cancel() }
        async let closed: Void = lookUp.close()
        await consumer?.close()
        await uncommittedLookUp.withLock { $0.take() }?.close()
        await closed
    }

    /// This node submits no further batch until `resume`, also if it becomes the leader later.
    public func pause() { state.withLock { $0.isPaused = true } }

    public func resume() { state.withLock { $0.isPaused = false } }

    public var isPaused: Bool { state.withLock { $0.isPaused } }

    /// An operator has dealt with the alarm: the partition opens again soon, at the ledger's offset.
    public func dismissAlarm(of partition: KafkaPartition) { state.withLock { $0.alarms[partition]?.clusterID = nil } }

    /// Nil ends the warning. The log gets it once.
    func warn(_ warning: String?, about subject: StreamWorkerState.WarningSubject) {
        let previous = state.withLock { exchange(&$0.warnings[subject], with: warning) }
        if let warning, previous == nil { logger.warning("Kafka: \(warning)") }
    }

    // MARK: Reading

    /// Replaces consumers that fail, or that end for new certificates.
    private func readWhileLeading() async {
        var quickDeaths = 0
        while (try? await Task.sleep(for: .milliseconds(100))) != nil {
            guard sink.isLeading else { continue }
            guard let last = state.withLock({ $0.survey }), !last.ends.isEmpty else { continue }
            let began = ContinuousClock.now
            // The merge needs the ends of now.
            guard let error = await read(await surveyTopics()) else { continue }
            state.withLock { state in
                state.trouble = "\(error)"
                state.counters.replacements += 1
            }
            logger.error("Kafka: the consumer failed and is replaced", metadata: ["error": "\(error)"])
            quickDeaths = .now - began < .seconds(60) ? quickDeaths + 1 : 0
            try? await Task.sleep(
                for: .milliseconds(min(Self.replacementPauseLimitMilliseconds, 500 << min(quickDeaths, 6))))
        }
    }

    /// Runs one session, and returns why it failed.
    private func read(_ survey: TopicSurvey) async -> KafkaError? {
        guard !survey.ends.isEmpty, !Task.isCancelled else { return nil }
        var failure: KafkaError?
        do {
            let session = try ReadingSession(self, survey)
            let watches = configuration.incomingTopics.map {
                ($0, TopicWatch($0, holdsPayments: configuration.hasPayments(in: $0)))
            }
            state.withLock { [consumer = session.consumer] state in
                state.consumer = consumer
                state.topics = Dictionary(uniqueKeysWithValues: watches)
            }
            try await session.run()
        } catch {
            failure = error
        }
        let consumer = state.withLock { state in
            state.reading = nil
            state.trouble = nil
            state.warnings[.reports] = nil
            return state.consumer.take()
        }
        await consumer?.close()
        return failure
    }

    /// Copies the ledger's offsets to the group, for the team's own tools. Nothing here reads them.
    private func commitOffsets() async {
        var client: KafkaLookUp?
        while (try? await Task.sleep(for: .milliseconds(configuration.recheckMilliseconds))) != nil {
            guard let lanes = state.withLock({ $0.reading?.lanes }) else {
                client = nil
                warn(nil, about: .group)
                continue
            }
            let offsets = lanes.compactMapValues(\.status.committedOffset)
            guard !offsets.isEmpty else { continue }
            do {
                if client == nil {
                    client = try KafkaLookUp(configuration.connection, group: configuration.group, logger: logger)
                }
                try await client?.commit(offsets)
                warn(nil, about: .group)
            } catch {
                warn(
                    "the group \(configuration.group) does not get the offsets, which only other tools read: \(error)",
                    about: .group)
            }
        }
    }
}

extension StreamConfiguration {
    func hasPayments(in name: String) -> Bool {
        let own = sources.filter { $0.name == name }
        return own.isEmpty || own.contains { $0.holds == .payments }
    }
}
