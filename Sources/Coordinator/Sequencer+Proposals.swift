import Basics
import DequeModule
import Ledger
import LedgerStore
import Logging
import Raft
import Synchronization

/// Orders new proposals while this node leads.
extension Sequencer {
    func takeWaiting() throws {
        guard case .leading(let term) = leadership else { return }
        removeEndedEntries(term: term)
        while !waiting.isEmpty, speculations.count < limits.entriesAhead {
            if consensus.logBytes > limits.logBytes {
                // The log may be waiting for a checkpoint before it can be compacted.
                checkpointIfDue(isUrgent: true)
                for proposal in waiting { proposal.reply(.refused(.overloaded)) }
                waiting.removeAll()
                return
            }
            guard !isHeldByPostgres(), millisecondsToGather() == nil else { return }
            try takeNext(term: term)
        }
    }

    /// Removes the entries of lists, the revocations and the requests whose end has come, before the next payments are
    /// judged. A new leader does what the one before it has not.
    private func removeEndedEntries(term: Term) {
        while speculations.count < limits.entriesAhead {
            let now = max(wallClockMicroseconds(), state.timeMicroseconds)
            if state.hasEndedAccess(at: now) {
                conclude(state.takeAccess(.expire, author: "redoubt", nowMicroseconds: now), [], term: term)
            }
            guard let removal = state.registry.removalOfEnded(at: now) else { return }
            let taken = state.takeChange(removal, author: "redoubt", nowMicroseconds: now)
            guard taken.command != nil else { return }
            conclude(taken, [], term: term)
        }
    }

    /// How much longer waiting proposals should wait for more; nil to take them now.
    func millisecondsToGather() -> Int? {
        guard case .leading = leadership, !waiting.isEmpty, speculations.count < limits.entriesAhead else { return nil }
        let passed = ContinuousClock.now - lastEntry.at
        guard lastEntry.records >= limits.recordsThatGather, passed < .milliseconds(limits.gatherMilliseconds),
            waiting.reduce(0, { $0 + $1.proposal.byteCount }) < limits.bytesThatHurry
        else { return nil }
        return max(1, limits.gatherMilliseconds - Int(passed / .milliseconds(1)))
    }

    /// A slow PostgreSQL holds up new proposals. One that is away does not; then only the size of the log limits them.
    func isHeldByPostgres() -> Bool {
        guard unapplied.count > limits.recordsUnapplied else { return false }
        unapplied.forget(through: database.appliedIndex)
        return unapplied.count > limits.recordsUnapplied && database.state == .ready
    }

    /// Takes as many waiting proposals as one entry may hold.
    private func takeNext(term: Term) throws {
        try resealWaiting()
        guard let next = waiting.first else { return }
        let now = wallClockMicroseconds()
        switch next.proposal {
        case .groups: try takeGroups(term: term)
        case .labels: try takeLabels(term: term)
        case .past(let past):
            waiting.removeFirst()
            try take(next, past, term: term)
        case .reviews(let reviews):
            waiting.removeFirst()
            try take(next, reviews, term: term)
        case .change(let author, let change, let precondition):
            waiting.removeFirst()
            if let held = state.takeRequest(for: change, if: precondition, author: author, nowMicroseconds: now) {
                return conclude(held, [(next.reply, .access(held.outcome))], term: term)
            }
            let taken = state.takeChange(change, if: precondition, author: author, nowMicroseconds: now)
            conclude(taken, [(next.reply, .change(taken.outcome))], term: term)
        case .access(let author, let change):
            waiting.removeFirst()
            let taken = state.takeAccess(change, author: author, nowMicroseconds: now)
            conclude(taken, [(next.reply, .access(taken.outcome))], term: term)
        case .outbox(let author, let changes, let precondition):
            waiting.removeFirst()
            let taken = state.takeOutbox(changes, if: precondition, author: author, nowMicroseconds: now)
            conclude(taken, [(next.reply, .outbox(taken.outcome))], term: term)
        case .audit(let batch):
            waiting.removeFirst()
            conclude(state.takeAudit(batch, nowMicroseconds: now), [(next.reply, .nothing)], term: term)
        case .lifecycle(let author, let change):
            waiting.removeFirst()
            let taken = state.takeLifecycle(
                change, members: membership.members.map(\.number), author: author, nowMicroseconds: now, sealer: sealer)
            conclude(taken, [(next.reply, .lifecycle(taken.outcome))], term: term)
        case .stream(let author, let change):
            waiting.removeFirst()
            logger.notice(
                "a partition's offset is set", metadata: ["partition": "\(change.partition)", "author": "\(author)"])
            let taken = state.takeStreamChange(change, author: author, nowMicroseconds: now)
            conclude(taken, [(next.reply, .stream(taken.outcome))], term: term)
        case .upgrade(let author, let version):
            waiting.removeFirst()
            let taken = state.takeUpgrade(to: version, author: author, nowMicroseconds: now)
            conclude(taken, [(next.reply, .nothing)], term: term)
        case .verification(let id):
            waiting.removeFirst()
            // Only changes of the fold advance its time, because the fold and PostgreSQL use it to decide which keys to
            // forget.
            let command = Command.verify(timeMicroseconds: state.timeMicroseconds, id: id)
            propose(command, undo: nil, replies: [(next.reply, .nothing)], term: term)
        }
    }

