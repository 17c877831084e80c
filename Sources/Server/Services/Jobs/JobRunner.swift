import Basics
import Coordinator
import Ledger
import LedgerStore
import Logging
import Raft

/// Runs one `LeaderJob` while this node leads.
package struct JobRunner: Sendable {
    /// Why the job makes no progress.
    package struct Failure: Sendable, Equatable {
        /// The latest error.
        package let reason: String
        /// The first error after the last step that succeeded.
        package let since: ContinuousClock.Instant

        package init(reason: String, since: ContinuousClock.Instant) {
            self.reason = reason
            self.since = since
        }
    }

    package struct Intervals: Sendable {
        /// The rest after an error, beyond the time that the failed step took, up to a minute of that.
        package var retry = Duration.seconds(1)
        /// The work that an election may cost a job with a bookmark.
        package var bookmark = Duration.seconds(5)
        /// Between two lines of progress in the log. Shorter work has none.
        var report = Duration.seconds(60)

        package init() {}
    }

    /// A step that found no rows, or was refused, must not come again at once.
    private static let shortestPeriod = Duration.milliseconds(5)

    private let kind: any LeaderJob.Type
    private let context: JobContext
    private let intervals: Intervals
    /// Both are nil unless the node led at the last turn.
    private var term: Term?
    private var job: (any LeaderJob)?
    private var nextAttempt = ContinuousClock.now
    private var nextBookmark = ContinuousClock.now
    private var nextReport = ContinuousClock.now
    package private(set) var failure: Failure?

    package init(_ kind: any LeaderJob.Type, _ context: JobContext, intervals: Intervals = Intervals()) {
        self.kind = kind
        self.context = context
        self.intervals = intervals
    }

    package var name: String { kind.name }
    private var coordinator: Coordinator { context.coordinator }

    /// Takes one step, and rests for its share of time. False if the job has nothing to do now, or has failed.
    package mutating func takeTurn() async -> Bool {
        followLeadership()
        guard job != nil, nextAttempt <= .now else { return false }
        let start = ContinuousClock.now
        do {
            let step = try await job?.step()
            try await saveBookmark(isIdle: step == nil)
            failure = nil
            report(step)
            if let rows = step?.rows {
                let period = max(Self.shortestPeriod, .seconds(rows) / context.rowsPerSecond)
                try await coordinator.store.backgroundShare.giveWay(since: start, period: period)
            }
            return step != nil
        } catch {
            if !Task.isCancelled { fail(error, ofStepAt: start) }
            return false
        }
    }

    /// What a job remembers from an earlier term is out of date, because another leader may have gone on.
    private mutating func followLeadership() {
        let current = coordinator.sequencer.notices.term
        guard current != term else { return }
        term = current
        job = current == nil ? nil : kind.init(context)
        failure = nil
        nextAttempt = .now
        nextBookmark = .now + intervals.bookmark
        nextReport = .now + intervals.report
    }

    /// Short work writes no bookmark. An idle job removes the one that it has left.
    private mutating func saveBookmark(isIdle: Bool) async throws {
        guard let bookmark = job?.bookmark, isIdle || nextBookmark <= .now else { return }
        nextBookmark = .now + intervals.bookmark
        if !coordinator.known(\.bookmarks).contains(bookmark) { try await coordinator.change(bookmark) }
    }

    private mutating func report(_ step: JobStep?) {
        guard step == nil || nextReport <= .now else { return }
        nextReport = .now + intervals.report
        guard let step else { return }
        var metadata: Logger.Metadata = ["job": "\(name)"]
        if let progress = step.progress { metadata["percent"] = "\(Int(100 * progress))" }
        coordinator.logger.info("a background job is under way", metadata: metadata)
    }

    /// Logs an error once, for as long as it stays the same.
    private mutating func fail(_ error: any Error, ofStepAt start: ContinuousClock.Instant) {
        let reason = "\(error)"
        if failure?.reason != reason {
            coordinator.logger.warning("a background job waits", metadata: ["job": "\(name)", "reason": "\(reason)"])
        }
        failure = Failure(reason: reason, since: failure?.since ?? .now)
        // A job that runs into a time limit must leave time for those that take turns with it.
        nextAttempt = .now + intervals.retry + min(.now - start, .seconds(60))
    }
}
