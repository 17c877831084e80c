import Basics
import Ledger
import Logging
import Raft

extension Sequencer {
    /// Takes as many waiting groups as one entry may hold.
    func takeGroups(term: Term) throws {
        var proposals: [QueuedProposal] = []
        var groups: [ProposedGroup] = []
        var records = 0
        var bytes = 0
        let areDecisions = queue.isTurnOfDecisions
        let maximumRecords = queue.maximumRecords(at: clock.monotonic())
        while let next = queue.first {
            guard case .groups(let own) = next.proposal, next.isDecisions == areDecisions else { break }
            records += next.proposal.recordCount
            bytes += next.proposal.byteCount
            if let first = proposals.first, first.goesAlone || next.goesAlone { break }
            if !proposals.isEmpty, records > maximumRecords || bytes > limits.bytesPerEntry { break }
            queue.removeFirst()
            proposals.append(next)
            groups.append(contentsOf: own)
        }
        if !proposals.isEmpty { try take(proposals, groups: groups, term: term) }
    }

    private func take(
        _ proposals: [QueuedProposal], groups: [ProposedGroup], term: Term
    ) throws {
        let taken: Taken<[GroupOutcome]>
        do throws(LedgerError) {
            taken = try state.propose(
                groups, nowMicroseconds: now, sealer: sealer, judge: judge)
        } catch {
            guard let unreadable = error.group else { throw error }
            return try takeWithout(groupAt: unreadable, proposals, term: term, because: error)
        }
        conclude(taken, .groups(taken.outcome), of: proposals, term: term)
    }

    /// Refuses only the request whose body can't be decrypted, and takes the others.
    private func takeWithout(
        groupAt position: Int, _ proposals: [QueuedProposal], term: Term,
        because error: LedgerError
    ) throws {
        logger.error("refused what can't be opened", metadata: ["error": "\(error)"])
        var others: [QueuedProposal] = []
        var groups: [ProposedGroup] = []
        var first = 0
        for proposal in proposals {
            guard case .groups(let own) = proposal.proposal else {
                preconditionFailure("only groups are taken together")
            }
            if (first..<first + own.count).contains(position) {
                proposal.reply(.refused(.unreadable))
            } else {
                others.append(proposal)
                groups.append(contentsOf: own)
            }
            first += own.count
        }
        if !others.isEmpty { try take(others, groups: groups, term: term) }
    }
}
