import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging
import Raft
import RaftLog
import Synchronization
import TestSupport
import Testing

import struct Security.BlindIndex
import struct Security.KeyID
import struct Security.SHA256Digest
import class Security.Sealer
import struct Security.SealingKey

@Suite(.timeLimit(.minutes(5))) struct SequencerTests {
    private let desk = Desk()
    private let answers = Answers()

    private func status(_ role: Status.Role, _ term: UInt64, established: Bool = false) -> Status {
        Status(role: role, term: Term(term), leader: NodeID(1), established: established)
    }

    /// Makes the node lead in `term`, its no-op committed.
    private func lead(_ sequencer: Sequencer, term: UInt64, desk: Desk? = nil) {
        let desk = desk ?? self.desk
        sequencer.statusChanged(status(.leader, term))
        let noop = desk.append(noop: Term(term))
        sequencer.committed(through: noop)
        sequencer.statusChanged(status(.leader, term, established: true))
    }

    private func isAccepted(_ outcome: ProposalReply?) -> Bool {
        guard case .committed(_, .groups(let groups)) = outcome, case .accepted(let records) = groups.first,
            case .accepted = records.first
        else { return false }
        return true
    }

    private func isDuplicate(_ outcome: ProposalReply?) -> Bool {
        guard case .committed(_, .groups(let groups)) = outcome else { return false }
        return groups.first == .accepted([.duplicate])
    }

    @Test func `a proposal is answered only when its entry is committed`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        #expect(answers[1] == nil)
        sequencer.committed(through: LogIndex(2))
        #expect(isAccepted(try await answers.wait(for: 1)))
        sequencer.stop()
    }

    @Test func `background work gives way to single payments, at the leader and at a follower`() async throws {
        let sequencer = desk.sequencer()
        defer { sequencer.stop() }
        lead(sequencer, term: 1)
        for number in 1...10 {
            #expect(!desk.backgroundShare.isGivingWay)
            sequencer.submit(.groups([desk.group(number)]), reply: answers.reply(number))
            try await desk.wait { $0.log.count == number + 1 }
            sequencer.committed(through: LogIndex(UInt64(number + 1)))
        }
        try await eventually { desk.backgroundShare.isGivingWay }

        let other = Desk()
        let log = desk.content.withLock { $0.log }
        other.content.withLock { $0.log = log }
        let follower = other.sequencer()
        defer { follower.stop() }
        follower.committed(through: LogIndex(11))
        try await eventually { other.backgroundShare.isGivingWay }

        let (command, _) = try Command.decodeWithAnswers(log[1].payload)
        guard case .transactions(_, let groups, _) = command else {
            Issue.record("the entry has no payments")
            return
        }
        for (count, isLive) in [(0, false), (10, true), (11, false)] {
            let group = LedgerGroup(key: nil, records: Array(repeating: groups[0].records[0], count: count))
            #expect(
                Command.transactions(timeMicroseconds: 0, groups: [group, group]).liveRequestCount == (isLive ? 2 : 0))
        }
    }

    @Test func `an entry that is too large is undone, and the proposals beside it are taken`() async throws {
        var limits = Sequencer.Limits()
        limits.encodedBytesPerEntry = 2_000
        let sequencer = desk.sequencer(limits: limits)
        defer { sequencer.stop() }
        lead(sequencer, term: 1)
        // While this entry is pending, the next two proposals gather for one entry.
        sequencer.submit(.verification(id: 1), reply: answers.reply(0))
        try await desk.wait { $0.log.count == 2 }
        sequencer.submit(.groups((1...50).map { desk.group($0) }), reply: answers.reply(1))
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(2))
        sequencer.committed(through: LogIndex(2))
        if case .refused(.tooLarge)? = try await answers.wait(for: 1) {} else { Issue.record("it is not refused") }
        try await desk.wait { $0.log.count == 3 }
        sequencer.committed(through: LogIndex(3))
        #expect(isAccepted(try await answers.wait(for: 2)))
        #expect(try await sequencer.committedState().state.transactionCount == 1)
    }

    @Test func `what was sealed before a new key counts goes into the log under that key`() async throws {
        let sequencer = desk.sequencer()
        let oldKey = desk.sealer.keyID
        let late = desk.group(2)
        defer { sequencer.stop() }
        var ring = desk.sealer.ring
        let added = ring.addKey()
        let key = try #require(added)
        try desk.sealer.adopt(ring)
        lead(sequencer, term: 1)
        let label = ProposedLabel(
            id: TransactionID(rawValue: 1), verdict: .fraud, source: "test", labelledAtMicroseconds: 0)
        let proposals: [Proposal] = [
            .groups([desk.group(1)]),
            .change(author: "", KeyChange.activate(key, indexKey: ring.indexKeyID, earlierKeys: [oldKey])),
            .groups([late]), .labels([label]),
        ]
        for (number, proposal) in proposals.enumerated() {
            sequencer.submit(proposal, reply: answers.reply(number))
            try await desk.wait { $0.log.count >= number + 2 }
            sequencer.committed(through: LogIndex(UInt64(number + 2)))
        }
        let bodies = try desk.content.withLock { $0.log }.dropFirst().flatMap { entry -> [[UInt8]] in
            switch try Command.decode(entry.payload) {
            case .transactions(_, let groups, _): groups.flatMap(\.records).map(\.body)
            case .labels(_, let labels): labels.map(\.body)
            default: []
            }
        }
        #expect(bodies.map { KeyID(ofSealed: $0) } == [oldKey, key, key])
        #expect(desk.sealer.keyID == key)
    }

    @Test func `a repetition of what is not committed yet waits for it`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        sequencer.submit(.groups([desk.group(1, mayBeKnown: true)]), reply: answers.reply(2))
        #expect(answers[2] == nil)
        sequencer.committed(through: LogIndex(2))
        #expect(isDuplicate(try await answers.wait(for: 2)))
        #expect(desk.lastIndex == LogIndex(2))
        sequencer.stop()
    }

    @Test func `what a deposed leader had not committed is undone, and can be taken again`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        sequencer.statusChanged(status(.follower, 2))
        guard case .refused(.leadershipLost) = try await answers.wait(for: 1) else {
            Issue.record("the deposed leader answered \(String(describing: answers[1]))")
            return
        }
        // The new leader overwrote the entry.
        desk.content.withLock { _ = $0.log.removeLast() }
        lead(sequencer, term: 3)
        sequencer.submit(.groups([desk.group(1, mayBeKnown: true)]), reply: answers.reply(2))
        try await desk.wait { $0.log.count == 3 }
        sequencer.committed(through: LogIndex(3))
        #expect(isAccepted(try await answers.wait(for: 2)))
        sequencer.stop()
    }

    @Test func `what survived the change of leaders is known, and a repetition of it is dropped`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        sequencer.statusChanged(status(.follower, 2))
        _ = try await answers.wait(for: 1)
        // The entry stayed in the log; it is committed with the no-op of the next term.
        lead(sequencer, term: 3)
        sequencer.submit(.groups([desk.group(1, mayBeKnown: true)]), reply: answers.reply(2))
        #expect(isDuplicate(try await answers.wait(for: 2)))
        sequencer.stop()
    }

    @Test func `a proposal waits for an elected leader to be established, and is refused when it is not`() async throws
    {
        let sequencer = desk.sequencer()
        sequencer.statusChanged(status(.leader, 1))
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        sequencer.statusChanged(status(.follower, 2))
        guard case .refused(.notLeader) = try await answers.wait(for: 1) else {
            Issue.record("answered \(String(describing: answers[1]))")
            return
        }
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(2))
        guard case .refused(.notLeader) = try await answers.wait(for: 2) else {
            Issue.record("a follower answered \(String(describing: answers[2]))")
            return
        }
        sequencer.stop()
    }

    @Test func `a refused proposal leaves no trace in the state`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        desk.content.withLock { $0.refusesProposals = true }
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(1))
        guard case .refused = try await answers.wait(for: 1) else {
            Issue.record("answered \(String(describing: answers[1]))")
            return
        }
        desk.content.withLock { $0.refusesProposals = false }
        sequencer.submit(.groups([desk.group(1)]), reply: answers.reply(2))
        try await desk.wait { $0.log.count == 2 }
        sequencer.committed(through: LogIndex(2))
        #expect(isAccepted(try await answers.wait(for: 2)))
        sequencer.stop()
    }

    @Test func `a body that can't be opened refuses its own request alone`() async throws {
        let sequencer = desk.sequencer()
        let good = desk.group(1)
        let record = desk.group(2).records[0]
        let bad = ProposedGroup(
            records: [
                ProposedRecord(
                    id: record.id, fingerprint: 1, userKey: record.userKey, occurredAtMicroseconds: 0,
                    body: record.body.dropLast() + [record.body.last! ^ 1])
            ], mayBeKnown: false)
        sequencer.statusChanged(status(.leader, 1))
        sequencer.submit(.groups([bad]), reply: answers.reply(1))
        sequencer.submit(.groups([good]), reply: answers.reply(2))
        let noop = desk.append(noop: Term(1))
        sequencer.committed(through: noop)
        sequencer.statusChanged(status(.leader, 1, established: true))
        guard case .refused(.unreadable) = try await answers.wait(for: 1) else {
            Issue.record("answered \(String(describing: answers[1]))")
            return
        }
        try await desk.wait { $0.log.count == 2 }
        sequencer.committed(through: LogIndex(2))
        #expect(isAccepted(try await answers.wait(for: 2)))
        #expect(desk.content.withLock { $0.failure } == nil)
        sequencer.stop()
    }

    @Test func `a membership belongs to the state from its entry on`() async throws {
        let sequencer = desk.sequencer(bytesPerCheckpoint: 1)
        let first = Membership(voters: [NodeID(1)], contacts: [NodeID(1): [7]])
        let second = Membership(voters: [NodeID(1)], learners: [NodeID(2)], contacts: [NodeID(1): [7], NodeID(2): []])
        for membership in [first, second] {
            sequencer.committed(through: desk.append(.membership, membership.encode(), term: Term(3)))
            let snapshot = try await sequencer.committedState()
            #expect(snapshot.membership == membership && snapshot.index == desk.lastIndex && snapshot.term == Term(3))
        }
        #expect(try await desk.checkpoints.newest()?.membership == first)
        sequencer.committed(through: desk.append(.membership, [1, 2, 3], term: Term(3)))
        try await desk.wait { $0.failure == "entry 3 holds no membership that can be read" }
        sequencer.stop()
    }

    /// Returns the log of a leader that stored five transactions, whose third entry is a membership, and its state at
    /// entry 4.
    private func logOfLeader() async throws -> (log: [LogEntry], snapshot: CommittedState) {
        let leader = Desk()
        let sequencer = leader.sequencer()
        let membership = Membership(voters: [NodeID(1)], contacts: [NodeID(1): []])
        lead(sequencer, term: 1, desk: leader)
        for number in 1...5 {
            if number == 2 {
                sequencer.committed(through: leader.append(.membership, membership.encode(), term: Term(1)))
            }
            let last = leader.lastIndex
            sequencer.submit(.groups([leader.group(number)]), reply: answers.reply(100 + number))
            try await leader.wait { $0.log.count == Int(last.rawValue) + 1 }
            sequencer.committed(through: leader.lastIndex)
            #expect(isAccepted(try await answers.wait(for: 100 + number)))
        }
        sequencer.stop()
        let log = leader.content.withLock { $0.log }
        let follower = Desk()
        follower.content.withLock { $0.log = log }
        let following = follower.sequencer()
        following.committed(through: LogIndex(4))
        let snapshot = try await following.committedState()
        following.stop()
        return (log, snapshot)
    }

    private func digest(at index: UInt64, _ sequencer: Sequencer) async throws -> SHA256Digest {
        try await eventually("the digest") { sequencer.digests.digest(at: LogIndex(index)) != nil }
        return try #require(sequencer.digests.digest(at: LogIndex(index)))
    }

    @Test func `a follower goes on from a snapshot's state, as if it had applied the log before it`() async throws {
        let (log, snapshot) = try await logOfLeader()
        #expect(snapshot.index == LogIndex(4) && snapshot.term == Term(1) && snapshot.membership.voters == [NodeID(1)])
        let verify = LogEntry(
            index: LogIndex(8), term: Term(1), kind: .command,
            payload: Command.verify(timeMicroseconds: snapshot.state.timeMicroseconds, id: 1).encode())
        var digests: [SHA256Digest] = []
        for isInstalled in [false, true] {
            let desk = Desk()
            desk.content.withLock { $0.log = log + [verify] }
            let sequencer = desk.sequencer(bytesPerCheckpoint: 1)
            if isInstalled {
                // What the log held before is gone.
                desk.content.withLock { content in
                    for position in 0..<4 {
                        content.log[position] = LogEntry(
                            index: LogIndex(UInt64(position + 1)), term: Term(1), kind: .membership, payload: [])
                    }
                }
                try await sequencer.install(snapshot)
                #expect(sequencer.stateIndex == LogIndex(4))
                // A snapshot that is not newer than the state changes nothing.
                try await sequencer.install(snapshot)
            }
            sequencer.committed(through: LogIndex(8))
            digests.append(try await digest(at: 8, sequencer))
            // An older snapshot changes nothing either. When the call returns, the checkpoint has been requested.
            try await sequencer.install(snapshot)
            #expect(sequencer.stateIndex == LogIndex(8))
            let checkpoint = try #require(try await desk.checkpoints.newest())
            #expect(checkpoint.membership == snapshot.membership && checkpoint.index == LogIndex(8))
            sequencer.stop()
        }
        #expect(digests[0] == digests[1])
    }

    @Test func `a leader refuses a snapshot, and so does one that has ended`() async throws {
        let (_, snapshot) = try await logOfLeader()
        let sequencer = desk.sequencer()
        sequencer.statusChanged(status(.leader, 1))
        await #expect(throws: SequencerError.leads) { try await sequencer.install(snapshot) }
        sequencer.statusChanged(status(.follower, 2))
        try await sequencer.install(snapshot)
        sequencer.stop()
        await #expect(throws: SequencerError.stopped) { try await sequencer.install(snapshot) }
    }

    @Test func `leader and follower have the same digest at a verification`() async throws {
        let sequencer = desk.sequencer()
        lead(sequencer, term: 1)
        sequencer.submit(.groups([desk.group(1), desk.group(2)]), reply: answers.reply(1))
        try await desk.wait { $0.log.count == 2 }
        sequencer.submit(.verification(id: 9), reply: answers.reply(2))
        sequencer.committed(through: LogIndex(2))
        try await desk.wait { $0.log.count == 3 }
        sequencer.submit(.groups([desk.group(3)]), reply: answers.reply(3))
        sequencer.committed(through: LogIndex(3))
        #expect(try await answers.wait(for: 2) != nil)

        let follower = Desk()
        follower.content.withLock { $0.log = desk.content.withLock { $0.log } }
        let following = follower.sequencer()
        following.committed(through: LogIndex(3))
        #expect(try await digest(at: 3, following) == (try await digest(at: 3, sequencer)))
        sequencer.stop()
        following.stop()
    }
}
