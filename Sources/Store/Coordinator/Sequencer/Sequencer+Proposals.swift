import Basics
import DequeModule
import Detection
import Ledger
import Logging
import Raft
import Synchronization

/// Turns waiting proposals into entries while this node leads.
///
/// Each entry is made in the same three steps:
///
/// 1. `ProposalQueue` moves the proposals of the next entry to its head.
/// 2. The function for their kind, such as `proposePayments`, applies them to the state at once. The state returns an
///    update: the command for the log, the outcome, and what undoes the command.
/// 3. `replicate` records the update as a `Speculation` and passes the command to consensus. The requests are answered
///    when the entry is committed: see `confirm`.
///
/// Every update that has a command must reach `replicate`, which either appends it or undoes it. Otherwise the leader's
/// state would differ from that of its followers.
extension Sequencer {
    func proposeWaiting() throws {
        guard case .leading(let term) = leadership, knowsItsDatabase() else { return }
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

    /// If a majority starts from old copies of their data directories, only their databases can show it. What such a leader
    /// acknowledged would be gone with the copies. So it proposes nothing until it has once seen that its database fits.
    private func knowsItsDatabase() -> Bool {
        if !hasSeenDatabase { hasSeenDatabase = database.fits(state.timeline) }
        return hasSeenDatabase
    }

    /// What a payment would wait for, or be refused for, if it came now. Nil if it would get its entry at once.
    package func obstacle() async throws -> String? { try await call { $0.currentObstacle } }

    private var currentObstacle: String? {
        guard case .leading = leadership else { return "it has yet to commit and apply the earlier entries" }
        if !knowsItsDatabase() { return "since its start, it has not seen that its PostgreSQL fits its log" }
        if !speculations.isEmpty { return "no majority of the nodes can write its newest entry to their logs" }
        if consensus.logBytes > limits.logBytes { return "its log has reached limits.log_bytes" }
        if state.records.isFull { return "it can't write its state to the disk" }
        if clock.standing == .unknown { return "it has not heard the clocks of a majority" }
        return nil
    }

    /// Whether the leader may make another entry now. Normally it waits until the previous one is committed. Only
    /// batches of payments are scored while the payments before them commit.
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
        if queue.isPaused(at: clock.monotonic()) || !state.control.isCurrent || !hasSeenDatabase { return true }
        if isHeldByPostgres(), queue.hasOnlyBulk { return true }
        return clock.standing == .unknown || !makeRoom()
    }

    private func isHeldByPostgres() -> Bool {
        lag.isTooLarge(at: clock.monotonic())
    }

    /// Removes the entries of lists, the revocations and the requests that have expired, before the next payments are
    /// scored. A new leader removes what the previous one has left.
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

    /// Applies a change that the leader makes by itself, such as an expiry. It needs no approval by a second person.
    private func applyOwnChange<Kind: Change>(
        _ change: Kind, as author: String = "redoubt"
    ) throws -> StateUpdate<EncodedOutcome> {
        try state.propose(change, by: leaderView(), author: author, nowMicroseconds: now)
            .map { EncodedOutcome($0, of: Kind.self) }
    }

    private func leaderView(if precondition: Precondition? = nil) -> LeaderView {
        LeaderView(sealer: sealer, members: membership.members.map(\.number), mayExpire: mayExpire(), if: precondition)
    }

    /// Reads the clock into `now`, and returns whether anything may expire. That needs a majority that agrees with this
    /// time, and a log whose time is not ahead of it.
    private func mayExpire() -> Bool {
        let reading = clock.reading
        now = reading.now
        return reading.standing == .agreed && !ClusterClock.isFuture(state.timeMicroseconds, at: now)
    }

    /// Wraps a proposal that the leader makes by itself. Nobody waits for its answer.
    private func ownProposal(_ proposal: Proposal) -> QueuedProposal { QueuedProposal(proposal: proposal) { _ in } }

