internal import Raft

/// The invariants after each step of a core.
extension Oracle {
    func check(_ node: Record, core: Core) {
        let id = node.id
        let status = core.status
        let commit = core.commitIndex
        expect(status.term >= node.term, "\(id): the term falls from \(node.term) to \(status.term)")
        expect(commit >= node.commit, "\(id): commit falls from \(node.commit) to \(commit)")
        let isLeader = status.role == .leader
        // A leader may commit entries and step down in the same step; then its old term counts.
        let declares: Term? = isLeader ? status.term : node.isLeader ? node.term : nil
        node.term = status.term
        if let first = node.replaced {
            expect(!isLeader, "leader append-only: \(id) replaces its own entry \(first)")
            node.replaced = nil
        }
        if isLeader, !node.isLeader { elected(node) }
        node.isLeader = isLeader
        expect(
            core.lastIndex == node.memory.last,
            "\(id): the core's log ends at \(core.lastIndex), the driver's at \(node.memory.last)")
        if commit > node.commit {
            committedRose(node, to: commit, by: declares)
            node.commit = commit
        }
        let durable = core.durableIndex
        expect(
            durable <= node.disk.last
                && (durable < max(node.disk.base, node.memory.base)
                    || node.disk.chain(at: durable) == node.memory.chain(at: durable)),
            "\(id) takes its log to be durable up to \(durable), and the disk has something else")
        let newest = node.memberships.last
        expect(
            newest?.index == core.membershipIndex,
            "\(id) takes the membership of \(core.membershipIndex) for the newest, its log has \(newest?.index ?? .zero)"
        )
        if let newest, node.rulingIndex != newest.index {
            expect(newest.membership == core.membership, "\(id) has another membership than its log at \(newest.index)")
            node.ruling = newest.membership
            node.rulingIndex = newest.index
        }
        expect(
            node.memory.base <= node.applied, "\(id): compacted through \(node.memory.base), applied \(node.applied)")
    }

    private func committedRose(_ node: Record, to commit: LogIndex, by declaring: Term?) {
        let id = node.id
        let log = node.memory
        expect(commit <= log.last, "\(id): committed \(commit), its log ends at \(log.last)")
        guard violation == nil else { return }
        if commit > committedIndex {
            expect(declaring != nil, "\(id) hears of commit \(commit), which no leader has declared")
            let term = declaring ?? .zero
            expect(log.term(at: commit) == term, "\(id) in \(term) commits \(commit) of an earlier term by counting")
            let chain = log.chain(at: commit)
            for voters in [node.ruling.voters, node.ruling.outgoing] where !voters.isEmpty {
                let holders = voters.count { hasStored($0, chain: chain, at: commit) }
                expect(
                    2 * holders > voters.count,
                    "\(id) in \(term) commits \(commit), which is on the disks of \(holders) of \(voters.count) voters")
            }
            guard violation == nil else { return }
            while committedIndex < commit, let chain = log.chain(at: committedIndex.next) {
                committed.append(chain)
                committedIn.append(term)
            }
        }
        expect(
            log.chain(at: commit).map { $0 == committed[commit.place] } ?? true,
            "\(id) holds another entry for committed \(commit) than everyone else")
    }

    private func elected(_ node: Record) {
        let (id, term) = (node.id, node.term)
        expect(leaders[term] ?? id == id, "election safety: \(leaders[term]!) and \(id) lead in \(term)")
        leaders[term] = id
        // Terms rise along the committed entries, except where a leader learned of a commit late.
        let place = committedIn.lastIndex { $0 < term } ?? 0
        let index = LogIndex(UInt64(place))
        expect(
            index <= node.memory.last && (node.memory.chain(at: index).map { $0 == committed[place] } ?? true),
            "leader completeness: \(id), elected in \(term), lacks committed entry \(index)")
    }
}

/// The disk of a node must hold what its messages promise.
extension Oracle {
    func sent(_ message: Message, by node: Record) {
        let disk = node.diskState
        switch message.body {
        case .preVoteRequest, .preVoteResponse: return
        case .voteResponse(granted: true):
            checkVote(message.from, for: message.to, in: message.term)
            expect(
                disk.term > message.term || disk.vote == message.to,
                "durable before promise: \(message.from) votes in \(message.term) before its disk has the vote")
        case .voteRequest:
            checkVote(message.from, for: message.from, in: message.term)
        case .appendAccepted(let match):
            expect(
                match <= node.disk.last,
                "durable before promise: \(message.from) acknowledges \(match), its disk has \(node.disk.last)")
            if let id = leaders[message.term], case let leader = records[id.position], leader.id == id,
                leader.isLeader, leader.term == message.term,
                let stored = node.disk.chain(at: match), let sent = leader.memory.chain(at: match)
            {
                expect(
                    stored == sent,
                    "\(message.from) acknowledges \(match) to \(leader.id), but its disk has another log")
            }
        default: break
        }
        expect(
            disk.term >= message.term,
            "durable before promise: \(message.from) speaks in \(message.term), its disk has \(disk.term)")
    }

    private func checkVote(_ voter: NodeID, for candidate: NodeID, in term: Term) {
        let given = votes[term]?[voter] ?? candidate
        expect(given == candidate, "\(voter) votes for \(given) and for \(candidate) in \(term)")
        votes[term, default: [:]][voter] = candidate
    }
}

/// A node's log as the oracle knows it: for every entry its term, and the hash of everything up to it.
struct LogShadow {
    /// Everything before this entry is compacted.
    private(set) var base: LogIndex
    private let first: LogIndex
    private var entries: [(term: Term, chain: UInt64)]

    /// An empty log that continues after an entry.
    init(after entry: (index: LogIndex, term: Term, chain: UInt64) = (.zero, .zero, 0)) {
        base = entry.index
        first = entry.index
        entries = [(entry.term, entry.chain)]
    }

    var last: LogIndex { first.advanced(by: entries.count - 1) }
    var lastChain: UInt64 { entries[entries.count - 1].chain }

    /// nil for an entry that is compacted or does not exist.
    private func entry(at index: LogIndex) -> (term: Term, chain: UInt64)? {
        index >= base && index <= last ? entries[index.distance(from: first)] : nil
    }
    func chain(at index: LogIndex) -> UInt64? { entry(at: index)?.chain }
    func term(at index: LogIndex) -> Term? { entry(at: index)?.term }

    mutating func append(term: Term, chain: UInt64) { entries.append((term, chain)) }

    /// Removes `index` and all after it.
    mutating func truncate(from index: LogIndex) {
        if index <= last { entries.removeLast(last.distance(from: index) + 1) }
    }

    mutating func compact(through index: LogIndex) { if index <= last { base = max(base, index) } }
}
