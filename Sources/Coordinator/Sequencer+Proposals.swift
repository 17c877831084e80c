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
            guard !isHeld(), millisecondsToGather() == nil else { return }
            try takeNext(term: term)
        }
    }

    /// Removes the entries of lists, the revocations and the requests whose end has come, before the next payments are
    /// judged. A new leader does what the one before it has not.
    private func removeEndedEntries(term: Term) {
        while speculations.count < limits.entriesAhead, mayExpire() {
            if state.hasEndedAccess(at: now) {
                let taken = state.takeAccess(.expire, author: "redoubt", nowMicroseconds: now)
                conclude(taken, .access(taken.outcome), of: [own(.access(author: "redoubt", .expire))], term: term)
            }
            guard let removal = state.registry.removalOfEnded(at: now) else { return }
            let taken = state.takeChange(removal, author: "redoubt", nowMicroseconds: now)
            guard taken.command != nil else { return }
            conclude(taken, .change(taken.outcome), of: [own(.change(author: "redoubt", removal))], term: term)
        }
    }

    /// Reads the clock. Nothing ends unless the majority agrees with its time and with that of the log.
    private func mayExpire() -> Bool {
        let reading = clock.reading
        now = reading.now
        return reading.standing == .agreed && state.timeMicroseconds <= now + 2 * ClusterClock.toleranceMicroseconds
    }

    /// What the leader proposes by itself. Nobody waits for the answer.
    private func own(_ proposal: Proposal) -> QueuedProposal { QueuedProposal(proposal: proposal) { _ in } }

    /// How much longer waiting proposals should wait for more; nil to take them now.
    func millisecondsToGather() -> Int? {
        guard case .leading = leadership, !waiting.isEmpty, speculations.count < limits.entriesAhead else { return nil }
        let passed = Int(clock.monotonic() - lastEntry.atMicroseconds) / 1_000
        guard lastEntry.records >= limits.recordsThatGather, passed < limits.gatherMilliseconds,
            waiting.reduce(0, { $0 + $1.proposal.byteCount }) < limits.bytesThatHurry
        else { return nil }
        return limits.gatherMilliseconds - passed
    }

    /// Whether new proposals must wait.
    func isHeld() -> Bool { isHeldByPostgres() || clock.standing == .unknown }

    /// A slow PostgreSQL holds up new proposals. One that is away does not; then only the size of the log limits them.
    private func isHeldByPostgres() -> Bool {
        guard unapplied.count > limits.recordsUnapplied else { return false }
        unapplied.forget(through: database.appliedIndex)
        return unapplied.count > limits.recordsUnapplied && database.state == .ready
    }

    /// Takes as many waiting proposals as one entry may hold.
    private func takeNext(term: Term) throws {
        try resealWaiting()
        guard let next = waiting.first else { return }
        now = clock.now
        /// For a proposal that is taken alone.
        func conclude<Outcome>(_ taken: Taken<Outcome>, _ outcome: (Outcome) -> ProposalOutcome) {
            self.conclude(taken, outcome(taken.outcome), of: [waiting.removeFirst()], term: term)
        }
        switch next.proposal {
        case .groups: try takeGroups(term: term)
        case .labels: try takeLabels(term: term)
        case .past(let past): try take(waiting.removeFirst(), past, term: term)
        case .reviews(let reviews): try take(waiting.removeFirst(), reviews, term: term)
        case .change(let author, let change, let precondition):
            if let held = state.takeRequest(for: change, if: precondition, author: author, nowMicroseconds: now) {
                return conclude(held) { .access($0) }
            }
            conclude(state.takeChange(change, if: precondition, author: author, nowMicroseconds: now)) { .change($0) }
        case .access(let author, let change):
            conclude(state.takeAccess(change, author: author, nowMicroseconds: now)) { .access($0) }
        case .outbox(let author, let changes, let precondition):
            conclude(state.takeOutbox(changes, if: precondition, author: author, nowMicroseconds: now)) { .outbox($0) }
        case .audit(let batch): conclude(state.takeAudit(batch, nowMicroseconds: now)) { _ in .nothing }
        case .lifecycle(let author, let change):
            if case .expire = change, !mayExpire() {
                return waiting.removeFirst().reply(.committed(folded, .lifecycle(.stale)))
            }
            let taken = state.takeLifecycle(
                change, members: membership.members.map(\.number), author: author, nowMicroseconds: now, sealer: sealer)
            conclude(taken) { .lifecycle($0) }
        case .stream(let author, var change, let onlyIfUnknown):
            if onlyIfUnknown, let known = state.streams[change.partition] {
                change = StreamChange(partition: change.partition, position: known)
            }
            logger.notice(
                "a partition's offset is set", metadata: ["partition": "\(change.partition)", "author": "\(author)"])
            conclude(state.takeStreamChange(change, author: author, nowMicroseconds: now)) { .stream($0) }
        case .upgrade(let author, let version):
            conclude(state.takeUpgrade(to: version, author: author, nowMicroseconds: now)) { _ in .nothing }
        case .verification(let id):
            waiting.removeFirst()
            // Only changes of the fold advance its time, because the fold and PostgreSQL use it to decide which keys to
            // forget.
            let time = state.timeMicroseconds
            let command = Command.verify(timeMicroseconds: time, id: id)
            onTake?(Take(proposal: next.proposal, outcome: .nothing, command: command, timeMicroseconds: time))
            propose(command, undo: nil, replies: [(next.reply, .nothing)], term: term)
        }
    }

    /// Proposes what has changed, and answers the proposals when that is committed.
    private func conclude<Outcome>(
        _ taken: Taken<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal], term: Term
    ) {
        conclude(taken, outcome, of: proposals, replies: replies(to: proposals, outcome), term: term)
    }

    /// The same for labels, whose answers also wait for the reviews that close their alerts.
    func conclude<Outcome>(
        _ taken: Taken<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal],
        closing: [ProposedReview], known: KnownPayments, term: Term
    ) throws(LedgerError) {
        guard !closing.isEmpty else { return conclude(taken, outcome, of: proposals, term: term) }
        conclude(taken, outcome, of: proposals, replies: [], term: term)
        let closed = try state.takeReviews(closing, known: known, nowMicroseconds: now, sealer: sealer)
        conclude(
            closed, .reviews(closed.outcome), of: [own(.reviews(closing))], replies: replies(to: proposals, outcome),
            term: term)
    }

    /// If nothing has changed, the proposals may repeat an entry that is not committed yet; the replies wait for it.
    private func conclude<Outcome>(
        _ taken: Taken<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal],
        replies: [(reply: Reply, outcome: ProposalOutcome)], term: Term
    ) {
        onTake?(
            Take(
                proposal: .joined(proposals.map(\.proposal)), outcome: outcome, command: taken.command,
                timeMicroseconds: max(now, state.timeMicroseconds)))
        if let command = taken.command, let undo = taken.undo {
            return propose(command, undo: undo, replies: replies, term: term)
        }
        var replies = replies
        // That a payment was taken stays true under another leader.
        if !proposals[0].proposal.isPayments {
            replies = replies.map { (whileLeading($0.reply, in: term), $0.outcome) }
        }
        if speculations.isEmpty {
            for (reply, outcome) in replies { reply(.committed(folded, outcome)) }
        } else {
            speculations[speculations.count - 1].replies.append(contentsOf: replies)
        }
    }

    /// An answer without an entry is a read: another leader may have changed what this one calls unchanged. So it is
    /// given only after a majority has confirmed that this node still leads.
    private func whileLeading(_ reply: @escaping Reply, in term: Term) -> Reply {
        { [self] answer in
            guard case .committed = answer else { return reply(answer) }
            consensus.readIndex { [self] index in
                enter(
                    .call { sequencer in
                        guard index != nil, case .leading(term)? = sequencer?.leadership else {
                            return reply(.refused(.notLeader))
                        }
                        reply(answer)
                    })
            }
        }
    }

    private func propose(
        _ command: Command, undo: LedgerUndo?, replies: [(reply: Reply, outcome: ProposalOutcome)], term: Term
    ) {
        sequence += 1
        lastEntry = (clock.monotonic(), command.rowCount)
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
    func lookUp(_ question: LookUp, for proposal: QueuedProposal) {
        var proposal = proposal
        if !question.payments.isEmpty {
            let deletions = publishedLifecycle.withLock { $0.deletions }
            if proposal.payments != nil, proposal.deletions != deletions {
                hasVoidLookUp.store(true, ordering: .relaxed)
            }
            (proposal.deletions, proposal.sealingKey) = (deletions, nil)
        }
        database.lookUp(question) { [self, proposal] result in
            switch result {
            case .success(let answer):
                var answered = proposal
                (answered.known, answered.payments) = answer
                enter(answered)
            case .failure(let error):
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
                    var repetition = next
                    repetition.proposal = next.proposal.markedAsRepetition()
                    lookUp(
                        LookUp(ids: own.flatMap { $0.records.map(\.id) }, keys: own.compactMap(\.key)), for: repetition)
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

    // MARK: - Labels and reviews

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
                lookUp(LookUp(payments: own.map(\.id), atLeast: folded), for: next)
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

    private func take(_ next: QueuedProposal, _ reviews: [ProposedReview], term: Term) throws {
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

extension LedgerError {
    /// The position of the group that caused the error, if it was a single one.
    fileprivate var group: Int? {
        switch self {
        case .sealedBody(let group, _, _), .malformedBody(let group, _, _): group
        case .outOfOrder, .repeatedID, .streamOutOfPlace, .timeWentBack, .impossibleChange, .sealingKey: nil
        }
    }
}
