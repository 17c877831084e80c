import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Postgres
import Raft

/// The profiles, counters and alert budgets as the stored history makes them, beside those that the cluster has.
///
/// It follows the log through PostgreSQL, and finds what a `RebuildStep` must replace. All calls block, and one thread
/// at a time makes them. It does not give way to decisions, because they use the wrong profiles until it has ended.
///
/// An error while it reads costs only the connection: the next call makes another, and goes on after the last entry.
final class ProfileRebuild: @unchecked Sendable {
    private struct TimeIsUp: Error {}

    let interrupter = PostgresInterrupter()
    /// Reading throws `CancellationError` once this is false.
    let isWanted: @Sendable () -> Bool
    /// False once an error has left an item of the history half applied. The rebuild must then begin again.
    private(set) var isSound = true

    private let store: LedgerStore
    private var connection: LedgerHistory?
    private var replay: LedgerHistoryReplay
    private var comparison = ProfileComparison()
    private let judge = Judge()
    private var budgets = AlertBudgets()
    /// The last entry that the replay has applied.
    private var reached = LogIndex.zero
    private var payments = 0
    /// The state's entry when the rebuild began.
    private let start: LogIndex
    /// The customers who were erased since then. The replay may have seen their payments, and kept their marks.
    private var erasedMeanwhile: [UInt64] = []
    private var lastErasure: UInt64
    /// The counters of that state, until the replay has their numbers.
    private var countersAtStart: Counters?

    /// - Parameter state: the node's PostgreSQL must have its entries.
    init(_ coordinator: Coordinator, beginningAt state: LedgerState, isWanted: @escaping @Sendable () -> Bool) throws {
        store = coordinator.store
        self.isWanted = isWanted
        start = state.applied
        lastErasure = state.privacy.erasureCount
        countersAtStart = state.profiles.counters
        replay = LedgerHistoryReplay(
            in: try coordinator.storageForReplay(givesWay: false),
            sealer: coordinator.sealer, merchantNames: coordinator.blindIndex)
        replay.expect(state.privacy.erasures)
    }

    /// Whether it has all that was stored at its beginning.
    var hasReplayed: Bool { reached >= start }
    /// How much of that it has, 0...1.
    var progress: Double? { connection.map { min(1, Double(payments) / Double(max(1, $0.transactions))) } }

    /// Goes on with what was stored at its beginning, and returns after the first entry beyond the deadline.
    func replay(until deadline: ContinuousClock.Instant) throws {
        do { try read(through: start, until: deadline) } catch is TimeIsUp {}
    }

    /// Takes the entries up to the state's, which PostgreSQL must have.
    func catchUp(with state: LedgerState) throws {
        expectErasures(of: state)
        try read(through: state.applied)
        replay.finishErasures()
    }

    private func read(through last: LogIndex, until deadline: ContinuousClock.Instant? = nil) throws {
        comparison.prepare(&replay.profiles)
        try withHistory { history in
            history.extend(through: last)
            if let countersAtStart { try replay.useNumbers(of: countersAtStart, at: start, history) }
            countersAtStart = nil
            var count = 0
            try history.read(after: reached, through: last) { item in
                // The history fetches whole entries, so none of its errors comes in the middle of one.
                if item.logIndex > reached, count >= 1_000 {
                    count = 0
                    guard isWanted() else { throw CancellationError() }
                    if let deadline, deadline <= .now { throw TimeIsUp() }
                }
                count += 1
                try apply(item, of: history)
                reached = item.logIndex
            }
        }
        reached = last
    }

    private func withHistory<Value>(_ work: (LedgerHistory) throws -> Value) throws -> Value {
        let history = try connection ?? store.openHistory(interrupter: interrupter)
        history.share = .unlimited
        connection = history
        do {
            return try work(history)
        } catch let error as PostgresError {
            connection = nil
            throw error
        }
    }

    private func expectErasures(of state: LedgerState) {
        replay.expect(state.privacy.erasures)
        erasedMeanwhile += state.privacy.erasures.drop { $0.number <= lastErasure }.flatMap(\.userKeys)
        lastErasure = state.privacy.erasureCount
    }

    /// The records of one shard that differ from the state's, with which it must have caught up.
    func replacements(inShard shard: Int, of state: LedgerState) throws -> [RecordReplacement] {
        try comparison.replacements(
            inShard: shard, of: state.records, by: &replay.profiles, erasedUsers: erasedMeanwhile)
    }

    /// Writes its changed records, so that the next comparison has little to look through.
    func flush() throws { try replay.profiles.records.flush() }

    /// Catches up and compares in one go, because payments wait. Nil if that is too much for one step.
    func lastStep(after state: LedgerState, maximumBytes: Int) throws -> RebuildStep? {
        let isCaughtUp = try withHistory { history in
            guard let items = try history.items(after: reached, through: state.applied) else { return false }
            comparison.prepare(&replay.profiles)
            expectErasures(of: state)
            for item in items { try apply(item, of: history) }
            return true
        }
        guard isCaughtUp else { return nil }
        replay.finishErasures()
        reached = state.applied
        var records: [RecordReplacement] = []
        for shard in 0..<RecordKey.shardCount {
            records += try replacements(inShard: shard, of: state)
        }
        let step = RebuildStep(
            records, comparedWith: state, ending: replay.profiles, budgets: budgets, hasPayments: replay.hasPayments)
        return step.byteCount <= maximumBytes ? step : nil
    }

    private func apply(_ item: LedgerHistoryItem, of history: LedgerHistory) throws {
        isSound = false
        try replay.apply(item, of: history, charging: &budgets, by: judge)
        if case .transaction = item { payments += 1 }
        isSound = true
    }
}
