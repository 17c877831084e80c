import Basics
import DequeModule
import Ledger
import Logging
import Raft
import Synchronization

/// Orders new proposals while this node leads.
extension Sequencer {
    func proposeWaiting() throws {
        guard case .leading(let term) = leadership else { return }
        guard state.control.isCurrent else { return try foundCluster(term: term) }
        try removeEndedEntries(term: term)
        while !queue.isEmpty, mayBeginEntry {
            if consensus.logBytes > limits.logBytes {
                // The log may be waiting for a checkpoint before it can be compacted.
                saveIfDue(isUrgent: true)
                queue.refuseAll(as: .overloaded)
                return
            }
            guard !isHeld(), millisecondsToGather == nil else { return }
            queue.selectNextEntry(at: clock.monotonic(), holdsBulk: isHeldByPostgres())
            try proposeNextEntry(term: term)
            // A label in that entry may have ended an allowance.
            if state.registry.hasRevokedEntries { try removeEndedEntries(term: term) }
        }
    }

    /// Batches are judged while the payments before them commit.
    var mayBeginEntry: Bool {
        guard let last = speculations.last else { return true }
        guard speculations.count < limits.entriesAhead, case .transactions = last.command else { return false }
        return !saver.wantsCheckpoint && queue.isWorthSecondEntry(at: clock.monotonic())
    }

    /// Gives a new cluster its version and its timeline. All proposals wait for that.
    private func foundCluster(term: Term) throws {
        guard state.clusterVersion == .initial, speculations.isEmpty, clock.standing != .unknown else { return }
        now = clock.now
        let update = try applyOwnChange(founding, as: VersionChange.founder)
        replicate(
            update, .change(update.outcome), of: [ownProposal(.change(author: VersionChange.founder, founding))],
            term: term)
    }

    var millisecondsToGather: Int? { queue.millisecondsToGather(at: clock.monotonic()) }

    /// Whether all waiting proposals must wait longer.
    func isHeld() -> Bool {
        if queue.isPaused(at: clock.monotonic()) || !state.control.isCurrent { return true }
        if isHeldByPostgres(), queue.hasOnlyBulk { return true }
        return clock.standing == .unknown || !makeRoom()
    }

    private func isHeldByPostgres() -> Bool {
        lag.isTooLarge(at: clock.monotonic())
    }

    /// Removes the entries of lists, the revocations and the requests whose end has come, before the next payments are
    /// judged. A new leader does what the one before it has not.
    private func removeEndedEntries(term: Term) throws {
        while speculations.count < limits.entriesAhead {
            // A revoked entry ends at time zero, which needs no clock.
            let time = mayExpire() ? now : 0
            let hasEndedAccess = time > 0 && state.control.hasEndedAccess(at: time)
            let change: (any Change)? = hasEndedAccess ? AccessChange.expire : state.registry.removalOfEnded(at: time)
            guard let change else { return }
            let update = try applyOwnChange(change)
            guard update.command != nil else { return }
            replicate(
                update, .change(update.outcome), of: [ownProposal(.change(author: "redoubt", change))], term: term)
        }
    }

    /// An end needs no second person.
    private func applyOwnChange<Kind: Change>(
        _ change: Kind, as author: String = "redoubt"
    ) throws -> Taken<EncodedOutcome> {
        try state.propose(change, by: leaderView(), author: author, nowMicroseconds: now)
            .map { EncodedOutcome($0, of: Kind.self) }
    }

    private func leaderView(if precondition: Precondition? = nil) -> LeaderView {
        LeaderView(sealer: sealer, members: membership.members.map(\.number), mayExpire: mayExpire(), if: precondition)
    }

    /// Reads the clock. Nothing ends unless the majority agrees with its time and with that of the log.
    private func mayExpire() -> Bool {
        let reading = clock.reading
        now = reading.now
        return reading.standing == .agreed && !ClusterClock.isFuture(state.timeMicroseconds, at: now)
    }

    /// What the leader proposes by itself. Nobody waits for the answer.
    private func ownProposal(_ proposal: Proposal) -> QueuedProposal { QueuedProposal(proposal: proposal) { _ in } }

