import Basics
import Synchronization

/// Runs all of a node's `LeaderJob`s.
package final class LeaderJobs: Sendable {
    /// The lanes run side by side. The jobs of one lane take turns, step by step.
    private static var lanes: [[any LeaderJob.Type]] {
        [
            [CounterFillJob.self],
            // A deletion voids what the others have read, so these must not overlap.
            [ResealJob.self, RetentionJob.self, ImportDeletionJob.self, RowUpgradeJob.self],
            [ErasureSweepJob.self, DailySweepJob.self],
            [ProfileRebuildJob.self],
        ]
    }

    /// How often a lane whose jobs are idle looks for work.
    private static let idleInterval = Duration.seconds(2)

    package static var names: [String] { lanes.joined().map { $0.name } }

    private let context: JobContext
    private let latestFailures = Mutex<[String: JobRunner.Failure]>([:])

    package init(_ context: JobContext) { self.context = context }

    /// The jobs whose last step has failed, by name. Empty unless this node leads.
    package var failures: [String: JobRunner.Failure] { latestFailures.withLock { $0 } }

    /// Returns when the task is cancelled.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            for lane in Self.lanes { group.addTask { await self.run(lane) } }
        }
    }

    private func run(_ lane: [any LeaderJob.Type]) async {
        var runners = lane.map { JobRunner($0, context) }
        while await sleepUntilNext(Self.idleInterval) {
            while await takeTurns(&runners), !Task.isCancelled {}
        }
    }

    /// False if no job had work.
    private func takeTurns(_ runners: inout [JobRunner]) async -> Bool {
        var hadWork = false
        for index in runners.indices {
            if await runners[index].takeTurn() { hadWork = true }
            let runner = runners[index]
            latestFailures.withLock { $0[runner.name] = runner.failure }
        }
        return hadWork
    }
}
