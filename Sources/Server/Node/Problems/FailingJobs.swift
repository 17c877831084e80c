package import API
import Detection
package import Services
import Synchronization

/// The loops of a node whose last attempt has failed. They try again for ever, so only time tells a fault from a hiccup.
package final class FailingJobs: Sendable {
    private static let tolerated = Duration.seconds(60)

    /// By the words for what does not get done.
    private let failures = Mutex<[String: JobRunner.Failure]>([:])

    package init() {}

    /// - Parameter reason: nil after a success.
    /// - Returns: whether the reason differs from the last one.
    @discardableResult
    package func record(_ trouble: String, reason: String?, now: ContinuousClock.Instant = .now) -> Bool {
        failures.withLock { failures in
            let before = failures[trouble]
            failures[trouble] = reason.map { JobRunner.Failure(reason: $0, since: before?.since ?? now) }
            return before?.reason != reason
        }
    }

    /// - Parameter leaderJobs: the failures of those, by their names.
    package func problems(
        with leaderJobs: [String: JobRunner.Failure], now: ContinuousClock.Instant = .now
    ) -> [ClusterStatus.Problem] {
        var all = failures.withLock { $0 }
        for (name, failure) in leaderJobs { all["the job \(name) fails"] = failure }
        return all.sorted { $0.key < $1.key }.compactMap { trouble, failure in
            guard now - failure.since >= Self.tolerated else { return nil }
            let time = Words.duration((now - failure.since).components.seconds)
            return ClusterStatus.Problem(.job, "\(trouble), for \(time) now: \(failure.reason)")
        }
    }
}