    /// Takes as many waiting proposals as one entry may hold.
    private func proposeNextEntry(term: Term) throws {
        if let key = state.rotation?.key { try queue.reseal(to: key, sealer) }
        guard let next = queue.first else { return }
        now = clock.now
        if let request = next.request, let first = state.firstAnswer(to: request, nowMicroseconds: now) {
            return answer(queue.removeFirst(), with: first.answer, at: first.index, term: term)
        }
        switch next.proposal {
        case .outcomes: proposeOutcomes(term: term)
        case .groups: try proposePayments(term: term)
        case .labels: try proposeLabels(term: term)
        case .import(let batch): try proposeImport(batch, of: queue.removeFirst(), term: term)
        case .reviews(let reviews): try proposeReviews(reviews, of: queue.removeFirst(), term: term)
        case .change(let author, let change, let precondition):
            queue.removeFirst()
            let leader = leaderView(if: precondition)
            guard let update = try? state.proposeAny(change, by: leader, author: author, nowMicroseconds: now) else {
                return next.reply(.refused(.unreadable))
            }
            replicate(update, .change(update.outcome), of: [next], term: term)
        case .audit(let batch):
            replicate(state.proposeAudit(batch, nowMicroseconds: now), .nothing, of: [queue.removeFirst()], term: term)
        case .answer: replicate(Taken(()), .nothing, of: [queue.removeFirst()], term: term)
        case .numbered: preconditionFailure("the number is removed when it is submitted")
        case .verification(let id):
            queue.removeFirst()
            // Only changes of the fold advance its time, because the fold and PostgreSQL use it to decide which keys to
            // forget.
            let time = state.timeMicroseconds
            let command = Command.verify(timeMicroseconds: time, id: id)
            onTake?(Take(proposal: next.proposal, outcome: .nothing, command: command, timeMicroseconds: time))
            appendToLog(command, as: command.encode(), undo: nil, replies: [(next.reply, .nothing)], term: term)
        }
    }

    /// For a request that has come before.
    private func answer(_ next: QueuedProposal, with first: Answer, at index: LogIndex?, term: Term) {
        guard first.request.fingerprint == next.request?.fingerprint else { return next.reply(.refused(.keyReused)) }
        onTake?(
            Take(
                proposal: next.proposal, outcome: .repeated(first), command: nil,
                timeMicroseconds: max(now, state.timeMicroseconds), requests: [(next.request ?? first.request, nil)]))
        guard let index else {
            // The first answer is not committed yet, so this one waits for the newest pending entry.
            speculations[speculations.count - 1].replies.append((next.reply, .repeated(first)))
            return
        }
        next.reply(.committed(index, .repeated(first)))
    }

