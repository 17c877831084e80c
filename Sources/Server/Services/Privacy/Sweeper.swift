import Basics
package import Coordinator
import Ledger
import LedgerStore
import Logging
import Raft
import Synchronization

/// The leader's passes over stored rows: resealing after a change of the key, and retention.
///
/// It finds the next range in its own PostgreSQL and proposes a small entry. Every node then changes its own rows at that
/// entry, so their digests stay equal.
package struct Sweeper {
    private static let retentionInterval = Duration.seconds(3_600)
    private static let dropTimeout = Duration.seconds(60)

    private let coordinator: Coordinator
    private let rowsPerSecond: Int
    private var pass: RetentionPass?

    private struct RetentionPass {
        let policy: RetentionPolicy
        var holds: Int
        let start = ContinuousClock.now
        /// Whole partitions go first. This is the last id of the last one.
        var dropped: TransactionID?
        var hasPartitionsLeft = true
        /// Nil after the end.
        var place: Expiry.Place? = .start
        var deleted = 0
    }

    package init(_ coordinator: Coordinator, rowsPerSecond: Int) {
        self.coordinator = coordinator
        self.rowsPerSecond = rowsPerSecond
    }

    /// Few enough that payments wait for the applier no longer than a moment.
    private var rowsPerStep: Int { min(max(rowsPerSecond / 10, 1), 2_000) }

    /// Takes one step of each pass that is under way, and rests for its share of time. False if there was none.
    package mutating func step() async throws -> Bool {
        guard coordinator.sequencer.notices.term != nil else {
            pass = nil
            return false
        }
        let start = ContinuousClock.now
        let rows = [try await coordinator.keys.reseal(rows: rowsPerStep), try await expire()].compactMap(\.self)
        guard !rows.isEmpty else { return false }
        try await coordinator.store.backgroundShare.giveWay(
            since: start, period: .milliseconds(max(5, 1_000 * rows.reduce(0, +) / rowsPerSecond)))
        return true
    }

    /// Returns the number of rows; nil if there is nothing to do. A new policy or a released hold begins a new pass at once.
    private mutating func expire() async throws -> Int? {
        let (privacy, purges) = coordinator.known { ($0.privacy, $0.purges) }
        // A restored cluster may be there to look at the past.
        guard let policy = privacy.retention, coordinator.backups.isPaused == false,
            coordinator.clock.standing == .agreed, coordinator.futureLogTime == nil
        else {
            pass = nil
            return nil
        }
        var pass = pass ?? RetentionPass(policy: policy, holds: privacy.holds.count)
        let isDue =
            pass.place == nil && (.now - pass.start > Self.retentionInterval || privacy.holds.count < pass.holds)
        if pass.policy != policy || isDue { pass = RetentionPass(policy: policy, holds: privacy.holds.count) }
        pass.holds = max(pass.holds, privacy.holds.count)
        defer { self.pass = pass }
        guard let place = pass.place else { return nil }

        let (store, now) = (coordinator.store, coordinator.clock.now)
        let query = ExpiryQuery(policy, heldUsers: privacy.heldUsers, at: now, after: place)
        /// Nil if the policy or the holds have changed meanwhile, or the log's time is ahead of the clocks.
        func delete(_ scope: Expiry.Scope) async throws -> LogIndex? {
            if coordinator.sequencer.hasVoidLookUp.exchange(false, ordering: .relaxed) {
                try await Task.sleep(for: .milliseconds(100))
            }
            let expiry = Expiry(policy: policy, heldUsers: privacy.heldUsers, scope: scope)
            let made = try await coordinator.change(PrivacyChange.expire(expiry))
            guard made.outcome != .changed else { return LogIndex(made.index) }
            try await Task.sleep(for: .milliseconds(100))
            return nil
        }
        if pass.hasPartitionsLeft, !coordinator.members.contains(where: { purges.report(of: $0).lacksPartitions }) {
            try await store.waitUntilApplied(coordinator.foldedIndex, deadline: .now + Self.dropTimeout)
            // If the search for a partition fails, rows are deleted until the next pass.
            pass.hasPartitionsLeft = false
            if let ids = try await store.expiredPartition(query, after: pass.dropped) {
                pass.hasPartitionsLeft = true
                guard let index = try await delete(.partition(ids)) else { return 0 }
                pass.dropped = ids.upperBound
                try await store.waitUntilApplied(index, deadline: .now + Self.dropTimeout)
                coordinator.logger.notice("an expired partition is dropped", metadata: ["through": "\(ids.upperBound)"])
                return 0
            }
        }
        let scan = try await store.scanExpiry(query, limit: rowsPerStep, atLeast: coordinator.foldedIndex)
        let rows = scan.expired.count + (try await store.expiredDeadLetters(policy, at: now, limit: 1_000))
        if rows > 0 {
            guard try await delete(.rows(after: place, through: scan.last ?? place, count: UInt32(rows))) != nil else {
                return 0
            }
        }
        pass.deleted += rows
        pass.place = scan.last ?? (rows > 0 ? place : nil)
        if pass.place == nil, pass.deleted > 0 {
            coordinator.logger.notice("expired rows are deleted", metadata: ["rows": "\(pass.deleted)"])
        }
        return rows
    }
}
