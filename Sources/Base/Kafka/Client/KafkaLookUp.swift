import Basics
import CRdkafka
public import Logging

/// Asks the brokers about topics and offsets, with its own client and thread.
public final class KafkaLookUp: Sendable {
    private struct State {
        var jobs: [@Sendable (KafkaHandle?) -> Void] = []
        var isClosed = false
    }

    private let state = Monitor(State())
    private let thread: DedicatedThread
    private static let jobLimit = 256

    /// Works without a reachable broker. Throws `invalidConfiguration` with the name of the field.
    /// - Parameter group: the one that `commit` and `committed` concern.
    /// - Parameter seesOpenTransactions: without it a partition ends where its first open transaction begins.
    public init(
        _ connection: KafkaConnection, group: String? = nil, seesOpenTransactions: Bool = false, logger: Logger
    ) throws(KafkaError) {
        @Sendable func makeHandle() throws(KafkaError) -> KafkaHandle {
            if seesOpenTransactions { return try KafkaHandle(askingUncommitted: connection, logger: logger) }
            guard let group else { return try KafkaHandle(asking: connection, logger: logger) }
            let properties = try KafkaConsumerConfiguration(connection: connection, groupID: group).properties()
            return try KafkaHandle(.consumer, properties, KafkaCallbacks(logger: logger))
        }
        let firstRenewals = connection.renewals
        let first = try makeHandle()
        thread = DedicatedThread(name: "kafka-look-up") { [state] in
            var (handle, renewals) = (first, firstRenewals)
            while let job = Self.next(state, handle, isOutdated: { connection.renewals != renewals }) {
                let now = connection.renewals
                if now != renewals, let new = try? makeHandle() {
                    handle.destroy()
                    (handle, renewals) = (new, now)
                }
                job(handle)
            }
            handle.destroy()
        }
    }

    deinit { stop() }

    /// Nil if the topic does not exist. Never creates it.
    /// - Throws: `unreachable` or `timedOut` if no broker answers within `timeoutMilliseconds`, `notAuthorized`,
    ///   `overloaded` if 256 questions are waiting, `closed`.
    public func topic(
        _ name: String, timeoutMilliseconds: Int = 5_000
    ) async throws(KafkaError) -> KafkaTopic? {
        try await run { handle throws(KafkaError) in
            try handle.metadata(name, timeoutMilliseconds: timeoutMilliseconds).topic
        }
    }

    /// - Throws: as `topic`, and `unknownTopic` or `unknownPartition`.
    public func watermarks(
        of partition: KafkaPartition, timeoutMilliseconds: Int = 5_000
    ) async throws(KafkaError) -> KafkaWatermarks {
        try await run { handle throws(KafkaError) in
            try handle.watermarks(of: partition, timeoutMilliseconds: timeoutMilliseconds)
        }
    }

    /// Asks each leader once, so that a broker that is down costs one timeout and fails only its own partitions.
    public func watermarks(
        of numbers: [Int32], in topic: String, timeoutMilliseconds: Int
    ) async throws(KafkaError) -> [Int32: Result<KafkaWatermarks, KafkaError>] {
        try await run { handle throws(KafkaError) in
            try handle.watermarks(of: numbers, in: topic, timeoutMilliseconds: timeoutMilliseconds)
        }
    }

    /// Creates a topic unless it exists. Nodes never do; this is for the commands that set up a cluster.
    ///
    /// With three replicas or more, two must have a record before it is acknowledged.
    /// - Parameter replicas: nil: three, or as many as there are brokers.
    /// - Returns: whether it is new. Brokers learn about it one after another.
    public func create(
        _ name: String, partitions: Int, replicas: Int?, timeoutMilliseconds: Int = 15_000
    ) async throws(KafkaError) -> Bool {
        try await run { handle throws(KafkaError) in
            // A user may be allowed to use a topic, but not to create one.
            let (topic, brokers) = try handle.metadata(name, timeoutMilliseconds: timeoutMilliseconds)
            guard topic == nil else { return false }
            return try handle.makeTopic(
                name, partitions: partitions, replicas: replicas ?? min(3, brokers),
                timeoutMilliseconds: timeoutMilliseconds)
        }
    }

    /// The id of the brokers' cluster; nil if they have none.
    public func clusterID(timeoutMilliseconds: Int = 5_000) async throws(KafkaError) -> String? {
        try await run { handle throws(KafkaError) in
            guard let text = rd_kafka_clusterid(handle.pointer, Int32(timeoutMilliseconds)) else { return nil }
            defer { rd_kafka_mem_free(handle.pointer, text) }
            return String(cString: text)
        }
    }

