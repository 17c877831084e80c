import Basics
import Postgres
import Synchronization

/// Runs the bodies of relayed reads, which block. The threads exist only while there is work.
final class RelayThreads: Sendable {
    private typealias Job = @Sendable () -> Void

    private struct State {
        var jobs: [Job] = []
        var threads = 0
    }

    private static let queueLimit = 1_024
    private static let queueTimeout = Duration.seconds(10)

    private let limit: Int
    private let state = Mutex(State())

    init(limit: Int) { self.limit = limit }

    /// Throws `queueFull` and `queuedTooLong` as a `PostgresPool` does.
    func run<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
        let deadline = ContinuousClock.now + Self.queueTimeout
        return try await withCheckedThrowingContinuation { continuation in
            let isQueued = enqueue {
                guard ContinuousClock.now < deadline else {
                    return continuation.resume(
                        throwing: PostgresError(.queuedTooLong, "other members answer too slowly"))
                }
                continuation.resume(with: Result { try body() })
            }
            guard !isQueued else { return }
            continuation.resume(throwing: PostgresError(.queueFull, "\(Self.queueLimit) reads wait for other members"))
        }
    }

    private func enqueue(_ job: @escaping Job) -> Bool {
        state.withLock { state in
            guard state.jobs.count < Self.queueLimit else { return false }
            state.jobs.append(job)
            if state.threads < limit {
                state.threads += 1
                _ = DedicatedThread(name: "relayed-read") { [self] in
                    while let job = nextJob() { job() }
                }
            }
            return true
        }
    }

    /// Nil ends the calling thread.
    private func nextJob() -> Job? {
        state.withLock { state in
            if !state.jobs.isEmpty { return state.jobs.removeFirst() }
            state.threads -= 1
            return nil
        }
    }
}
