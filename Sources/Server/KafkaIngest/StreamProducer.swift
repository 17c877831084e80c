public import API
import Basics
public import Coordinator
public import Kafka
public import Ledger
public import Logging
public import Security

/// Writes requests to the topic, and answers them when the ledger has read them from there.
///
/// An answer thus means what it means without Kafka: every node finds the payments, and every later request follows them.
/// No other request has to ask the brokers what waits in the topic, and a customer needs no fixed partition, so requests
/// share one and fill the requests to its broker. Payments that are not read in time go straight to the log, and the
/// reader later drops them as repetitions.
///
/// Requests with an Idempotency-Key, and those that wait for decisions, go to the replicated log, because only the
/// ledger knows keys and decisions. Call `close` at the end.
public final class StreamProducer: Sendable {
    /// The way to the replicated log.
    public typealias Direct = @Sendable (Submission) async throws(BackendError) -> SubmissionReceipt

    /// What this node has applied. Neither call waits.
    public struct Folded: Sendable {
        let nextOffset: @Sendable (KafkaPartition) -> Int64?
        let hasPayment: @Sendable (TransactionID) -> Bool

        /// - Parameter hasPayment: may deny a payment that the ledger has, which only costs a proposal.
        public init(
            nextOffset: @escaping @Sendable (KafkaPartition) -> Int64?,
            hasPayment: @escaping @Sendable (TransactionID) -> Bool
        ) {
            self.nextOffset = nextOffset
            self.hasPayment = hasPayment
        }
    }

    private struct State {
        var router: PartitionRouter
        var counts = PostCounts()
        var acknowledged = 0
        var refused = 0
        var rerouted = 0
    }

    private let configuration: StreamConfiguration
    private let producer: KafkaProducer
    private let sealer: Sealer
    private let blindIndex: BlindIndex
    private let direct: Direct
    private let generator: TransactionIDGenerator
    private let waits = DeliveryWaits()
    private let reader: ReaderWaits
    private let hasPayment: @Sendable (TransactionID) -> Bool
    private let state: Monitor<State>
    private let ticker: Task<Void, Never>
    private let watcher: Task<Void, Never>
    private let hasStart: @Sendable () -> Bool

    private static let tickMilliseconds = 20
    private static let retryAfterSeconds = 2
    /// For errors that an operator must fix.
    private static let longRetryAfterSeconds = 30

    /// Works without a reachable broker. Throws `invalidConfiguration` with the name of the field.
    /// - Parameter hasStart: whether new records of the topic will be read. Until then requests go to the log.
    public init(
        _ configuration: StreamConfiguration, sealer: Sealer, blindIndex: BlindIndex, direct: @escaping Direct,
        folded: Folded,
        hasStart: @escaping @Sendable () -> Bool = { true }, ids: TransactionIDGenerator = TransactionIDGenerator(),
        logger: Logger
    ) throws(KafkaError) {
        try configuration.validate()
        self.configuration = configuration
        self.sealer = sealer
        self.blindIndex = blindIndex
        self.direct = direct
        self.hasStart = hasStart
        generator = ids
        reader = ReaderWaits(nextOffset: folded.nextOffset)
        hasPayment = folded.hasPayment
        let lookUp = try KafkaLookUp(configuration.connection, logger: logger)
        var settings = configuration.producer
        settings.lingerMilliseconds = configuration.routing.lingerMilliseconds
        producer = try KafkaProducer(settings, logger: logger)
        state = Monitor(State(router: PartitionRouter(patienceMilliseconds: configuration.patienceMilliseconds)))
        watcher = Task { [state] in
            while !Task.isCancelled {
                if let topic = try? await lookUp.topic(configuration.topic, timeoutMilliseconds: 2_000) {
                    state.withLock { $0.router.setLeaders(topic.partitions.map { $0.leader != nil }) }
                }
                try? await Task.sleep(for: .seconds(1))
            }
            await lookUp.close()
        }
        ticker = Task { [waits] in
            while !Task.isCancelled {
                try? await Task.sleep(for: .milliseconds(Self.tickMilliseconds))
                waits.expire(.now)
            }
        }
    }

