import Synchronization

/// A condition that a test relies on does not hold.
package struct ConditionFailure: Error, CustomStringConvertible {
    package let description: String
}

/// A limit that only keeps a test from hanging. It is far above what a busy machine needs, so a miss is a fault.
package let patience = Duration.seconds(180)

/// Waits until the condition holds, and throws if it does not within `patience`.
package func eventually(
    _ what: String = "the condition", file: String = #fileID, line: Int = #line,
    _ condition: () async throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + patience
    while try await !condition() {
        guard ContinuousClock.now < deadline else {
            throw ConditionFailure(description: "\(file):\(line): not within \(patience): \(what)")
        }
        try await Task.sleep(for: .milliseconds(1))
    }
}

/// Runs the work, and throws if it has not ended within `patience`. The work need not react to cancellation.
///
/// To show that the work does not wait for some timeout, set that timeout to an hour.
package func finishes(
    _ what: String, file: String = #fileID, line: Int = #line, _ work: @escaping @Sendable () async throws -> Void
) async throws {
    let hasEnded = Atomic(false)
    let task = Task { @Sendable in
        defer { hasEnded.store(true, ordering: .releasing) }
        try await work()
    }
    defer { task.cancel() }
    try await eventually("the end of \(what)", file: file, line: line) { hasEnded.load(ordering: .acquiring) }
    try await task.value
}

/// Watches a condition for a while, and throws as soon as it does not hold.
///
/// For what must not happen, where no event marks the end of the danger. A busy machine can't make it fail.
package func consistently(
    _ what: String, for duration: Duration = .milliseconds(500), file: String = #fileID, line: Int = #line,
    _ condition: () async throws -> Bool
) async throws {
    let end = ContinuousClock.now + duration
    repeat {
        try await Task.sleep(for: .milliseconds(5))
        guard try await condition() else { throw ConditionFailure(description: "\(file):\(line): not true: \(what)") }
    } while ContinuousClock.now < end
}
