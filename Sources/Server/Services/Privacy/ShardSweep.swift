import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Raft

/// Searches one shard of the state's records, and proposes a `RecordSweep` for each part of what it finds.
struct ShardSweep {
    /// Few enough that payments wait for the entry no longer than a few milliseconds.
    private static let recordsOfStep = 500

    let shard: Int
    /// Where the search goes on; nil at the beginning.
    private var next: RecordKey?

    init(shard: Int) { self.shard = shard }

    /// Gives way to decisions by itself. True at the end of the shard.
    ///
    /// - Parameter erasures: see `RecordSweep.init`.
    mutating func step(for erasures: [Erasure], _ coordinator: Coordinator) async throws -> Bool {
        let share = coordinator.store.backgroundShare
        let search = try await coordinator.read { [shard] state, _ in
            SweepSearch(shard: shard, of: state, erasures: erasures)
        }
        // The first read has returned only after the commit of all that it saw.
        let index = try await coordinator.read { state, _ in state.applied }
        let step = try await onOwnThread("sweep") { [next] in
            try search.step(from: next, limit: Self.recordsOfStep, share: share)
        }
        // The search has given way on its thread.
        let start = ContinuousClock.now
        let sweep = step.sweep(keeping: try await stored(among: step.doubtfulPayments, atLeast: index, coordinator))
        // A refused step comes again with the shard's next turn. That of an erasure is never refused.
        if sweep.count > 0 { try await coordinator.change(sweep) }
        try await share.giveWay(since: start)
        next = step.next
        return next == nil
    }

    private func stored(among ids: [TransactionID], atLeast index: LogIndex, _ coordinator: Coordinator) async throws
        -> Set<TransactionID>
    {
        guard !ids.isEmpty else { return [] }
        try coordinator.checkTables()
        let known = try await coordinator.store.lookUp(
            ids: ids, keys: [], atLeast: index, deadline: .now + .seconds(30))
        return Set(known.ids.keys)
    }
}
