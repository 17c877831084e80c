public import Raft
import Synchronization

/// The state of the store's connection to its database.
public enum LedgerStoreState: Equatable, Sendable {
    /// Not reached yet since the start; `reason` is the last attempt's error.
    case connecting(attempts: Int, reason: String?)
    /// Connected, migrated, ours; entries are applied as they are committed.
    case ready
    /// Connected; the content is being replaced by that of a snapshot, which goes through this entry.
    case installing(through: LogIndex)
    /// Was ready; is being reached again.
    case lost(sinceMicroseconds: Int64, reason: String)
    /// Given up for good.
    case failed(LedgerStoreError)
    case closed
}

/// Counters since the start of the store.
public struct LedgerStoreStatistics: Equatable, Sendable {
    /// Database transactions committed.
    public var databaseTransactions = 0
    /// Entries of the log applied; entries replayed after a loss count again.
    public var entries = 0
    public var rows = 0
    /// Batches that met a transaction id already in the table.
    public var conflicts = 0
    /// Connections made after the first.
    public var reconnections = 0
}

/// Where the store is, all from one moment.
public struct LedgerStoreProgress: Equatable, Sendable {
    public var state = LedgerStoreState.connecting(attempts: 0, reason: nil)
    /// The last entry known to be committed by the cluster.
    public var committed = LogIndex.zero
    /// The last entry in the database. Falls when the database crashed and lost its last transactions.
    public var applied = LogIndex.zero
    /// The last entry that the database can't lose.
    public var flushed = LogIndex.zero
    /// Rows in the table of transactions.
    public var transactions = 0
    /// The table of transactions has stayed plain. Nil: the database is not reached yet, or has schema 3.
    public var lacksPartitions: Bool?
    /// An entry that deletes a whole partition is being applied, which takes seconds.
    public var isDroppingPartition = false
    /// The tables may hold a part of a snapshot, and nothing is read from them.
    public var isPartial = false
    /// How far the pieces of a snapshot are, in words.
    public var installation: String?
    public var statistics = LedgerStoreStatistics()
    /// Of the background step under way; nil: there is none.
    public var migration: BackgroundProgress?
    /// The database may hold alerts or labels of entries up to here that nobody has been told of.
    var alerts = LogIndex.zero

    /// With more entries missing, reads would wait too long.
    package static let lagMaximum = 2_000

    /// What this store has found wrong with its database, until a repair or a snapshot.
    package internal(set) var fault: StoreFault?
    /// Whether the store has found, at any time since its start, that the database fits the log.
    package internal(set) var hasFitted = false
    /// Why the database did not fit the log at the last look; nil if it did, or could not be reached.
    package internal(set) var misfit: String?
    /// The `Timeline.root` that the database had when the store connected.
    package internal(set) var rootTimeline: String?
    /// The last internal error of PostgreSQL that the reading of a piece has met.
    var lastInternalError: String?
    /// Which session keeps a `TableChange` waiting, in words.
    package internal(set) var lockWait: String?

    /// Why entries can't be applied although the server takes connections, as with a full disk; nil if they can.
    public var obstacle: String? { stuck.flatMap { applied <= $0.at && lag > 0 ? $0.reason : nil } }
    var stuck: Stuck?

    struct Stuck: Equatable {
        let at: LogIndex
        let reason: String
    }

    /// Committed entries that the database does not have yet.
    public var lag: Int { committed > applied ? committed.distance(from: applied) : 0 }

    /// Why nothing will ever be applied again, if so.
    var finalError: LedgerStoreError? {
        switch state {
        case .failed(let error): error
        case .closed: .closed
        case .connecting, .ready, .installing, .lost: nil
        }
    }
}

/// A value that many threads read, and that callers can wait on, each until its deadline. Bounded.
///
/// No caller is resumed under the lock. That takes its task's own lock, which a cancellation holds while it waits for
/// this one.
package final class Observed<Value: Sendable>: Sendable {
    private typealias Resumption = @Sendable () -> Void

    private struct Waiter: Sendable {
        /// Nil if the caller goes on waiting.
        let look: @Sendable (Value) -> Resumption?
        let fail: @Sendable (any Error) -> Void
    }

    private struct State: Sendable {
        var value: Value
        var waiters: [UInt64: Waiter] = [:]
        var nextNumber: UInt64 = 0
    }

    private let limit: Int
    private let state: Mutex<State>

    package init(_ value: Value, waiterLimit: Int) {
        limit = waiterLimit
        state = Mutex(State(value: value))
    }

    var current: Value { state.withLock { $0.value } }

    /// Changes what nobody waits for.
    func withLock<Result>(_ body: (inout Value) -> Result) -> Result { state.withLock { body(&$0.value) } }

    package func update<Result>(_ change: (inout Value) -> Result) -> Result {
        var due: [Resumption] = []
        defer { for resume in due { resume() } }
        return state.withLock { state in
            let result = change(&state.value)
            for (number, waiter) in state.waiters {
                guard let resume = waiter.look(state.value) else { continue }
                state.waiters[number] = nil
                due.append(resume)
            }
            return result
        }
    }

    /// Waits until `outcome` has one.
    ///
    /// - Parameter lateness: the error at the deadline.
    package func wait<Outcome: Sendable>(
        deadline: ContinuousClock.Instant,
        lateness: @escaping @Sendable (Value) -> LedgerStoreError,
        until outcome: @escaping @Sendable (Value) -> Result<Outcome, LedgerStoreError>?
    ) async throws -> Outcome {
        if let outcome = outcome(current) { return try outcome.get() }
        let number = state.withLock { state in
            defer { state.nextNumber += 1 }
            return state.nextNumber
        }
        let alarm = Task { [weak self] in
            try await Task.sleep(until: deadline, clock: .continuous)
            if let self { fail(number, lateness(current)) }
        }
        defer { alarm.cancel() }
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                let waiter = Waiter(
                    look: { value in
                        guard let outcome = outcome(value) else { return nil }
                        return { continuation.resume(with: outcome) }
                    }, fail: { continuation.resume(throwing: $0) })
                func failure(_ error: any Error) -> Resumption { { waiter.fail(error) } }
                let resume = state.withLock { state -> Resumption? in
                    if let resume = waiter.look(state.value) { return resume }
                    if ContinuousClock.now >= deadline { return failure(lateness(state.value)) }
                    if Task.isCancelled { return failure(CancellationError()) }
                    guard state.waiters.count < limit else {
                        return failure(LedgerStoreError.tooManyWaiters(limit: limit))
                    }
                    state.waiters[number] = waiter
                    return nil
                }
                resume?()
            }
        } onCancel: {
            fail(number, CancellationError())
        }
    }

    private func fail(_ number: UInt64, _ error: any Error) {
        state.withLock { $0.waiters.removeValue(forKey: number) }?.fail(error)
    }
}