    /// Proposes what has changed, and answers the proposals when that is committed.
    func replicate<Outcome>(
        _ update: Taken<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal], term: Term
    ) {
        replicate(update, outcome, of: proposals, replies: replies(to: proposals, outcome), term: term)
    }

    /// The same for labels, whose answers also wait for the reviews that close their alerts.
    func replicate<Outcome>(
        _ update: Taken<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal],
        closing: [ProposedReview], known: KnownPayments, term: Term
    ) throws(LedgerError) {
        guard !closing.isEmpty else { return replicate(update, outcome, of: proposals, term: term) }
        guard replicate(update, outcome, of: proposals, replies: [], term: term) else { return }
        let closed = try state.proposeReviews(closing, known: known, nowMicroseconds: now, sealer: sealer)
        replicate(
            closed, .reviews(closed.outcome), of: proposals, as: .reviews(closing),
            replies: replies(to: proposals, outcome), term: term)
    }

    /// If nothing has changed, the proposals may repeat an entry that is not committed yet; the replies wait for it.
    /// Returns false if the entry is too large, and all of it is undone.
    ///
    /// - Parameters:
    ///   - own: what the leader has taken by itself, as the second entry of these proposals.
    ///   - replies: one for each proposal, or none if such an entry follows.
    @discardableResult
    private func replicate<Outcome>(
        _ update: Taken<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal], as own: Proposal? = nil,
        replies: [(reply: Reply, outcome: ProposalOutcome)], term: Term
    ) -> Bool {
        let requests = proposals.indices.compactMap { index in
            proposals[index].request.map { (number: $0, answer: replies.isEmpty ? nil : replies[index].outcome) }
        }
        let isSoleCause = update.command != nil && proposals.count == 1
        var update = update
        var answers: [Answer] = []
        for (request, given) in requests {
            guard let given else { continue }
            // An answer is kept if the request has caused the entry by itself, or if it has a client's key. A node sends
            // nothing again after an answer, but a client may.
            let usesUpKey = request.fingerprint != nil && !given.isRefusal
            guard isSoleCause || usesUpKey else { continue }
            let answer = Answer(to: request, outcome: given.encoded)
            update = state.propose(answer, with: update, nowMicroseconds: now)
            answers.append(answer)
        }
        // Only now is the size known: a payment's reasons can be a hundred times as large as the payment.
        let payload = update.command?.encode(with: answers) ?? []
        if let undo = update.undo, payload.count > limits.encodedBytesPerEntry {
            state.undo(undo)
            refuseOrSeparate(proposals)
            return false
        }
        onTake?(
            Take(
                proposal: own ?? .joined(proposals.map(\.proposal)), outcome: outcome, command: update.command,
                timeMicroseconds: max(now, state.timeMicroseconds), requests: requests))
        if let command = update.command, let undo = update.undo {
            appendToLog(command, as: payload, undo: undo, replies: replies, term: term)
            return true
        }
        // That a payment was taken stays true under another leader.
        let replies = zip(proposals, replies).map { queued, own -> (reply: Reply, outcome: ProposalOutcome) in
            queued.proposal.isPayments ? own : (whileLeading(own.reply, in: term), own.outcome)
        }
        if speculations.isEmpty {
            for (reply, outcome) in replies { reply(.committed(lastApplied, outcome)) }
        } else {
            speculations[speculations.count - 1].replies.append(contentsOf: replies)
        }
        return true
    }

    /// For proposals whose entry is too large. Payments and outcomes that were only taken together get an entry each.
    private func refuseOrSeparate(_ proposals: [QueuedProposal]) {
        if proposals.count > 1, proposals.contains(where: { $0.proposal.isPayments || $0.proposal.isOutcomes }) {
            queue.separate(proposals)
            return
        }
        for proposal in proposals { proposal.reply(.refused(.tooLarge)) }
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

    private func appendToLog(
        _ command: Command, as payload: [UInt8], undo: LedgerUndo?,
        replies: [(reply: Reply, outcome: ProposalOutcome)], term: Term
    ) {
        sequence += 1
        queue.recordEntry(records: command.rowCount, at: clock.monotonic())
        speculations.append(Speculation(sequence: sequence, undo: undo, command: command, replies: replies))
        consensus.propose(payload, term: term, epoch: epoch) { [self, sequence] isAccepted in
            if !isAccepted { enter(.refused(sequence: sequence)) }
        }
    }

    /// Splits the outcome of proposals that were taken together.
    private func replies(
        to proposals: [QueuedProposal], _ outcome: ProposalOutcome
    ) -> [(reply: Reply, outcome: ProposalOutcome)] {
        var start = 0
        return proposals.map { proposal in
            guard let own = outcome.part(for: proposal.proposal, from: &start) else {
                preconditionFailure("an outcome for each")
            }
            return (proposal.reply, own)
        }
    }

    /// Takes the proposal out of the order until PostgreSQL has answered.
    func lookUp(_ question: LookUp, for proposal: QueuedProposal) {
        lookUps.ask(question, for: proposal, committed: published.withLock { $0 }) { [self] in enter($0) }
    }

    /// See `LookUps`.
    func storedPayments(_ ids: [TransactionID], of proposal: QueuedProposal) -> LookUps.Answer {
        let answer = lookUps.answer(to: proposal, about: ids, in: state)
        guard case .valid(var known) = answer else { return answer }
        known.distrustsClock = clock.agreedTime == nil
        return .valid(known)
    }
}

extension LedgerError {
    /// The position of the group that caused the error, if it was a single one.
    var group: Int? {
        switch self {
        case .sealedBody(let group, _, _), .malformedBody(let group, _, _): group
        case .outOfOrder, .repeatedID, .streamOutOfPlace, .timeWentBack, .impossibleChange, .sealingKey,
            .needsConversion:
            nil
        }
    }
}
