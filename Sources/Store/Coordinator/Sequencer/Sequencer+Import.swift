import Basics
import Ledger
import Logging
import Raft

/// Proposes the batches of imports.
///
/// An import may store a payment again that was deleted, but the state's index still has the ids of deleted payments for
/// a while. Only PostgreSQL knows which are gone, so such a batch needs a look-up of its ids. A batch with labels also
/// needs a look-up of their payments: see `LookUps`.
extension Sequencer {
    /// What the state was like when the look-up for an imported batch began.
    struct ImportLookUp: Sendable {
        /// The mark changes with the leader and with each import that it proposes. While it stays the same, a deleted
        /// payment can be stored again only after a sweep, so the answer to a look-up of ids still holds.
        struct Mark: Sendable, Equatable {
            let term: Term
            let sequence: UInt64
        }

        let mark: Mark
        let mayBeDeleted: Set<TransactionID>
        let deletions: UInt64
        /// Whether the look-up waits until the database has all applied entries.
        let waits: Bool
    }

    /// Proposes an imported batch as one entry, after a look-up of what memory does not cover.
    func proposeImport(_ batch: ProposedImport, of next: QueuedProposal, term: Term) throws {
        let labels = batch.labels.map(\.label)
        let mark = ImportLookUp.Mark(term: term, sequence: lastImportSequence)
        let mayBeDeleted = state.mayBeDeleted(among: batch.records)
        let hasIDs = mayBeDeleted.isEmpty || (next.known != nil && next.imported?.mark == mark)
        let answer = storedPayments(labelledBy: labels, of: next)
        guard hasIDs, !answer.isMissing else {
            var next = next
            // Most labels are about older payments, so the first look-up does not wait for the batch before.
            let waits = next.stored != nil || state.privacy.deletions > 0
            // The database can't have what is not committed yet.
            next.imported = ImportLookUp(
                mark: mark, mayBeDeleted: speculations.isEmpty ? mayBeDeleted : [], deletions: state.privacy.deletions,
                waits: waits)
            return lookUp(
                LookUp(ids: Array(mayBeDeleted), payments: labels.map(\.id), atLeast: waits ? lastApplied : .zero),
                for: next
            )
        }
        let known = next.known ?? KnownDuplicates.none
        guard case .valid(let stored) = answer else {
            return next.reply(.refused(.lookUpUnavailable))
        }
        let deleted = mayBeDeleted.intersection(next.imported?.mayBeDeleted ?? []).subtracting(known.ids.keys)
            .filter { !state.wasStored($0, afterDeletions: next.imported?.deletions ?? .max) }
        do throws(LedgerError) {
            let before = state.completing(stored)
            let update = try state.proposeImport(
                batch, deleted: deleted, stored: before, nowMicroseconds: now, sealer: sealer, judge: judge)
            let after = before.after(update.command)
            var closing: [ProposedReview] = []
            if case .import(_, let entry)? = update.command {
                lastImportSequence = sequence + 1
                // A label may be about a payment that came live, and then closes its alert like any other.
                let news = Set(entry.labels.lazy.map(\.label).filter { $0.verdict != $0.previous }.map(\.id))
                closing = state.reviewsThatClose(
                    alertsOf: labels, labels.map { news.contains($0.id) ? .changed : .unchanged }, known: after)
            }
            try replicate(update, .import(update.outcome), of: [next], closing: closing, known: after, term: term)
        } catch {
            logger.error("refused an import that can't be opened", metadata: ["error": "\(error)"])
            next.reply(.refused(.unreadable))
        }
    }

    /// An answer that has not waited for the latest entries counts only if they can't have changed it.
    private func storedPayments(labelledBy labels: [ProposedLabel], of proposal: QueuedProposal) -> LookUps.Answer {
        guard !labels.isEmpty else { return .valid(KnownPayments()) }
        let answer = storedPayments(labels.map(\.id), of: proposal)
        if proposal.imported?.waits == true { return answer }
        if case .valid(let found) = answer, state.isComplete(found, for: labels) { return answer }
        return .missing
    }
}
