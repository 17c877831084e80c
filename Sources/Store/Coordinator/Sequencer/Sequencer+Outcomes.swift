import Basics
import DequeModule
import Ledger
import Logging
import Raft
import Security

/// Proposes the outcomes that have found no entry of payments to share.
///
/// Outcomes of `RecentPayments` share one entry. Outcomes of older payments need a look-up first, as labels do.
extension Sequencer {
    /// Proposes the outcomes at the head of the queue.
    func proposeOutcomes(term: Term) {
        var proposals: [QueuedProposal] = []
        var reports: [OutcomeReport] = []
        var known = KnownPayments(through: lastApplied)
        var bytes = 0
        while let next = queue.first, case .outcomes(let own) = next.proposal {
            bytes += next.proposal.byteCount
            if let first = proposals.first {
                let fits = reports.count + own.count <= limits.recordsPerEntry && bytes <= limits.bytesPerEntry
                guard fits, !first.goesAlone, !next.goesAlone, !repeatsRequest(next, after: proposals) else { break }
            }
            guard addRecentPayments(of: own, to: &known) else {
                guard proposals.isEmpty else { break }
                return proposeAfterLookUp(queue.removeFirst(), own, term: term)
            }
            proposals.append(queue.removeFirst())
            reports += own
        }
        proposeEntry(ofOutcomes: reports, from: proposals, known: known, term: term)
    }

    /// Whether the proposal's number has been answered or is among `proposals`. Such a proposal stays in the queue, and
    /// gets the first answer when it reaches the head.
    func repeatsRequest(_ next: QueuedProposal, after proposals: [QueuedProposal]) -> Bool {
        guard let request = next.request else { return false }
        return state.firstAnswer(to: request, nowMicroseconds: now) != nil
            || proposals.contains { $0.request?.value == request.value }
    }

    /// Adds the reports' payments to `known`. Returns false if one of them needs a look-up.
    private func addRecentPayments(of reports: [OutcomeReport], to known: inout KnownPayments) -> Bool {
        // `RecentPayments` has only what is committed.
        guard speculations.isEmpty else { return false }
        return recentPayments.add(reports.map(\.id), to: &known).allSatisfy { state.fingerprint(of: $0) == nil }
    }

    private func proposeAfterLookUp(_ next: QueuedProposal, _ reports: [OutcomeReport], term: Term) {
        let ids = reports.map(\.id)
        switch storedPayments(ids, of: next) {
        case .missing: lookUp(LookUp(payments: ids, atLeast: lastApplied), for: next)
        case .valid(let known):
            proposeEntry(ofOutcomes: reports, from: [next], known: known, term: term)
        case .behind: next.reply(.refused(.lookUpUnavailable))
        }
    }

    private func proposeEntry(
        ofOutcomes reports: [OutcomeReport], from proposals: [QueuedProposal], known: KnownPayments,
        term: Term
    ) {
        queue.sharedOutcomesAt = reports.count > 1 ? clock.monotonic() : nil
        do throws(LedgerError) {
            let update = try state.proposeOutcomes(
                reports, known: known, nowMicroseconds: now, sealer: sealer)
            let closing = state.reviewsThatClose(alertsOf: reports, update.outcome, known: known, sealer: sealer)
            try replicate(update, .outcomes(update.outcome), of: proposals, closing: closing, known: known, term: term)
        } catch {
            guard proposals.count == 1 else { return queue.separate(proposals) }
            logger.error("refused outcomes of what can't be opened", metadata: ["error": "\(error)"])
            proposals[0].reply(.refused(.unreadable))
        }
    }
}
