import Glibc

/// Runs work that blocks on a thread of its own. If the task is cancelled this throws at once, and the work ends by itself:
/// a file server that hangs must not hold up its caller.
package func onOwnThread<Value: Sendable>(
    _ name: String, _ work: @escaping @Sendable () throws -> Value
) async throws -> Value {
    try Task.checkCancellation()
    let (results, continuation) = AsyncThrowingStream.makeStream(of: Value.self)
    _ = DedicatedThread(name: name) { continuation.yield(with: Result { try work() }) }
    for try await value in results { return value }
    throw CancellationError()
}

func blockThread(for duration: Duration) {
    guard duration > .zero else { return }
    let (seconds, attoseconds) = duration.components
    var request = timespec(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
    var rest = timespec()
    while nanosleep(&request, &rest) != 0, errno == EINTR { request = rest }
}

/// Blocks this thread, which must not be one of Swift's pool, until the work is done.
package func blockUntilDone<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws -> Value {
    let outcome = Monitor<Result<Value, any Error>?>(nil)
    Task {
        let result = await Task { try await work() }.result
        outcome.update { $0 = result }
    }
    return try outcome.wait { $0 }.get()
}
