/// A condition that a test relies on does not hold.
package struct ConditionFailure: Error, CustomStringConvertible {
    package let description: String
}

/// A limit that only keeps a test from hanging. It is far above what a busy machine needs, so a miss is a fault.
package let patience = Duration.seconds(180)

/// Waits until the condition holds, and throws if it does not within the limit.
package func eventually(
    _ what: String = "the condition", within limit: Duration = patience, file: String = #fileID, line: Int = #line,
    _ condition: () async throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + limit
    while try await !condition() {
        guard ContinuousClock.now < deadline else {
            throw ConditionFailure(description: "\(file):\(line): not within \(limit): \(what)")
        }
        try await Task.sleep(for: .milliseconds(1))
    }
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
