import Basics
package import Coordinator
import Ledger
import LedgerStore
package import Raft
import RaftLog
import Synchronization

/// Reads all decisions in the log's order, page by page.
///
/// PostgreSQL has no exact index by that order, because it would slow down every payment. So the feed reads the log
/// itself, whose end is in memory. It does not hold back compaction: where the log lacks an entry, or may have payments
/// that are deleted, the feed reads this node's tables to their end and then returns to the log.
package final class DecisionFeed: Sendable {
    package struct Page: Sendable {
        package let decisions: [OutgoingDecision]
        /// This page and the earlier ones have all decisions through this entry.
        package let through: LogIndex
        /// When the first decision was made, since 1970 UTC.
        package let oldestMicroseconds: Int64?
    }

    private struct State {
        var done: LogIndex
        /// Nil while the feed reads the log.
        var history: LedgerHistory?
        var place = LedgerHistory.Place()
    }

    private static let pageBytes = 2 << 20
    /// The shortest period of retention.
    private static let dayMicroseconds: Int64 = 86_400_000_000

    private let coordinator: Coordinator
    private let state: Mutex<State>

    package init(_ coordinator: Coordinator, after index: LogIndex) {
        self.coordinator = coordinator
        state = Mutex(State(done: index))
    }

    /// Call it only if the node has applied an entry after the last page. After an error, make a new feed.
    package func next() async throws -> Page {
        try await onOwnThread("decisions") { [self] in
            try state.withLock { state in
                let page = if let page = try readLog(state) { page } else { try readTables(&state) }
                state.done = page.through
                return page
            }
        }
    }

    /// Nil if the tables must serve.
    private func readLog(_ state: State) throws -> Page? {
        guard state.history == nil,
            let entries = try? coordinator.appliedEntries(after: state.done, maxBytes: Self.pageBytes),
            let last = entries.last
        else { return nil }
        var decisions: [PlacedDecision] = []
        for entry in entries where entry.kind == .command {
            decisions += PlacedDecision.all(in: try Command.decode(entry.payload), at: entry.index)
        }
        if let time = decisions.first?.acceptedAtMicroseconds, mayHaveUnknownDeletions(since: time) { return nil }
        // After a rotation only the tables have the bodies under the new key.
        return try? page(decisions, through: last.index)
    }

    private func readTables(_ state: inout State) throws -> Page {
        try coordinator.checkTables()
        if state.history == nil {
            state.history = try coordinator.store.openDecisionHistory()
            state.place = LedgerHistory.Place(after: state.done)
        }
        let history = state.history!
        guard let decisions = try history.nextDecisions(&state.place) else {
            throw LedgerStoreError.notAppliedInTime(index: state.done.next, applied: history.through)
        }
        let through = LogIndex(state.place.done)
        if through >= history.through { state.history = nil }
        return try page(decisions, through: through)
    }

    /// Retention names no payments, and the ledger keeps only the newest erasures.
    private func mayHaveUnknownDeletions(since time: Int64) -> Bool {
        let privacy = coordinator.known(\.privacy)
        if let oldest = privacy.erasures.first, oldest.number > 1, oldest.timeMicroseconds >= time { return true }
        return privacy.deletions > 0 && coordinator.clock.now - time > Self.dayMicroseconds
    }

    /// Leaves out the payments of customers who were erased afterwards, and those that have expired.
    private func page(_ decisions: [PlacedDecision], through: LogIndex) throws -> Page {
        let oldest = decisions.first?.acceptedAtMicroseconds
        let deleted = DeletedPayments(coordinator.known(\.privacy), since: oldest ?? .max, at: coordinator.clock.now)
        var outgoing: [OutgoingDecision] = []
        outgoing.reserveCapacity(decisions.count)
        for decision in decisions
        where !deleted.contains(paymentOf: decision.userKey, at: decision.acceptedAtMicroseconds) {
            let payment = try coordinator.open(decision.body, of: decision.id)
            let reasons = try decision.reasons.opened(for: decision.id, coordinator.sealer)
            outgoing.append(OutgoingDecision(decision, reasons: reasons, about: payment))
        }
        return Page(decisions: outgoing, through: through, oldestMicroseconds: oldest)
    }
}
