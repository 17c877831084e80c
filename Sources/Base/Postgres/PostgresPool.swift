import Basics
public import Logging

/// A few threads with one connection each and a common bounded queue. Connections are opened when they are needed, and
/// opened again when they are lost.
public final class PostgresPool: Sendable {
    /// A job for any of the threads.
    private struct Job: Sendable {
        /// Runs on the connection's thread. Returns the error if the connection was lost; the job may then be tried
        /// once more on a new connection. If it returns nil, it must have resumed its caller.
        let attempt: @Sendable (PostgresConnection) -> PostgresError?
        let fail: @Sendable (PostgresError) -> Void
        let enqueuedNanoseconds: Int64
    }

    private struct Queue: Sendable {
        var jobs: [Job] = []
        /// The position of the next job. Earlier ones have been removed.
        var head = 0
        var isClosed = false

        var count: Int { jobs.count - head }

        mutating func next() -> Job? {
            guard head < jobs.count else { return nil }
            defer {
                head += 1
                if head == jobs.count {
                    jobs.removeAll(keepingCapacity: true)
                    head = 0
                } else if head >= 1_024, head * 2 >= jobs.count {
                    jobs.removeFirst(head)
                    head = 0
                }
            }
            return jobs[head]
        }
    }

    private let queue = Monitor(Queue())
    private let queueLimit: Int
    private let workers: [(thread: DedicatedThread, interrupter: PostgresInterrupter)]

    private static let closedError = PostgresError(.closed, "the connection has been closed by this side")

    /// - Parameters:
    ///   - name: the start of the threads' names, at most 12 bytes.
    ///   - size: the number of connections, which are opened when they are first needed.
    ///   - queueLimit: the most jobs that may wait for a connection. Another one fails with `queueFull`.
    ///   - queueTimeoutMilliseconds: a job that waits longer fails with `queuedTooLong`. Zero means no limit.
    public init(
        name: String, size: Int, configuration: PostgresConfiguration, queueLimit: Int = 1_024,
        queueTimeoutMilliseconds: Int = 5_000, logger: Logger
    ) {
        precondition(size > 0 && size <= 64, "a pool has 1 to 64 connections")
        precondition(queueLimit > 0, "a queue holds at least one job")
        self.queueLimit = queueLimit
        let queue = queue
        workers = (1...size).map { number in
            let interrupter = PostgresInterrupter()
            let thread = DedicatedThread(name: "\(name)-\(number)") {
                var connection: PostgresConnection?
                while let job = Self.dequeue(queue, timeoutMilliseconds: queueTimeoutMilliseconds) {
                    connection = Self.perform(
                        job, connection, configuration: configuration, interrupter: interrupter, logger: logger)
                }
            }
            return (thread, interrupter)
        }
    }

    public var queuedJobs: Int { queue.withLock { $0.count } }

    /// Runs `body` on one of the threads. If the connection turns out to be lost, `body` runs again on a new one, so
    /// repeating it must be safe.
    public func run<Value: Sendable>(
        _ body: @escaping @Sendable (PostgresConnection) throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            enqueue(
                Job(
                    attempt: { connection in
                        do {
                            continuation.resume(returning: try body(connection))
                        } catch let error as PostgresError where error.isConnectionLost {
                            return error
                        } catch {
                            continuation.resume(throwing: error)
                        }
                        return nil
                    },
                    fail: { continuation.resume(throwing: $0) }, enqueuedNanoseconds: monotonicNanoseconds()))
        }
    }

    /// Closes the present connections. Running jobs see a lost connection, so they release what they hold.
    package func disconnect() {
        for worker in workers { worker.interrupter.disconnect() }
    }

    /// Fails waiting jobs, interrupts running ones and ends the threads.
    public func close() {
        let left = queue.update { queue -> ArraySlice<Job> in
            defer { queue = Queue(isClosed: true) }
            return queue.jobs[queue.head...]
        }
        for job in left { job.fail(Self.closedError) }
        for worker in workers {
            worker.interrupter.interrupt()
            worker.thread.join()
        }
    }

    /// Fails the job at once if the queue is full or closed.
    private func enqueue(_ job: Job) {
        let refusal = queue.update { queue -> PostgresError? in
            if queue.isClosed { return Self.closedError }
            if queue.count >= queueLimit {
                return PostgresError(.queueFull, "\(queueLimit) jobs are waiting for a connection, which is the limit")
            }
            queue.jobs.append(job)
            return nil
        }
        if let refusal { job.fail(refusal) }
    }

    // MARK: On a thread

    /// The next job; nil after the end.
    private static func dequeue(_ queue: Monitor<Queue>, timeoutMilliseconds: Int) -> Job? {
        while true {
            let next = queue.wait { queue -> Job?? in
                if let job = queue.next() { return .some(job) }
                return queue.isClosed ? .some(nil) : nil
            }
            guard let job = next ?? nil else { return nil }
            let waited = (monotonicNanoseconds() - job.enqueuedNanoseconds) / 1_000_000
            guard timeoutMilliseconds > 0, waited > Int64(timeoutMilliseconds) else { return job }
            job.fail(PostgresError(.queuedTooLong, "no connection came free within \(timeoutMilliseconds) ms"))
        }
    }

    /// Runs one job. Returns the connection for the next job if it is still usable.
    private static func perform(
        _ job: Job, _ connection: PostgresConnection?, configuration: PostgresConfiguration,
        interrupter: PostgresInterrupter, logger: Logger
    ) -> PostgresConnection? {
        var kept = connection
        var lastLoss: PostgresError?
        for _ in 0..<2 {
            if kept?.isUsable != true {
                kept = nil
                do throws(PostgresError) {
                    kept = try PostgresConnection(configuration, interrupter: interrupter)
                } catch {
                    logger.debug("no PostgreSQL connection", metadata: ["error": "\(error)"])
                    job.fail(lastLoss ?? error)
                    return nil
                }
            }
            guard let live = kept else { return nil }
            guard let loss = job.attempt(live) else {
                // A failed job may have left a transaction open.
                let isClean = !live.isInTransaction || (try? live.rollBack()) != nil
                return isClean ? live : nil
            }
            lastLoss = loss
            kept = nil
        }
        if let lastLoss { job.fail(lastLoss) }
        return nil
    }
}
