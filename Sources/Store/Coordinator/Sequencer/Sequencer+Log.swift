import Basics
import DequeModule
import Detection
import Ledger
import Logging
package import Raft
import RaftLog
import Synchronization

/// Follows committed entries and changes of leadership.
extension Sequencer {
    /// The log is applied in parts of this size. Between them the state is published and the cache is checked for room.
    private static let bytesPerRead = 1 << 20

    /// Applies the committed entries in order. It stops early if the cache of records is full. Pending entries are
    /// confirmed even then, because the cache can only be written when none is left.
    func applyCommitted() throws {
        while lastApplied < committed, !speculations.isEmpty || makeRoom() {
            let entries = try consensus.entries(from: lastApplied.next, through: committed, maxBytes: Self.bytesPerRead)
            precondition(entries.first?.index == lastApplied.next, "the log gives the entry after the last applied one")
            for entry in entries {
                try apply(entry)
                lastApplied = entry.index
                stateTerm = entry.term
            }
            if lastApplied < committed { try publish() }
        }
        try publish()
        saveIfDue()
    }

    private func apply(_ entry: LogEntry) throws {
        saver.schedule.addApplied(bytes: entry.payload.count)
        switch entry.kind {
        case .command: try applyCommand(entry)
        case .membership:
            guard let membership = Membership(decoding: entry.payload) else {
                throw SequencerError.unreadableMembership(index: entry.index)
            }
            self.membership = membership
            state.advance(to: entry.index)
        case .noop: state.advance(to: entry.index)
        }
    }

    private func applyCommand(_ entry: LogEntry) throws {
        // The leader has applied its own commands when it proposed them, and they commit in that order.
        if case .leading(let term) = leadership, entry.term == term {
            guard let speculation = speculations.popFirst() else {
                preconditionFailure("entry \(entry.index) of this leader's own term was not prepared by it")
            }
            confirm(speculation, at: entry.index)
            return
        }
        // Every other command is applied only now: on a follower, or on a new leader that catches up.
        let (command, answers) = try Command.decodeWithAnswers(entry.payload)
        if let opened = try state.apply(command, answers, at: entry.index, sealer: sealer) {
            database.offer(opened, at: entry.index)
        }
        if case .verify = command { computeDigest(at: entry.index) }
        recordCommit(command, at: entry.index)
    }

    /// Makes the oldest speculation final, and answers the requests and reads that waited for its commit.
    private func confirm(_ speculation: Speculation, at index: LogIndex) {
        if speculation.undo != nil {
            state.confirm(at: index)
            if let opened = speculation.undo?.opened { database.offer(opened, at: index) }
        } else {
            state.advance(to: index)
            computeDigest(at: index)
        }
        recordCommit(speculation.command, at: index)
        for (reply, outcome) in speculation.replies { reply(.committed(index, outcome)) }
        for reader in speculation.readers { reader.deliver() }
    }

    private func computeDigest(at index: LogIndex) {
        digests.compute(committedState.state, at: index, usesThreads: usesThreads)
    }

    /// Updates what this node tracks about committed entries outside the replicated state.
    private func recordCommit(_ command: Command, at index: LogIndex) {
        database.backgroundShare.countDecisions(ofRequests: command.liveRequestCount)
        database.backgroundShare.countBatches(ofPayments: command.batchedPaymentCount)
        database.expect(rows: command.rowCount, isAwaited: command.isAwaited, at: index)
        recentPayments.apply(command)
        lag.add(rows: command.rowCount, at: index)
    }

    /// Publishes what other threads need of the committed state, so that they can read it without waiting. The index is
    /// stored last, so a thread that sees an index sees a control state that is at least as new.
    ///
    /// Throws if this node lacks the key that the cluster seals with.
    func publish() throws {
        // The oldest undo record has the control state from before all pending entries.
        let control = speculations.lazy.compactMap(\.undo).first?.control ?? state.control
        try control.activateKey(in: sealer)
        published.withLock { $0 = control }
        database.follow(control.timeline, at: lastApplied)
        if control.clusterVersion.rawValue != version.load(ordering: .relaxed) {
            version.store(control.clusterVersion.rawValue, ordering: .releasing)
            consensus.upgradeLog(to: control.clusterVersion)
        }
        publishedTime.store(state.timeMicroseconds, ordering: .relaxed)
        publishedTerm.store(stateTerm.rawValue, ordering: .releasing)
        publishedIndex.store(lastApplied.rawValue, ordering: .releasing)
    }

    func saveIfDue(isUrgent: Bool = false) {
        if saver.advance(&state, isUrgent: isUrgent) { saver.write(committedState) }
        publishRecords()
        updateWriteWait(isWaiting: state.records.isFull)
    }

    private func publishRecords() {
        if preparation.preparer.withLock({ $0 })?.isCurrent(in: state) == true { return }
        let preparer = state.preparer(sealer: sealer, judge: judge)
        let stored = state.records.stored
        let oldPreparer = preparation.preparer.withLock { exchange(&$0, with: preparer) }
        let oldRecords = publishedRecords.withLock { exchange(&$0, with: stored) }
        // Closing a store takes time. The old values are released outside the locks, so that no reader waits for that.
        withExtendedLifetime((oldPreparer, oldRecords)) {}
    }

