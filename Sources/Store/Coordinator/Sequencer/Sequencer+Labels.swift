import Basics
import Ledger
import Logging
import Raft
import Security

/// Labels and reviews.
extension Sequencer {
    /// Nil before the lookup, and if payments were deleted since: an entry must not bring an erased one back. Nil
    /// too if one of them was amended since.
    func payments(of proposal: QueuedProposal) -> KnownPayments? {
        var known = proposal.deletions == state.privacy.deletions ? proposal.payments : nil
        if let known, state.hasAmended(known) { return nil }
        known?.distrustsClock = clock.agreedTime == nil
        return known
    }

    /// Takes the labels at the head of the queue. Labels need their payments from PostgreSQL; those without a lookup
    /// result are looked up first and return to the queue.
    func takeLabels(term: Term) throws {
        var proposals: [QueuedProposal] = []
        var (count, bytes) = (0, 0)
        // A numbered proposal is taken alone, and only after `takeNext` has looked for its first answer.
        var isNumberedDue = true
        while let next = waiting.first, case .labels(let own) = next.proposal, proposals.first?.request == nil {
            guard exchange(&isNumberedDue, with: false) || next.request == nil else { break }
            guard let known = payments(of: next) else {
                // Labels with a lookup result are taken first, to keep the order.
                guard proposals.isEmpty else { break }
                waiting.removeFirst()
                lookUp(LookUp(payments: own.map(\.id), atLeast: folded), for: next)
                continue
            }
            // The entry will hold the bodies of the payments too.
            count += own.count
            bytes += own.reduce(0) { $0 + (known.payments[$1.id]?.body.count ?? 0) }
            if !proposals.isEmpty, count > limits.recordsPerEntry || bytes > limits.bytesPerEntry { break }
            waiting.removeFirst()
            guard state.isCovered(by: known, own) else {
                // PostgreSQL does not yet have the payment or everything that memory has forgotten, so the client must
                // try again later.
                next.reply(.refused(.lookUpUnavailable))
                continue
            }
            proposals.append(next)
        }
        if !proposals.isEmpty { try take(labelsOf: proposals, term: term) }
    }

    private func take(labelsOf proposals: [QueuedProposal], term: Term) throws {
        var labels: [ProposedLabel] = []
        var known = payments(of: proposals[0]) ?? KnownPayments()
        for proposal in proposals {
            guard case .labels(let own) = proposal.proposal, let payments = proposal.payments else { continue }
            labels += own
            // The fold remembers everything in which two results can differ.
            known.payments.merge(payments.payments) { $1 }
            known.labelledAtMicroseconds.merge(payments.labelledAtMicroseconds) { $1 }
            known.through = min(known.through, payments.through)
        }
        do throws(LedgerError) {
            known = state.completing(known)
            let taken = try state.takeLabels(labels, known: known, nowMicroseconds: now, sealer: sealer)
            known = known.after(taken.command)
            let closing = state.reviewsThatClose(alertsOf: labels, taken.outcome, known: known)
            try conclude(taken, .labels(taken.outcome), of: proposals, closing: closing, known: known, term: term)
        } catch {
            guard error.group != nil else { throw error }
            logger.error("refused labels of what can't be opened", metadata: ["error": "\(error)"])
            // Take them one by one, so that only the labels of the unreadable payment are refused.
            guard proposals.count > 1 else { return proposals[0].reply(.refused(.unreadable)) }
            for proposal in proposals { try take(labelsOf: [proposal], term: term) }
        }
    }

    func take(_ next: QueuedProposal, _ reviews: [ProposedReview], term: Term) throws {
        guard let known = payments(of: next) else {
            return lookUp(LookUp(payments: reviews.map(\.id), atLeast: folded), for: next)
        }
        guard state.isCovered(by: known, reviews) else { return next.reply(.refused(.lookUpUnavailable)) }
        do throws(LedgerError) {
            let taken = try state.takeReviews(
                reviews, known: known, nowMicroseconds: now, sealer: sealer)
            conclude(taken, .reviews(taken.outcome), of: [next], term: term)
        } catch {
            guard error.group != nil else { throw error }
            logger.error("refused a review of what can't be opened", metadata: ["error": "\(error)"])
            next.reply(.refused(.unreadable))
        }
    }
}