    /// Proposes as many waiting proposals as one entry may hold.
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
        case .answer: replicate(StateUpdate(()), .nothing, of: [queue.removeFirst()], term: term)
        case .numbered: preconditionFailure("the number is removed when it is submitted")
        case .verification(let id):
            queue.removeFirst()
            // Only changes of the state advance its time, because the state and PostgreSQL use it to decide which keys
            // to forget.
            let time = state.timeMicroseconds
            let command = Command.verify(timeMicroseconds: time, id: id)
            onProposedUpdate?(
                ProposedUpdate(proposal: next.proposal, outcome: .nothing, command: command, timeMicroseconds: time))
            appendToLog(command, as: command.encode(), undo: nil, replies: [(next.reply, .nothing)], term: term)
        }
    }

    /// Gives a repeated request its first answer, or refuses it if its key was used for other content.
    private func answer(_ next: QueuedProposal, with first: Answer, at index: LogIndex?, term: Term) {
        guard first.request.fingerprint == next.request?.fingerprint else { return next.reply(.refused(.keyReused)) }
        onProposedUpdate?(
            ProposedUpdate(
                proposal: next.proposal, outcome: .repeated(first), command: nil,
                timeMicroseconds: max(now, state.timeMicroseconds), requests: [(next.request ?? first.request, nil)]))
        guard let index else {
            // The first answer is not committed yet, so this one waits for the newest pending entry.
            speculations[speculations.count - 1].replies.append((next.reply, .repeated(first)))
            return
        }
        next.reply(.committed(index, .repeated(first)))
    }

    /// Appends the update to the log, and answers the proposals when it is committed.
    func replicate<Outcome>(
        _ update: StateUpdate<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal], term: Term
    ) {
        replicate(update, outcome, of: proposals, replies: replies(to: proposals, outcome), term: term)
    }

    /// Appends an update that may close alerts. The reviews that close them follow as a second entry, and the answers
    /// wait for that one.
    func replicate<Outcome>(
        _ update: StateUpdate<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal],
        closing: [ProposedReview], known: KnownPayments, term: Term
    ) throws(LedgerError) {
        guard !closing.isEmpty else { return replicate(update, outcome, of: proposals, term: term) }
        guard replicate(update, outcome, of: proposals, replies: [], term: term) else { return }
        let closed = try state.proposeReviews(closing, known: known, nowMicroseconds: now, sealer: sealer)
        replicate(
            closed, .reviews(closed.outcome), of: proposals, as: .reviews(closing),
            replies: replies(to: proposals, outcome), term: term)
    }

    /// Appends the update to the log. If it has changed nothing, there is no entry. The proposals may then repeat an
    /// entry that is still pending, so their replies wait for it.
    ///
    /// - Parameters:
    ///   - own: the proposal that the leader has made by itself, as the second entry of these proposals.
    ///   - replies: one for each proposal, or none if such an entry follows.
    /// - Returns: false if the entry is too large. The update is then undone.
    @discardableResult
    private func replicate<Outcome>(
        _ update: StateUpdate<Outcome>, _ outcome: ProposalOutcome, of proposals: [QueuedProposal],
        as own: Proposal? = nil,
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
        onProposedUpdate?(
            ProposedUpdate(
                proposal: own ?? .joined(proposals.map(\.proposal)), outcome: outcome, command: update.command,
                timeMicroseconds: max(now, state.timeMicroseconds), requests: requests))
        if let command = update.command, let undo = update.undo {
            appendToLog(command, as: payload, undo: undo, replies: replies, term: term)
            return true
        }
        // A stored payment stays stored under another leader, so its answer needs no confirmation of the leadership.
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

    /// Handles proposals whose entry is too large. Payments and outcomes that only shared it get an entry each, and all
    /// others are refused.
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

    /// Splits the outcome of proposals that share an entry into one reply for each.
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

    /// Starts a look-up for a proposal that has left the queue. The proposal is queued again when PostgreSQL has
    /// answered.
    func lookUp(_ question: LookUp, for proposal: QueuedProposal) {
        lookUps.ask(question, for: proposal, committed: published.withLock { $0 }) { [self] in enter($0) }
    }

    /// Returns the stored payments from the proposal's look-up, if that answer still holds: see `LookUps`.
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
        case .outOfOrder, .repeatedID, .streamOutOfOrder, .timeWentBack, .impossibleChange, .sealingKey,
            .needsConversion:
            nil
        }
    }
}
