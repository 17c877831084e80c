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
final class ProfileRebuild: @unchecked Sendable {
    private let history: LedgerHistory
    private let isWanted: @Sendable () -> Bool
    private var replay: LedgerHistoryReplay
    private var comparison = ProfileComparison()
    private let judge = Judge()
    private var budgets = AlertBudgets()
    private var reached = LogIndex.zero
    /// The replay may have seen the payments of a customer who is erased while it runs, so it erases too. This is the
    /// number of the last erasure that it has made, or that came before it.
    private var erasuresMade: UInt64
    private var erasedMeanwhile: [UInt64] = []

    /// Replays all that is stored. Throws `CancellationError` once it is not wanted any more.
    ///
    /// - Parameter erasures: those that the node's PostgreSQL has applied.
    init(
        _ coordinator: Coordinator, erasures: [Erasure], interrupter: PostgresInterrupter,
        isWanted: @escaping @Sendable () -> Bool
    ) throws {
        history = try coordinator.store.openHistory(interrupter: interrupter)
        history.share = .unlimited
        self.isWanted = isWanted
        replay = LedgerHistoryReplay(
            configuration: coordinator.capacitiesForReplay, in: coordinator.storageForReplay(givesWay: false),
            sealer: coordinator.sealer,
            merchantNames: coordinator.blindIndex)
        erasuresMade = erasures.last?.number ?? 0
        try read(through: history.through, [])
        for erasure in erasures { try removePayee(of: erasure) }
    }

    /// Transfers to an erased customer stay stored, so the replay has made that account again.
    private func removePayee(of erasure: Erasure) throws {
        let keys = erasure.userKeys.filter { key in
            replay.profiles[user: key] == nil
                && replay.profiles[account: key]?.lastMicroseconds ?? .max <= erasure.timeMicroseconds
        }
        replay.profiles.removeUsers(keys)
        try replay.profiles.records.flushIfFull()
    }

    /// Takes the entries up to the state's, which PostgreSQL must have.
    func catchUp(with state: LedgerState) throws {
        try read(through: state.applied, state.privacy.erasures)
        erase(state.privacy.erasures, before: .max)
    }

    private func read(through last: LogIndex, _ erasures: [Erasure]) throws {
        comparison.prepare(&replay.profiles)
        history.extend(through: last)
        var count = 0
        try history.read(after: reached, through: last) { item in
            count += 1
            if count.isMultiple(of: 1_000), !isWanted() { throw CancellationError() }
            try take(item, erasures)
        }
        reached = last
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
        guard let items = try history.items(after: reached, through: state.applied) else { return nil }
        comparison.prepare(&replay.profiles)
        for item in items { try take(item, state.privacy.erasures) }
        erase(state.privacy.erasures, before: .max)
        reached = state.applied
        var records: [RecordReplacement] = []
        for shard in 0..<Records.shardCount {
            records += try replacements(inShard: shard, of: state)
        }
        let step = RebuildStep(
            records, comparedWith: state, ending: replay.profiles, budgets: budgets, hasPayments: replay.hasPayments)
        return step.byteCount <= maximumBytes ? step : nil
    }

    private func take(_ item: LedgerHistoryItem, _ erasures: [Erasure]) throws {
        if case .transaction(let payment) = item { erase(erasures, before: payment.acceptedAtMicroseconds) }
        try replay.take(item, of: history) { moment, replay in
            if let terms = replay.registry.alertTerms(at: moment.transaction.acceptedAtMicroseconds) {
                judge.charge(&budgets, terms, for: moment, replay.registry)
            }
            return moment.transaction.ruling
        }
        if case .change = item, replay.registry.alertLimit == nil { budgets = AlertBudgets() }
    }

    /// - Parameter erasures: their numbers have no gaps.
    private func erase(_ erasures: [Erasure], before time: Int64) {
        guard let newest = erasures.last?.number, newest > erasuresMade else { return }
        for erasure in erasures.suffix(Int(newest - erasuresMade)).prefix(while: { $0.timeMicroseconds < time }) {
            replay.profiles.removeUsers(erasure.userKeys)
            erasedMeanwhile += erasure.userKeys
            erasuresMade = erasure.number
        }
    }
}
