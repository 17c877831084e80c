internal import Raft
internal import RaftLog

/// Sees everything that the nodes do, and reports the first violation of an invariant.
///
/// Its checks are incremental: each log is a chain of hashes, so that one comparison covers a whole prefix, and a step
/// costs only what it has changed.
final class Oracle {
    /// A write that a node has requested.
    struct Write {
        var ticket: PersistTicket
        var hardState: HardState?
        /// The log continues after this entry, and loses everything before it.
        var reset: (index: LogIndex, term: Term, chain: UInt64)?
        var first = LogIndex.zero
        var entries: [(term: Term, chain: UInt64)] = []
    }

    /// One node's log and hard state, in memory and on disk, and its history.
    final class Record {
        let id: NodeID
        var memory = LogShadow()
        var disk = LogShadow()
        var diskState = HardState()
        var writes: [Write] = []
        var term = Term.zero
        var commit = LogIndex.zero
        var applied = LogIndex.zero
        var isLeader = false
        /// The first entry that the present step replaces.
        var replaced: LogIndex?
        /// The membership that is known from another source than the log, then those of the log.
        var memberships: [(index: LogIndex, membership: Membership)] = []
        /// The one in force when the present step began.
        var ruling = Membership.none
        var rulingIndex: LogIndex?

        init(id: NodeID) { self.id = id }
    }

    private(set) var violation: String?
    private(set) var records: [Record]
    /// The logs on the disks of former lives, when the disks were lost.
    private var lostDisks: [NodeID: LogShadow] = [:]

    /// The chain at (index, term), which all logs with that entry must share: log matching.
    private var lineage: [[(term: Term, chain: UInt64)]] = [[]]
    /// By index: the committed chain, the term of the leader that committed it, and the resulting state.
    var committed: [UInt64] = [0]
    var committedIn = [Term.zero]
    private var digests: [UInt64] = [0]
    var leaders: [Term: NodeID] = [:]
    /// By term and voter.
    var votes: [Term: [NodeID: NodeID]] = [:]
    private var effects: [RequestID: LogIndex] = [:]

    init(ids: [NodeID]) { records = ids.map { Record(id: $0) } }

    /// Another life begins at this position, with an empty disk.
    func reborn(_ position: Int, as id: NodeID) {
        lostDisks[records[position].id] = records[position].disk
        records[position] = Record(id: id)
    }

    /// Whether this member ever had the log up to `chain` at `index` on disk. A disk counts even if it was lost after
    /// the node had acknowledged the entry: the leader can't know of the loss, and a quorum survives it.
    func hasStored(_ member: NodeID, chain: UInt64?, at index: LogIndex) -> Bool {
        let record = records[member.position]
        let disk = record.id == member ? record.disk : lostDisks[member]
        return disk?.chain(at: index) == chain
    }

    var committedIndex: LogIndex { LogIndex(UInt64(committed.count - 1)) }

    func expect(_ holds: Bool, _ what: @autoclosure () -> String) {
        if !holds, violation == nil { violation = what() }
    }

    // MARK: Logs

    /// A node has requested a write.
    func wrote(_ node: Record, ticket: PersistTicket, hardState: HardState?, entries: [LogEntry]) {
        var write = Write(ticket: ticket, hardState: hardState)
        if let first = entries.first?.index {
            let last = node.memory.last
            expect(first <= last.next, "\(node.id) leaves a gap in its log: \(first) after \(last)")
            expect(first > node.commit, "\(node.id) replaces committed entry \(first)")
            if first <= last {
                node.replaced = first
                node.memory.truncate(from: first)
                while node.memberships.count > 1, node.memberships.last!.index >= first {
                    node.memberships.removeLast()
                }
            }
            guard violation == nil else { return }
            write.first = first
            for entry in entries {
                let chain = Chain.link(node.memory.lastChain, entry)
                checkMatching(node, entry, chain: chain)
                node.memory.append(term: entry.term, chain: chain)
                write.entries.append((entry.term, chain))
                learn(node, entry)
            }
        }
        node.writes.append(write)
    }

    private func learn(_ node: Record, _ entry: LogEntry) {
        guard entry.kind == .membership else { return }
        guard let membership = Membership(decoding: entry.payload) else {
            return expect(false, "\(node.id) holds an unreadable membership at \(entry.index)")
        }
        node.memberships.append((entry.index, membership))
        node.rulingIndex = nil
    }

    /// A node has requested an empty log that continues after `index`.
    func wroteReset(_ node: Record, ticket: PersistTicket, hardState: HardState?, index: LogIndex, term: Term) {
        expect(index <= committedIndex, "\(node.id) resets its log to \(index), committed is \(committedIndex)")
        guard violation == nil else { return }
        let base = (index: index, term: term, chain: committed[index.place])
        node.memory = LogShadow(after: base)
        node.memberships.removeAll()
        node.writes.append(Write(ticket: ticket, hardState: hardState, reset: base))
    }

    /// A node has learned a membership from another source than its log.
    func learned(_ node: Record, _ membership: Membership, at index: LogIndex) {
        node.memberships.removeAll { $0.index <= index }
        node.memberships.insert((index, membership), at: 0)
        node.rulingIndex = nil
    }

