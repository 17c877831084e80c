import DequeModule
import LedgerStore
import Raft

/// The committed rows that the leader's PostgreSQL does not have yet.
///
/// A sender of batches can produce rows faster than PostgreSQL stores them, so a slow PostgreSQL holds up such
/// proposals. One that is away or frozen does not, because payments must go on without it. Then only the size of the
/// log limits them.
struct DatabaseLag {
    /// A PostgreSQL that applies nothing for so long is frozen, not slow.
    private static let frozenMicroseconds: Int64 = 3_000_000

    private let database: any LedgerDatabase
    private let maximumRows: Int
    private var entries: Deque<(index: LogIndex, rows: Int)> = []
    /// The sum of the rows in `entries`, which are in the order of the log.
    private var rows = 0
    /// How far PostgreSQL was when it last moved, while it lags.
    private var progress: (applied: LogIndex, at: Int64)?

    init(of database: any LedgerDatabase, maximumRows: Int) {
        self.database = database
        self.maximumRows = maximumRows
    }

    mutating func add(rows count: Int, at index: LogIndex) {
        if count > 0 { entries.append((index, count)) }
        rows += count
        forget(through: database.appliedIndex)
    }

    mutating func forget(through applied: LogIndex) {
        while let first = entries.first, first.index <= applied {
            entries.removeFirst()
            rows -= first.rows
        }
    }

    /// Whether proposals with many rows must wait.
    ///
    /// - Parameter now: on the monotonic clock, in microseconds.
    mutating func isTooLarge(at now: Int64) -> Bool {
        guard rows > maximumRows else { return false }
        let applied = database.appliedIndex
        forget(through: applied)
        guard rows > maximumRows, database.state == .ready else { return false }
        if progress?.applied != applied { progress = (applied, now) }
        return now - (progress?.at ?? now) < Self.frozenMicroseconds
    }
}
