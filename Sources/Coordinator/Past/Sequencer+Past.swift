import Basics
import Ledger
import Logging
import Raft
import Synchronization

extension Sequencer {
    /// Identifies the imported labels that the state has. Memory does not keep the times of labels, so a look-up of
    /// labelled payments counts only if no past was taken since it began.
    struct PastMark: Sendable, Equatable {
        let term: Term
        let sequence: UInt64
    }

    /// Takes an imported batch as one entry, after a look-up of what memory does not cover.
    func take(_ next: QueuedProposal, _ past: ProposedPast, term: Term) throws {
        let labels = past.labels.map(\.label)
        let mark = PastMark(term: term, sequence: lastPastSequence)
        let needsIDs = state.needsLookUp(ProposedGroup(records: past.records, mayBeKnown: true))
        var stored = labels.isEmpty ? KnownPayments() : payments(of: next)
        if let found = stored, !labels.isEmpty, next.pastMark != mark, !state.isComplete(found, for: labels) {
            stored = nil
        }
        guard let stored, !needsIDs || next.known != nil else {
            let deletions = publishedLifecycle.withLock { $0.deletions }
            if next.payments != nil, next.deletions != deletions { hasVoidLookUp.store(true, ordering: .relaxed) }
            // Most labels are about older payments, so the first look-up does not wait for the batch before.
            let waits = next.payments != nil || deletions > 0
            return lookUp(next) { [database, folded] proposal in
                (proposal.deletions, proposal.sealingKey, proposal.pastMark) = (deletions, nil, waits ? mark : nil)
                if needsIDs { proposal.known = try await database.lookUp(ids: past.records.map(\.id), keys: []) }
                guard !labels.isEmpty else { return }
                proposal.payments = try await database.payments(
                    labels.map(\.id), atLeast: waits ? folded : .zero, deadline: .now + Self.lookUpPatience)
            }
        }
        let known = next.known ?? KnownDuplicates.none
        guard !needsIDs || state.isCovered(by: known), labels.isEmpty || state.isCovered(by: stored, labels) else {
            return next.reply(.refused(.lookUpUnavailable))
        }
        do throws(LedgerError) {
            let now = wallClockMicroseconds()
            let taken = try state.takePast(
                past, known: known, stored: stored, nowMicroseconds: now, sealer: sealer, judge: judge)
            let replies = [(reply: next.reply, outcome: ProposalOutcome.past(taken.outcome))]
            if taken.command != nil { lastPastSequence = sequence + 1 }
            // A label may be about a payment that came live, and then closes its alert like any other.
            let closing =
                taken.outcome.labels == 0
                ? [] : state.reviewsThatClose(alertsOf: labels, labels.map { _ in .unchanged }, known: stored)
            guard !closing.isEmpty else { return conclude(taken, replies, term: term) }
            conclude(taken, [], term: term)
            let closed = try state.takeReviews(closing, known: stored, nowMicroseconds: now, sealer: sealer)
            conclude(closed, replies, term: term)
        } catch {
            logger.error("refused a past that can't be opened", metadata: ["error": "\(error)"])
            next.reply(.refused(.unreadable))
        }
    }
}