    /// Proposes the changes. If there are none, the proposal repeats an earlier one, which may not be committed yet;
    /// the answer then waits for its commit.
    func conclude<Outcome>(
        _ taken: Taken<Outcome>, _ replies: [(reply: Reply, outcome: ProposalOutcome)], term: Term
    ) {
        if let command = taken.command, let undo = taken.undo {
            propose(command, undo: undo, replies: replies, term: term)
        } else if speculations.isEmpty {
            for (reply, outcome) in replies { reply(.committed(folded, outcome)) }
        } else {
            speculations[speculations.count - 1].replies.append(contentsOf: replies)
        }
    }

    private func propose(
        _ command: Command, undo: LedgerUndo?, replies: [(reply: Reply, outcome: ProposalOutcome)], term: Term
    ) {
        sequence += 1
        lastEntry = (.now, command.rowCount)
        speculations.append(Speculation(sequence: sequence, undo: undo, records: command.rowCount, replies: replies))
        consensus.propose(command.encode(), term: term, epoch: epoch) { [self, sequence] isTaken in
            if !isTaken { enter(.refused(sequence: sequence)) }
        }
    }

    /// Splits the outcome of proposals that were taken together.
    private func replies(
        to proposals: [QueuedProposal], _ outcome: ProposalOutcome
    ) -> [(reply: Reply, outcome: ProposalOutcome)] {
        var rest = outcome
        return proposals.map { proposal in
            guard let own = rest.removeFirst(for: proposal.proposal) else { preconditionFailure("an outcome for each") }
            return (proposal.reply, own)
        }
    }

    /// Queries PostgreSQL for what memory does not cover, and queues the proposal again with the result.
    func lookUp(
        _ proposal: QueuedProposal, _ ask: @escaping @Sendable (inout QueuedProposal) async throws -> Void
    ) {
        Task { [self] in
            do {
                var answered = proposal
                try await ask(&answered)
                enter(answered)
            } catch {
                logger.warning("a look-up in PostgreSQL failed", metadata: ["error": "\(error)"])
                proposal.reply(.refused(.lookUpUnavailable))
            }
        }
    }

    // MARK: - Payments