    deinit {
        ticker.cancel()
        watcher.cancel()
    }

    /// Returns once the log has all payments. If they went through the topic, the receipt's index is 0.
    /// - Throws: `overloaded` or `unavailable` if nothing was taken; `deadlineExceeded` if that is unknown.
    public func submit(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt {
        // Only the log knows the id of a repetition.
        if submission.idempotencyKey != nil || submission.mayNameStoredPayments || submission.wantsDecisions
            || !hasStart()
        {
            return try await direct(submission)
        }
        let deadline = ContinuousClock.now + .milliseconds(submission.deadlineMilliseconds)
        let named = name(submission)
        // The log gets the same ids if the brokers fail, so duplicates are detected.
        var records = zip(named.transactions, submission.transactions).map { named, original in
            Envelope.record(
                of: original, id: named.id!, topic: configuration.topic, sealer: sealer, blindIndex: blindIndex)
        }
        guard state.withLock({ $0.router.route(&records, now) }) else {
            try refuseUnlessRerouted(
                .unavailable(reason: "the Kafka brokers acknowledge nothing", retryAfterSeconds: Self.retryAfterSeconds)
            )
            return try await direct(submission)
        }
        let outcome = await waits.wait(until: .now + patience(of: submission)) { settled in
            producer.send(records, each: note) { [self, records] settlement in
                if case .failure(let refusal) = settlement {
                    for record in records { note(record, .failure(refusal)) }
                }
                settled(settlement)
            }
        }
        if let error = Self.error(outcome) {
            try refuseUnlessRerouted(error)
            return try await direct(named)
        }
        state.withLock { $0.acknowledged += 1 }
        await waitForReader(outcome, deadline)
        // An offset proves nothing: an operator may have set it, and the topic may be a new one.
        let unread = named.transactions.filter { !hasPayment($0.id!) }
        if !unread.isEmpty {
            state.withLock { $0.counts.unread += unread.count }
            try await store(unread, of: submission, deadline)
        }
        return Self.receipt(named)
    }

    public var counts: PostCounts {
        var counts = state.withLock { $0.counts }
        counts.requests = producer.requestCount
        return counts
    }

    public var report: KafkaProducerStatus {
        // Not under this lock: the producer calls `note` under its own.
        let (load, trouble) = (producer.load, producer.lastError)
        let now = now
        return state.withLock { state in
            KafkaProducerStatus(
                bufferedRecords: load.records, bufferedBytes: load.bytes, shedding: load.isShedding,
                available: state.router.isAvailable(now), acknowledged: state.acknowledged,
                refused: state.refused, rerouted: state.rerouted, replacements: load.replacements,
                trouble: trouble.map { "\($0)" })
        }
    }

    /// Accepts no more requests, and waits up to `flushMilliseconds` for the brokers.
    /// - Returns: how many records were not acknowledged.
    @discardableResult
    public func close(flushMilliseconds: Int) async -> Int {
        watcher.cancel()
        let left = await producer.close(flushMilliseconds: flushMilliseconds)
        ticker.cancel()
        waits.expire(.now)
        await watcher.value
        return left
    }

    /// For tests: simulates a fatal error.
    package func provokeFatalError() { producer.provokeFatalError() }

    // MARK: Outcomes

    private var now: Int64 { monotonicMilliseconds() }

    /// If the log is the alternative, it needs some of the time.
    private func patience(of submission: Submission) -> Duration {
        let deadline = submission.deadlineMilliseconds
        return switch configuration.whenUnavailable {
        case .refuse: .milliseconds(deadline)
        case .log: .milliseconds(min(configuration.patienceMilliseconds, deadline / 2))
        }
    }

    @Sendable private func note(_ record: KafkaRecord, _ result: Result<KafkaDelivery, KafkaError>) {
        let now = now
        state.withLock { state in
            switch result {
            case .success:
                state.router.acknowledged(record.partition, now)
                state.counts.records += 1
            // Without a persistence the producer did not accept it.
            case .failure(let error):
                state.router.failed(record.partition, isOfBrokers: error.isTemporary && error.persistence != nil, now)
            }
        }
    }

    /// Leaves half of the remaining time for the log.
    private func waitForReader(_ outcome: DeliveryWaits.Outcome, _ deadline: ContinuousClock.Instant) async {
        guard case .settled(.success(let results)) = outcome, case .success(let last)? = results.last,
            let offset = last.offset
        else { return }
        let timeout = min(.milliseconds(configuration.patienceMilliseconds), (deadline - .now) / 2)
        await reader.wait(for: offset, of: last.partition, until: .now + timeout)
    }

    /// Writes payments to the log that the topic has too. So no error can say that nothing was taken.
    private func store(
        _ payments: [SubmittedTransaction], of submission: Submission, _ deadline: ContinuousClock.Instant
    ) async throws(BackendError) {
        let rest = Submission(
            subject: submission.subject, idempotencyKey: nil, transactions: payments, wantsDecisions: false,
            deadlineMilliseconds: max(1, Int((deadline - .now) / .milliseconds(1))))
        do throws(BackendError) {
            _ = try await direct(rest)
        } catch {
            if case .internal = error { throw error }
            guard case .transactionIDReused(let ids) = error else { throw .deadlineExceeded }
            // The reader makes dead letters of these, and takes the others.
            let reused = Set(ids)
            let others = payments.filter { !reused.contains($0.id!) }
            guard others.count < payments.count else { throw error }
            if !others.isEmpty { try await store(others, of: submission, deadline) }
        }
    }

    private func refuseUnlessRerouted(_ error: BackendError) throws(BackendError) {
        let goesToLog = configuration.whenUnavailable == .log
        state.withLock { state in
            state.refused += 1
            if goesToLog { state.rerouted += 1 }
        }
        guard goesToLog else { throw error }
    }

    /// Nil if the brokers have all records.
    private static func error(_ outcome: DeliveryWaits.Outcome) -> BackendError? {
        switch outcome {
        case .late: return .deadlineExceeded
        case .settled(.failure(let refusal)): return error(refusal)
        case .settled(.success(let results)):
            let errors = results.compactMap { result -> KafkaError? in
                if case .failure(let error) = result { error } else { nil }
            }
            guard let first = errors.first else { return nil }
            let isNothingTaken = errors.count == results.count && errors.allSatisfy { $0.persistence == .notPersisted }
            return isNothingTaken ? error(first) : .deadlineExceeded
        }
    }

    private static func error(_ error: KafkaError) -> BackendError {
        switch error.kind {
        case .overloaded:
            .overloaded(reason: "the buffer for the Kafka brokers is full", retryAfterSeconds: retryAfterSeconds)
        case .closed: .unavailable(reason: "this node is stopping", retryAfterSeconds: retryAfterSeconds)
        case .tooLarge, .invalidConfiguration: .internal("\(error)")
        case .unknownTopic, .unknownPartition, .notAuthenticated, .notAuthorized, .fenced, .fatal:
            .unavailable(reason: "\(error)", retryAfterSeconds: longRetryAfterSeconds)
        case .unreachable, .timedOut, .offsetExpired, .offsetBeyondEnd, .offsetOutOfRange, .topicReplaced,
            .sessionTimeoutRefused, .notAssigned, .other:
            .unavailable(reason: "\(error)", retryAfterSeconds: retryAfterSeconds)
        }
    }

    private static func receipt(_ named: Submission) -> SubmissionReceipt {
        SubmissionReceipt(
            items: named.transactions.map { SubmissionReceipt.Item(id: $0.id!, isDuplicate: false, decision: nil) },
            commitIndex: 0)
    }

    /// Gives each payment an id.
    private func name(_ submission: Submission) -> Submission {
        let missing = submission.transactions.count { $0.id == nil }
        guard missing > 0 else { return submission }
        var next = generator.next(count: missing)
        let transactions = submission.transactions.map { submitted in
            guard submitted.id == nil else { return submitted }
            defer { next = next.advanced(by: 1) }
            var named = submitted
            named.id = next
            return named
        }
        return Submission(
            subject: submission.subject, idempotencyKey: nil, transactions: transactions, wantsDecisions: false,
            deadlineMilliseconds: submission.deadlineMilliseconds)
    }
}
