import Basics
import DequeModule
package import Ledger
import LedgerStore
import Raft

/// Decides which of the waiting proposals make the next entry, and when.
///
/// A customer waits for a decision, so decisions go first. Any other proposal lets them pass for `yieldMilliseconds`, and
/// then gets every second entry. Among these others, labels, reviews and changes pass batches: one such request queues
/// several times, for its look-up, its entry and its audit record, and would meet a batch each time.
/// Proposals that must keep their order never wait here together: see `LeaderForwarder`.
extension Sequencer {
    /// Times are on the monotonic clock, in microseconds.
    struct Turns {
        var wasOfDecisions = false
        var decisionsAt: Int64?
        /// How many proposals have passed the oldest one that is no decision.
        var passes = 0
        /// Nil unless the last entry of outcomes had several.
        var sharedOutcomesAt: Int64?
        /// How far PostgreSQL was when it last moved, while it lags.
        var databaseProgress: (applied: LogIndex, at: Int64)?
        /// See `pause`.
        var pausedUntil: Int64?
    }

    /// A PostgreSQL that applies nothing for so long is frozen, not slow.
    private static let frozenMilliseconds = 3_000

    var areDecisionsFlowing: Bool { milliseconds(since: turns.decisionsAt) < 100 }

    private func milliseconds(since time: Int64?) -> Int { time.map { Int(clock.monotonic() - $0) / 1_000 } ?? .max }

    /// Moves the proposals of the next entry to the head of the queue.
    func giveTurn() {
        if turns.pausedUntil.take() != nil, waiting.contains(where: \.endsRebuild) {
            return moveToHead { $0.endsRebuild }
        }
        let holdsRows = isHeldByPostgres()
        func isOther(_ queued: QueuedProposal) -> Bool { !queued.isDecisions && !(holdsRows && queued.proposal.isBulk) }
        let other = waiting.first(where: isOther)
        let isOthersTurn =
            other != nil && turns.wasOfDecisions && milliseconds(since: other?.queuedAt) >= limits.yieldMilliseconds
        turns.wasOfDecisions = !isOthersTurn && waiting.contains(where: \.isDecisions)
        if turns.wasOfDecisions {
            turns.decisionsAt = clock.monotonic()
            moveToHead { $0.isDecisions }
        } else if other?.proposal.isBulk == true, turns.passes < limits.passesInARow,
            let index = waiting.firstIndex(where: \.mayPass)
        {
            turns.passes += 1
            waiting.prepend(waiting.remove(at: index))
        } else {
            turns.passes = 0
            let isOutcomes = other?.proposal.isOutcomes == true
            moveToHead { isOutcomes ? $0.proposal.isOutcomes : isOther($0) }
        }
    }

    private func moveToHead(where isChosen: (QueuedProposal) -> Bool) {
        guard waiting.drop(while: isChosen).contains(where: isChosen) else { return }
        waiting = waiting.filter(isChosen) + waiting.filter { !isChosen($0) }
    }

    /// How much longer waiting proposals should wait for more; nil to take them now.
    func millisecondsToGather() -> Int? {
        guard case .leading = leadership, !waiting.isEmpty, speculations.count < limits.entriesAhead else { return nil }
        var rest = 0
        if waiting.allSatisfy(\.proposal.isOutcomes) {
            // The next decision would wait for the commit of their entry.
            if areDecisionsFlowing { rest = limits.yieldMilliseconds - milliseconds(since: turns.sharedOutcomesAt) }
        } else if lastEntry.records >= limits.recordsThatGather, turns.wasOfDecisions || !areDecisionsFlowing {
            rest = limits.gatherMilliseconds - milliseconds(since: lastEntry.atMicroseconds)
        }
        return rest > 0 && waiting.reduce(0, { $0 + $1.proposal.byteCount }) < limits.bytesThatHurry ? rest : nil
    }

    /// Whether all waiting proposals must wait longer.
    func isHeld() -> Bool {
        if let end = turns.pausedUntil, clock.monotonic() < end, !waiting.contains(where: \.endsRebuild) { return true }
        // Without the whole index, PostgreSQL must have each payment before memory forgets it.
        if isHeldByPostgres(), !state.control.hasWholeIndex || waiting.allSatisfy(\.proposal.isBulk) { return true }
        return clock.standing == .unknown || !makeRoom()
    }

    /// A slow PostgreSQL holds up proposals with many rows. One that is away does not; then only the size of the log
    /// limits them.
    private func isHeldByPostgres() -> Bool {
        guard unapplied.count > limits.recordsUnapplied else { return false }
        let applied = database.appliedIndex
        unapplied.forget(through: applied)
        guard unapplied.count > limits.recordsUnapplied, database.state == .ready else { return false }
        if turns.databaseProgress?.applied != applied { turns.databaseProgress = (applied, clock.monotonic()) }
        return !state.control.hasWholeIndex || milliseconds(since: turns.databaseProgress?.at) < Self.frozenMilliseconds
    }
}

/// The last `RebuildStep` must follow the entry that it was compared with.
extension Sequencer {
    /// Lets proposals wait until that step comes, but no longer than this. Returns when the earlier ones are committed.
    package func pause(milliseconds: Int) async throws {
        try await call { $0.turns.pausedUntil = $0.clock.monotonic() + Int64(milliseconds) * 1_000 }
        try await read { _, _ in }
    }

    package func resume() { enter(.call { $0?.turns.pausedUntil = nil }) }

    /// Takes the step before all that waits. Other proposals of its lane in the `LeaderForwarder` may be among those.
    package func resume(with step: RebuildStep) async {
        await withCheckedContinuation { continuation in
            submit(.change(author: "redoubt", step)) { _ in continuation.resume() }
        }
    }
}

extension Sequencer.QueuedProposal {
    fileprivate var mayPass: Bool { !proposal.isPayments && !proposal.isOutcomes && !proposal.isBulk }

    fileprivate var endsRebuild: Bool {
        if case .change(_, let step as RebuildStep, _) = proposal { step.end != nil } else { false }
    }
}