    /// Takes as many waiting groups as one entry may hold.
    private func takeGroups(term: Term) throws {
        var proposals: [QueuedProposal] = []
        var groups: [ProposedGroup] = []
        var records = 0
        var bytes = 0
        while let next = waiting.first {
            guard case .groups(let own) = next.proposal else { break }
            records += next.proposal.recordCount
            bytes += next.proposal.byteCount
            if !proposals.isEmpty, records > limits.recordsPerEntry || bytes > limits.bytesPerEntry { break }
            if own.contains(where: state.needsLookUp) {
                // A proposal with a lookup result is taken alone. Those before it come first, to keep the order.
                guard proposals.isEmpty else { break }
                waiting.removeFirst()
                (records, bytes) = (0, 0)
                guard let known = next.known else {
                    // While the proposal is out of the queue, a copy of it may be taken.
                    lookUp(next) { [database] proposal in
                        proposal.proposal = proposal.proposal.markedAsRepetition()
                        proposal.known = try await database.lookUp(
                            ids: own.flatMap { $0.records.map(\.id) }, keys: own.compactMap(\.key))
                    }
                    continue
                }
                if state.isCovered(by: known) { return try take([next], groups: own, known: known, term: term) }
                // PostgreSQL does not yet have everything that memory has forgotten, so the client must try again
                // later.
                next.reply(.refused(.lookUpUnavailable))
                continue
            }
            waiting.removeFirst()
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
            taken = try state.take(
                groups, known: known, nowMicroseconds: wallClockMicroseconds(), sealer: sealer, judge: judge)
        } catch {
            guard let unreadable = error.group else { throw error }
            return try takeWithout(groupAt: unreadable, proposals, known: known, term: term, because: error)
        }
        conclude(taken, replies(to: proposals, .groups(taken.outcome)), term: term)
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

    // MARK: - Labels and reviews

    /// How long a lookup waits until the leader's PostgreSQL has the payment of a label or review.
    static let lookUpPatience = Duration.seconds(1)

    private func lookUpPayments(_ proposal: QueuedProposal, _ ids: [TransactionID]) {
        if proposal.payments != nil { hasVoidLookUp.store(true, ordering: .relaxed) }
        let deletions = publishedLifecycle.withLock { $0.deletions }
        lookUp(proposal) { [database, folded] proposal in
            (proposal.deletions, proposal.sealingKey) = (deletions, nil)
            proposal.payments = try await database.payments(
                ids, atLeast: folded, deadline: .now + Self.lookUpPatience)
        }
    }

    /// Nil before the lookup, and if payments were deleted since: an entry must not bring an erased one back.
    func payments(of proposal: QueuedProposal) -> KnownPayments? {
        proposal.deletions == state.lifecycle.deletions ? proposal.payments : nil
    }

    /// Takes the labels at the head of the queue. Labels need their payments from PostgreSQL; those without a lookup
    /// result are looked up first and return to the queue.
    private func takeLabels(term: Term) throws {
        var proposals: [QueuedProposal] = []
        var (count, bytes) = (0, 0)
        while let next = waiting.first, case .labels(let own) = next.proposal {
            guard let known = payments(of: next) else {
                // Labels with a lookup result are taken first, to keep the order.
                guard proposals.isEmpty else { break }
                waiting.removeFirst()
                lookUpPayments(next, own.map(\.id))
                continue
            }
            // The entry will hold the bodies of the payments too.
            count += own.count
            bytes += known.payments.values.reduce(0) { $0 + $1.body.count }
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
        var known = proposals[0].payments ?? KnownPayments()
        for proposal in proposals {
            guard case .labels(let own) = proposal.proposal, let payments = proposal.payments else { continue }
            labels += own
            // The fold remembers everything in which two results can differ.
            known.payments.merge(payments.payments) { $1 }
            known.through = min(known.through, payments.through)
        }
        do throws(LedgerError) {
            let taken = try state.takeLabels(
                labels, known: known, nowMicroseconds: wallClockMicroseconds(), sealer: sealer)
            let replies = replies(to: proposals, .labels(taken.outcome))
            let closing = state.reviewsThatClose(alertsOf: labels, taken.outcome, known: known)
            guard !closing.isEmpty else { return conclude(taken, replies, term: term) }
            conclude(taken, [], term: term)
            let closed = try state.takeReviews(
                closing, known: known, nowMicroseconds: wallClockMicroseconds(), sealer: sealer)
            conclude(closed, replies, term: term)
        } catch {
            guard error.group != nil else { throw error }
            logger.error("refused labels of what can't be opened", metadata: ["error": "\(error)"])
            // Take them one by one, so that only the labels of the unreadable payment are refused.
            guard proposals.count > 1 else { return proposals[0].reply(.refused(.unreadable)) }
            for proposal in proposals { try take(labelsOf: [proposal], term: term) }
        }
    }

    private func take(_ next: QueuedProposal, _ reviews: [ProposedReview], term: Term) throws {
        guard let known = payments(of: next) else { return lookUpPayments(next, reviews.map(\.id)) }
        guard state.isCovered(by: known, reviews) else { return next.reply(.refused(.lookUpUnavailable)) }
        do throws(LedgerError) {
            let taken = try state.takeReviews(
                reviews, known: known, nowMicroseconds: wallClockMicroseconds(), sealer: sealer)
            conclude(taken, [(next.reply, .reviews(taken.outcome))], term: term)
        } catch {
            guard error.group != nil else { throw error }
            logger.error("refused a review of what can't be opened", metadata: ["error": "\(error)"])
            next.reply(.refused(.unreadable))
        }
    }
}

extension LedgerError {
    /// The position of the group that caused the error, if it was a single one.
    fileprivate var group: Int? {
        switch self {
        case .sealedBody(let group, _, _), .malformedBody(let group, _, _): group
        case .outOfOrder, .repeatedID, .streamOutOfPlace, .timeWentBack, .impossibleChange, .sealingKey: nil
        }
    }
}
