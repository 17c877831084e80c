import Logging
import Synchronization

/// An answer that is given once. One task may wait for it, and can be cancelled.
final class OneAnswer<Value: Sendable>: Sendable {
    private enum State {
        case open
        case awaited(CheckedContinuation<Value, any Error>)
        case given(Result<Value, any Error>)
    }

    private let state = Mutex(State.open)

    /// False if there already was an answer, or the waiting task was cancelled.
    @discardableResult
    func give(_ result: Result<Value, any Error>) -> Bool {
        let (isFirst, waiter) = state.withLock { state -> (Bool, CheckedContinuation<Value, any Error>?) in
            defer { if case .given = state {} else { state = .given(result) } }
            return switch state {
            case .given: (false, nil)
            case .open: (true, nil)
            case .awaited(let waiter): (true, waiter)
            }
        }
        waiter?.resume(with: result)
        return isFirst
    }

    /// Only one task may await it, once.
    var value: Value {
        get async throws {
            try await withTaskCancellationHandler {
                try await withCheckedThrowingContinuation { continuation in
                    let given = state.withLock { state -> Result<Value, any Error>? in
                        if case .given(let result) = state { return result }
                        state = .awaited(continuation)
                        return nil
                    }
                    if let given { continuation.resume(with: given) }
                }
            } onCancel: {
                give(.failure(CancellationError()))
            }
        }
    }
}

struct TimeLimitExceeded: Error {}

/// Cancels `body` after the time limit and throws `TimeLimitExceeded`. `body` must end soon after its cancellation.
func withTimeLimit<Result: Sendable>(
    _ limit: Duration, _ body: @escaping @Sendable () async throws -> Result
) async throws -> Result {
    try await withThrowingTaskGroup(of: Result.self) { group in
        group.addTask { try await body() }
        group.addTask {
            try await Task.sleep(for: limit)
            throw TimeLimitExceeded()
        }
        defer { group.cancelAll() }
        return try await group.next()!
    }
}

/// Repeats `body` until it succeeds, and logs the first failure. Throws only `CancellationError`.
func persistently<Result: Sendable>(
    _ logger: Logger, _ trouble: String, _ body: () async throws -> Result
) async throws -> Result {
    var isKnown = false
    while true {
        do {
            return try await body()
        } catch {
            try Task.checkCancellation()
            if !isKnown { logger.warning("\(trouble)", metadata: ["error": "\(error)"]) }
            isKnown = true
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
