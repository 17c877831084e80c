package import Basics

/// Why a run could not begin or go on.
package enum ChaosError: Error, Sendable, CustomStringConvertible {
    /// The machine or the command line lacks something.
    case missing(String)
    /// Something did not happen in time.
    case late(String)
    /// A node or its PostgreSQL is not in the expected state.
    case node(Int, String)
    /// A system call failed.
    case system(String, code: Int32)
    /// A file does not have the expected content.
    case file(String, String)

    package var description: String {
        switch self {
        case .missing(let what), .late(let what): what
        case .node(let node, let what): "node \(node): \(what)"
        case .system(let what, let code): "\(what): error \(code)"
        case .file(let path, let what): "\(path): \(what)"
        }
    }
}

/// The clock of a run. Other processes of the machine have the same.
package func monotonicMicroseconds() -> Int64 { monotonicNanoseconds() / 1_000 }

extension SeededRandom {
    /// A generator for a part of the run, so that its numbers do not depend on what other parts do.
    mutating func fork() -> SeededRandom { SeededRandom(seed: next()) }

    /// True once in so many times.
    package mutating func oneIn(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &self) == 0 }
}

/// Asks every so many milliseconds until there is an answer. Nil if the time is up or the task is cancelled.
func poll<Answer>(
    seconds: Double, every milliseconds: Int = 50, _ ask: () async throws -> Answer?
) async rethrows -> Answer? {
    let end = monotonicMicroseconds() + Int64(seconds * 1_000_000)
    while true {
        if let answer = try await ask() { return answer }
        guard monotonicMicroseconds() < end, !Task.isCancelled else { return nil }
        try? await Task.sleep(for: .milliseconds(milliseconds))
    }
}

/// Waits until the condition is true. False if the time is up or the task is cancelled.
func holds(
    within seconds: Double, every milliseconds: Int = 50, _ condition: () async throws -> Bool
) async rethrows -> Bool {
    try await poll(seconds: seconds, every: milliseconds) { try await condition() ? true : nil } != nil
}