    private func updateWriteWait(isWaiting: Bool) {
        writeWait.withLock { wait in
            guard isWaiting != (wait.since != nil) else { return }
            if let since = wait.since { wait.earlier += .now - since }
            wait.since = isWaiting ? .now : nil
        }
    }

    /// Starts a write if the cache of records is full. Returns false if the caller must wait for that write.
    func makeRoom() -> Bool {
        if state.records.isFull { saveIfDue() }
        return !state.records.isFull
    }

    /// A copy of the state at the last committed entry, with all speculations undone.
    package var committedState: CommittedState {
        var committed = state
        for speculation in speculations.reversed() {
            if let undo = speculation.undo { committed.undo(undo) }
        }
        return CommittedState(state: committed, term: stateTerm, membership: membership)
    }

    package func replaceState(by snapshot: CommittedState) throws {
        guard case .follower = leadership else { throw SequencerError.leads }
        precondition(speculations.isEmpty, "a follower has no uncommitted changes")
        guard snapshot.index > lastApplied else { return }
        state = snapshot.state
        recentPayments.removeAll()
        lastApplied = snapshot.index
        stateTerm = snapshot.term
        membership = snapshot.membership
        committed = max(committed, lastApplied)
        publishRecords()
        lag.forget(through: lastApplied)
        saver.restart(after: lastApplied)
        logger.info("state replaced by a snapshot's", metadata: ["index": "\(lastApplied)", "term": "\(stateTerm)"])
        try publish()
    }

    // MARK: - Leadership

    func adopt(_ status: Status) throws {
        switch (status.role, status.established) {
        case (.leader, true):
            if case .leading(status.term) = leadership { return }
            resign()
            leadership = .catchingUp(status.term)
            try catchUp()
        case (.leader, false):
            resign()
            leadership = .elected
        case (.follower, _), (.candidate, _), (.preCandidate, _):
            resign()
            leadership = .follower
            queue.refuseAll(as: .notLeader)
        }
    }

    /// Applies what is committed, as far as the cache has room. A new leader begins to lead once it has applied
    /// everything.
    func catchUp() throws {
        try applyCommitted()
        if case .catchingUp(let term) = leadership, lastApplied >= committed {
            // All entries of earlier leaders are committed by now, and this term has only its no-op. So the state has
            // the whole log, and the next entry is the one that this node proposes next.
            leadership = .leading(term)
            logger.info("leading", metadata: ["term": "\(term)", "folded": "\(lastApplied)"])
        }
        // The leader's jobs need the settings that the founding brings.
        if case .leading(let term) = leadership, notices.term != term, published.withLock({ $0.isCurrent }) {
            notices.changed(to: term)
        }
    }

    private func resign() {
        guard case .leading(let term) = leadership else { return }
        // Listeners must first stop what only a leader may do.
        notices.changed(to: nil)
        logger.info("the leadership is lost", metadata: ["term": "\(term)", "undone": "\(speculations.count)"])
        if let first = speculations.first { retract(from: first.sequence, as: .leadershipLost) }
    }

    /// Undoes all speculations from `first` on, the last one first, and answers their requests.
    func retract(from first: UInt64, as refusal: ProposalReply.Refusal) {
        guard speculations.contains(where: { $0.sequence == first }) else { return }
        var readers: [Reader] = []
        while let last = speculations.last, last.sequence >= first {
            speculations.removeLast()
            readers += last.readers
            if let undo = last.undo { state.undo(undo) }
            for (reply, _) in last.replies { reply(.refused(refusal)) }
        }
        epoch += 1
        // These readers saw state that is undone, so they read again.
        for reader in readers { perform(reader) }
    }
}

/// Why the sequencer refuses a call or has to end.
package enum SequencerError: Error, Equatable, CustomStringConvertible {
    /// The node leads. Only followers install snapshots, because the leader has the log.
    case leads
    case stopped
    /// What a read has seen was not committed by its deadline.
    case late
    /// The entry holds no membership. The node must end.
    case unreadableMembership(index: LogIndex)

    package var description: String {
        switch self {
        case .leads: "a leader takes no snapshot"
        case .stopped: "the sequencer has been stopped"
        case .late: "the newest entries are not committed yet"
        case .unreadableMembership(let index): "entry \(index) holds no membership that can be read"
        }
    }
}

extension Command {
    /// The number of rows that the command adds to PostgreSQL.
    var rowCount: Int {
        switch self {
        case .transactions(_, let groups, _):
            groups.reduce(0) { $0 + $1.records.count + $1.deadLetters.count + $1.reports.count }
        case .labels(_, let labels): labels.count
        case .import(_, let batch): batch.records.count + batch.labels.count
        case .outcomes(_, let outcomes): outcomes.count
        case .audit: 1
        case .reviews(_, let reviews): reviews.count
        case .change(_, _, let change): change.rowCount
        case .verify, .answer: 0
        }
    }

    /// Whether an analyst, a webhook or a job may wait for its rows without asking for them.
    fileprivate var isAwaited: Bool {
        switch self {
        case .transactions(_, let groups, _):
            groups.contains { group in
                !group.deadLetters.isEmpty || group.records.contains(where: \.ruling.isAlert)
                    || group.reports.contains { $0.label != nil }
            }
        case .outcomes, .audit, .answer: false
        case .labels, .import, .reviews, .change, .verify: true
        }
    }
}