    private func checkMatching(_ node: Record, _ entry: LogEntry, chain: UInt64) {
        while lineage.count <= entry.index.place { lineage.append([]) }
        if let known = lineage[entry.index.place].first(where: { $0.term == entry.term }) {
            expect(
                known.chain == chain,
                "log matching: \(node.id) has another entry (\(entry.index), \(entry.term)), or another past to it")
        } else {
            lineage[entry.index.place].append((entry.term, chain))
        }
    }

    /// The disk of a node has done everything up to `ticket`.
    func durable(_ node: Record, through ticket: PersistTicket) {
        let done = node.writes.firstIndex { $0.ticket > ticket } ?? node.writes.count
        for write in node.writes[..<done] {
            node.diskState = write.hardState ?? node.diskState
            if let base = write.reset { node.disk = LogShadow(after: base) }
            if !write.entries.isEmpty { node.disk.truncate(from: write.first) }
            for entry in write.entries { node.disk.append(term: entry.term, chain: entry.chain) }
        }
        node.writes.removeFirst(done)
    }

    func compacted(_ node: Record, through index: LogIndex) {
        node.memory.compact(through: index)
        node.disk.compact(through: index)
    }

    // MARK: Recovery

    /// A node starts with this log. It must be the durable one, with a part of the unfinished writes.
    func recovered(
        _ node: Record, _ log: RecoveredLog, entries: [LogEntry], membership: (index: LogIndex, membership: Membership)
    ) {
        let base = log.baseIndex
        expect(base <= committedIndex, "\(node.id) starts with a log that begins after \(base), not committed")
        guard violation == nil else { return }
        var found = LogShadow(after: (base, log.baseTerm, committed[base.place]))
        for entry in entries { found.append(term: entry.term, chain: Chain.link(found.lastChain, entry)) }
        checkDurable(node, log.hardState, found)
        node.writes = []
        node.memory = found
        node.disk = found
        node.diskState = log.hardState
        node.commit = .zero
        node.applied = .zero
        node.term = log.hardState.term
        node.isLeader = false
        node.replaced = nil
        node.memberships = [membership]
        for entry in entries where entry.index > membership.index { learn(node, entry) }
        node.ruling = node.memberships.last!.membership
        node.rulingIndex = nil
    }

    private func checkDurable(_ node: Record, _ hardState: HardState, _ found: LogShadow) {
        var disk = node.disk
        var state = node.diskState
        func matches() -> Bool {
            state == hardState && disk.last == found.last && disk.lastChain == found.lastChain
        }
        var isKnown = matches()
        for write in node.writes where !isKnown {
            // A write that reaches into a second segment becomes durable in pieces.
            state = write.hardState ?? state
            isKnown = matches()
            if let base = write.reset { disk = LogShadow(after: base) }
            if !write.entries.isEmpty, !isKnown { disk.truncate(from: write.first) }
            for entry in write.entries where !isKnown {
                disk.append(term: entry.term, chain: entry.chain)
                isKnown = matches()
            }
            isKnown = isKnown || matches()
        }
        func text(_ state: HardState, _ log: LogShadow) -> String {
            "\(state.term), vote \(state.vote.map { "\($0)" } ?? "none"), log up to \(log.last)"
        }
        expect(
            isKnown,
            "\(node.id) starts with \(text(hardState, found)): not what was durable (\(text(node.diskState, node.disk)))"
                + " with some of \(node.writes.count) unfinished writes")
        expect(
            found.base <= disk.base,
            "\(node.id) starts with a log that begins after \(found.base), kept from \(disk.base)")
    }

    /// A node has reset its log at the start, because its state machine came from a snapshot.
    func rebased(_ node: Record, to index: LogIndex, term: Term) {
        node.memory = LogShadow(after: (index, term, committed[index.place]))
        node.disk = node.memory
        node.memberships.removeLast(node.memberships.count - 1)
        node.ruling = node.memberships[0].membership
    }

    // MARK: State machines

    /// A start or a snapshot has put the state machine at `index`.
    func restored(_ node: Record, index: LogIndex, digest: UInt64) {
        expect(digests.indices.contains(index.place), "\(node.id) has a state of \(index), which nobody has reached")
        guard violation == nil else { return }
        expect(digests[index.place] == digest, "state machine safety: \(node.id) restores another state at \(index)")
        node.applied = index
    }

    func applied(_ node: Record, index: LogIndex, digest: UInt64, request: RequestID?, isNew: Bool) {
        expect(index <= node.commit, "\(node.id) applies \(index), committed is \(node.commit)")
        expect(
            node.memory.chain(at: index).map { $0 == committed[index.place] } ?? true,
            "state machine safety: \(node.id) applies another entry \(index) than was committed")
        if index.place < digests.count {
            expect(
                digests[index.place] == digest, "state machine safety: \(node.id) comes to another state at \(index)")
        } else {
            expect(index.place == digests.count, "\(node.id) applies \(index), the next is \(digests.count)")
            digests.append(digest)
        }
        if let request, isNew {
            let first = effects[request] ?? index
            expect(first == index, "exactly once: request \(request) has effect at \(first) and again at \(index)")
            effects[request] = first
        }
        node.applied = index
    }
}

extension NodeID {
    /// The node's place in the arrays of the simulation.
    var position: Int { Int(number) - 1 }
}

extension LogIndex {
    /// The entry's place in an array of the whole log.
    var place: Int { Int(rawValue) }
}