    /// Stores the group's offsets without joining it. Brokers refuse that while the group has members.
    ///
    /// A consumer does not do this itself, because the library starts no partition while a commit is unanswered.
    public func commit(_ offsets: [KafkaPartition: Int64], timeoutMilliseconds: Int = 5_000) async throws(KafkaError) {
        try await run { handle throws(KafkaError) in
            let list = PartitionList(offsets.map { ($0.key, Optional($0.value)) })
            let queue = rd_kafka_queue_new(handle.pointer)
            defer { withExtendedLifetime(list) { rd_kafka_queue_destroy(queue) } }
            var code = rd_kafka_commit_queue(handle.pointer, list.pointer, queue, nil, nil)
            guard code == RD_KAFKA_RESP_ERR_NO_ERROR else { throw KafkaError(code: code) }
            guard let answer = rd_kafka_queue_poll(queue, Int32(timeoutMilliseconds)) else {
                throw KafkaError(
                    .timedOut, "the group's coordinator does not answer, or this client may not use the group")
            }
            code = rd_kafka_event_error(answer)
            rd_kafka_event_destroy(answer)
            guard code == RD_KAFKA_RESP_ERR_NO_ERROR else { throw KafkaError(code: code) }
        }
    }

    /// The group's offset; nil if it has none.
    public func committed(_ partition: KafkaPartition, timeoutMilliseconds: Int = 5_000) async throws(KafkaError)
        -> Int64?
    {
        try await run { handle throws(KafkaError) in
            let list = PartitionList([partition])
            let code = rd_kafka_committed(handle.pointer, list.pointer, Int32(timeoutMilliseconds))
            guard code == RD_KAFKA_RESP_ERR_NO_ERROR else { throw KafkaError(code: code) }
            let offset = list.pointer.pointee.elems[0].offset
            if let error = list.error { throw error }
            return offset >= 0 ? offset : nil
        }
    }

    /// Waiting questions fail with `closed`. The current one may last until its timeout.
    public func close() async {
        stop()
        await withCheckedContinuation { continuation in
            // Joining may block for seconds, so it needs its own thread.
            _ = DedicatedThread(name: "kafka-close") { [thread] in
                thread.join()
                continuation.resume()
            }
        }
    }

    private func stop() { state.update { $0.isClosed = true } }

    private func run<Value: Sendable>(
        _ body: @escaping @Sendable (KafkaHandle) throws(KafkaError) -> Value
    ) async throws(KafkaError) -> Value {
        let result: Result<Value, KafkaError> = await withCheckedContinuation { continuation in
            let refusal = state.update { state -> KafkaError? in
                if state.isClosed { return Self.closedError }
                guard state.jobs.count < Self.jobLimit else {
                    return KafkaError(.overloaded, "\(Self.jobLimit) questions are waiting, which is the limit")
                }
                state.jobs.append { handle in
                    guard let handle else { return continuation.resume(returning: .failure(Self.closedError)) }
                    let result = Result { () throws(KafkaError) in try body(handle) }
                    rd_kafka_poll(handle.pointer, 0)
                    continuation.resume(returning: result.mapError(handle.callbacks.cause))
                }
                return nil
            }
            if let refusal { continuation.resume(returning: .failure(refusal)) }
        }
        return try result.get()
    }

    /// The next question; nil once the look-up is closed and all waiting questions are refused. An idle client that
    /// is outdated gets an empty one.
    private static func next(
        _ state: Monitor<State>, _ handle: KafkaHandle, isOutdated: () -> Bool
    ) -> (@Sendable (KafkaHandle?) -> Void)? {
        while true {
            let (job, refused) = state.withLock { state in
                if state.isClosed {
                    defer { state.jobs = [] }
                    return (nil as (@Sendable (KafkaHandle?) -> Void)?, state.jobs)
                }
                return (state.jobs.isEmpty ? nil : state.jobs.removeFirst(), [])
            }
            for job in refused { job(nil) }
            if let job { return job }
            if state.withLock({ $0.isClosed }) { return nil }
            // Runs the client's callbacks.
            rd_kafka_poll(handle.pointer, 0)
            _ = state.wait(timeoutMilliseconds: 1_000) { $0.isClosed || !$0.jobs.isEmpty ? true : nil }
            if isOutdated() { return { _ in } }
        }
    }

    private static let closedError = KafkaError(.closed, "the look-up has been closed")
}
