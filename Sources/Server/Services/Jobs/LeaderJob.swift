package import Coordinator
package import Ledger

/// Work that the leader does in small steps beside the payments, such as retention.
///
/// A job only says what its next step is. `JobRunner` does the rest: it runs the job while the node leads, rests between
/// the steps, repeats one that has failed, and reports progress and failure.
///
/// A job keeps its place. After an error the same value takes the next step, so a step moves the position only when its
/// work is done. After an election a new value begins at the position that the replicated state has. Either the job's own
/// entries move that position, or the job has a `bookmark`.
package protocol LeaderJob: Sendable {
    /// For the log and the metrics.
    static var name: String { get }

    /// The node has just become the leader, and has applied all entries of earlier leaders.
    init(_ context: JobContext)

    /// Returns nil if there is nothing to do now.
    mutating func step() async throws -> JobStep?

    /// Nil for a job that needs none.
    var bookmark: JobBookmark? { get }
}

extension LeaderJob {
    package var bookmark: JobBookmark? { nil }
}

/// What a step has done.
package struct JobStep: Sendable, Equatable {
    /// The rows that count against the job's rate. Nil if the step needs no rest, for example because it has given way by itself.
    package let rows: Int?
    /// How much of the job's present work is done, 0...1. Nil if the job can't tell.
    package let progress: Double?

    package init(rows: Int?, progress: Double? = nil) {
        self.rows = rows
        self.progress = progress
    }
}

/// What all jobs of a node work with.
package struct JobContext: Sendable {
    package let coordinator: Coordinator
    let rowsPerSecond: Int

    package init(_ coordinator: Coordinator, rowsPerSecond: Int) {
        self.coordinator = coordinator
        self.rowsPerSecond = rowsPerSecond
    }

    /// Few enough that payments wait for the applier no longer than a moment.
    var rowsPerStep: Int { min(max(rowsPerSecond / 10, 1), 2_000) }
}
