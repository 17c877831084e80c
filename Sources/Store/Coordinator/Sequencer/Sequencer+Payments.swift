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
        let forgotten = forgottenIDs.madeBefore(in: state, now: clock.agreedTime)
        let areDecisions = queue.isTurnOfDecisions
        let maximumRecords = queue.maximumRecords(at: clock.monotonic())
        while let next = queue.first {
            guard case .groups(let own) = next.proposal, next.isDecisions == areDecisions else { break }
            records += next.proposal.recordCount
            bytes += next.proposal.byteCount
            if let first = proposals.first, first.goesAlone || next.goesAlone { break }
            if !proposals.isEmpty, records > maximumRecords || bytes > limits.bytesPerEntry { break }
            if own.contains(where: { state.needsLookUp($0, forgottenBefore: forgotten) }) {
                // A proposal with a lookup result is taken alone. Those before it come first, to keep the order.
                guard proposals.isEmpty else { break }
                queue.removeFirst()
                (records, bytes) = (0, 0)
                guard let known = next.known else {
                    // While the proposal is out of the queue, a copy of it may be taken.
                    var repetition = next
                    repetition.proposal = next.proposal.markedAsRepetition()
                    lookUp(
                        LookUp(ids: own.flatMap { $0.records.map(\.id) }, keys: own.flatMap(\.allKeys)), for: repetition
                    )
                    continue
                }
                if state.isCovered(by: known) { return try take([next], groups: own, known: known, term: term) }
                // PostgreSQL does not yet have everything that memory has forgotten, so the client must try again
                // later.
                next.reply(.refused(.lookUpUnavailable))
                continue
            }
            queue.removeFirst()
            proposals.append(next)
            groups.append(contentsOf: own)
        }
        if !proposals.isEmpty { try take(proposals, groups: groups, known: .none, term: term) }
    }

    private func take(
        _ proposals: [QueuedProposal], groups: [ProposedGroup], known: KnownDuplicates, term: Term
    ) throws {
        let taken: Taken<[GroupOutcome]>
        do throws(LedgerError) {
            taken = try state.propose(
                groups, known: known, nowMicroseconds: now, sealer: sealer, judge: judge)
        } catch {
            guard let unreadable = error.group else { throw error }
            return try takeWithout(groupAt: unreadable, proposals, known: known, term: term, because: error)
        }
        conclude(taken, .groups(taken.outcome), of: proposals, term: term)
    }

    /// Refuses only the request whose body can't be decrypted, and takes the others.
    private func takeWithout(
        groupAt position: Int, _ proposals: [QueuedProposal], known: KnownDuplicates, term: Term,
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
        if !others.isEmpty { try take(others, groups: groups, known: known, term: term) }
    }
}
