import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import Security
import Testing

/// A leader, and a follower that applies what the leader commits. After each step both have the same bytes, these bytes
/// can be read again, and the step can be undone.
private struct Pair {
    private static let configuration = LedgerConfiguration(
        transactionIDs: 2, idempotencyKeys: 2, users: 2, merchants: 2, labels: 2)

    var leader = LedgerState(configuration: Pair.configuration, version: .initial)
    var now = newYear
    private(set) var last: Command?
    private var follower = LedgerState(configuration: Pair.configuration, version: .initial)
    private let sealer = TestLedger().sealer

    init(fourEyes: Bool) throws {
        _ = try commit { $0.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear) }
        let list = RegistryChange.putList(name: "a", kind: .user, description: "", values: [])
        _ = try commit { $0.propose(list, author: "ada", nowMicroseconds: newYear) }
        if fourEyes { try take(.requireApprovals) }
    }

    mutating func commit<Outcome>(_ take: (inout LedgerState) -> StateUpdate<Outcome>?) throws -> Outcome? {
        let before = leader.encode()
        let update = take(&leader)
        if let command = update?.command, let undo = update?.undo {
            var undone = leader
            undone.undo(undo)
            #expect(undone.encode() == before)
            leader.confirm(at: leader.applied.next)
            last = try Command.decode(command.encode())
            #expect(last == command)
            try follower.apply(command, at: leader.applied, sealer: sealer)
        }
        follower = try LedgerState(decoding: follower.encode(), configuration: Self.configuration)
        #expect(follower.encode() == leader.encode())
        return update?.outcome
    }

    @discardableResult
    mutating func take(_ change: AccessChange, by author: String = "ada") throws -> AccessOutcome? {
        try commit { [now] in $0.propose(change, author: author, nowMicroseconds: now) }
    }

    @discardableResult
    mutating func ask(
        _ change: RegistryChange, if condition: Precondition? = nil, by author: String = "ada"
    ) throws -> AccessOutcome? {
        let (view, now) = (LeaderView(sealer: sealer, members: [1], if: condition), now)
        var trial = leader
        guard
            try trial.proposeAny(change, by: view, author: author, nowMicroseconds: now).outcome.decoded(
                as: AccessChange.self) != nil
        else { return nil }
        return try commit { try? $0.proposeAny(change, by: view, author: author, nowMicroseconds: now) }?.decoded(
            as: AccessChange.self)
    }

    /// "changed", "unchanged", or the name of the refusal.
    mutating func close(_ id: UInt64, _ action: ApprovalAction = .approve, by author: String = "bob") throws -> String {
        let outcome = try take(.close(request: id, action, note: "why"), by: author)
        if case .refused(let refusal, _)? = outcome { return "\(refusal)" }
        return outcome.map { "\($0)" } ?? ""
    }
}

private func addition(_ key: UInt64, sealed: [UInt8] = [1], until: Int64? = nil) -> RegistryChange {
    .addToList(
        name: "a", values: [ListedValue(key: key, keys: [key], sealed: sealed)], details: ListEntryDetails(until: until)
    )
}

@Suite struct `Four eyes` {
    @Test func `make a change in the entry in which a second person approves it`() throws {
        var pair = try Pair(fourEyes: true)
        #expect(try pair.ask(addition(1)) == .held(request: 1, isNew: true))
        #expect(try pair.close(1, by: "ada") == "ownRequest")
        #expect(pair.leader.registry.list("a")?.count == 0)
        #expect(try pair.close(1) == "changed")
        #expect(pair.leader.registry.list("a")?[1]?.mark.author == "ada")
        #expect(pair.leader.changes.index(of: pair.leader.registry.revision) == pair.leader.applied)
        guard case .change(_, "bob", AccessChange.close(1, .approve, _, let made?))? = pair.last else {
            Issue.record("the entry lacks the change")
            return
        }
        #expect(made.author == "ada" && made.change == addition(1))
        #expect(pair.leader.approvals[1]?.change == nil)
    }

    @Test func `hold nothing while they are off, and nothing that is refused or changes nothing`() throws {
        var pair = try Pair(fourEyes: false)
        #expect(try pair.ask(addition(1)) == nil)
        try pair.take(.requireApprovals)
        #expect(try pair.ask(.addToList(name: "unknown", values: [])) == nil)
        #expect(try pair.ask(.deleteList(name: "unknown")) == nil)
        #expect(try pair.ask(addition(1), if: Precondition(match: .these([99]))) == nil)
    }

    @Test func `take a repeated request or approval once`() throws {
        var pair = try Pair(fourEyes: true)
        let condition = Precondition(match: .these([pair.leader.registry.revision]))
        try pair.ask(addition(1), if: condition)
        #expect(try pair.ask(addition(1, sealed: [2]), if: condition.repeated) == .held(request: 1, isNew: false))
        #expect(try pair.close(1) == "changed")
        #expect(try pair.close(1) == "unchanged")
        #expect(try pair.close(1, by: "eve") == "closed")
        #expect(try pair.ask(addition(1), if: condition.repeated) == nil)
    }

    @Test func `refuse a request whose subject has changed, and no other`() throws {
        var pair = try Pair(fourEyes: true)
        try pair.ask(addition(1))
        try pair.ask(addition(2))
        try pair.ask(addition(1, until: newYear * 2))
        try pair.ask(.deleteList(name: "a"))
        try pair.ask(addition(3), if: Precondition(match: .these([pair.leader.registry.revision])))
        try pair.ask(.setAlertLimit(.perDay(1)))
        try pair.ask(.setAlertLimit(.perDay(2)))
        for comment in ["# a\n", "# b\n"] {
            try pair.ask(
                .putRules(text: comment + RuleProgram.standardText, comment: "", restores: nil, expecting: nil))
        }
        var outcomes: [String] = []
        for id in 1...9 { outcomes.append(try pair.close(UInt64(id))) }
        #expect(outcomes == ["changed", "changed", "stale", "stale", "stale", "changed", "stale", "changed", "stale"])
    }

    @Test func `close requests that are rejected, withdrawn, dropped or too old`() throws {
        var pair = try Pair(fourEyes: true)
        for key in 1...4 { try pair.ask(addition(UInt64(key))) }
        #expect(try pair.close(1, .reject) == "changed")
        #expect(try pair.close(2, .withdraw) == "othersRequest")
        #expect(try pair.close(2, .withdraw, by: "ada") == "changed")
        #expect(try pair.close(1) == "closed")
        #expect(try pair.close(9) == "unknownRequest")
        var approvals = pair.leader.approvals
        approvals.erase([3], at: newYear)
        #expect(approvals.pending.map(\.id) == [4] && approvals[3]?.state == .dropped)
        pair.now += Approvals.lifetimeMicroseconds - 1
        #expect(!pair.leader.control.hasEndedAccess(at: pair.now))
        pair.now += 1
        #expect(try pair.close(3) == "closed")
        try pair.take(.expire)
        #expect(pair.leader.approvals.closed.map(\.state) == [.rejected, .withdrawn, .expired, .expired])
        #expect(pair.leader.registry.list("a")?.count == 0)
    }

    @Test func `let a model be stored at once, and its pusher is no second person for learning`() throws {
        var pair = try Pair(fourEyes: true)
        let model = LedgerDetectionTests.models[0]
        let id = try #require(ModelID(model.header.id))
        let push = RegistryChange.putModel(id: id, artifact: model.encode())
        #expect(try pair.ask(push) == nil)
        _ = try pair.commit { $0.propose(push, author: "eve", nowMicroseconds: newYear) }
        #expect(try pair.ask(.shadowModel(id)) == nil)
        try pair.ask(.activateModel(id), by: "redoubt")
        #expect(try pair.close(1, by: "eve") == "ownRequest")
        #expect(try pair.close(1) == "changed")
        #expect(pair.leader.registry.activeModel == id)
    }

    @Test func `end only with a second person`() throws {
        var pair = try Pair(fourEyes: true)
        try pair.ask(addition(1))
        #expect(try pair.take(.request(nil, if: nil, summary: "off")) == .held(request: 2, isNew: true))
        #expect(try pair.close(2, by: "ada") == "ownRequest")
        #expect(pair.leader.approvals.isRequired)
        #expect(try pair.close(2) == "changed")
        #expect(!pair.leader.approvals.isRequired && pair.leader.approvals[1]?.state == .dropped)
    }

    @Test func `are bounded, and other requests do not push an emergency out of the history`() throws {
        var pair = try Pair(fourEyes: true)
        try pair.ask(addition(1))
        #expect(try pair.close(1, .emergency, by: "ada") == "changed")
        var state = pair.leader
        func take(_ change: RegistryChange) -> AccessOutcome {
            state.propose(AccessChange.request(change, if: nil, summary: ""), author: "ada", nowMicroseconds: newYear)
                .outcome
        }
        for id in 2...UInt64(Approvals.closedKept + 2) {
            _ = take(addition(2))
            _ = state.propose(
                AccessChange.close(request: id, .withdraw, note: ""), author: "ada", nowMicroseconds: newYear)
        }
        #expect(state.approvals.closed.count == Approvals.closedKept + 1)
        #expect(state.approvals[1]?.state == .emergency && state.approvals[2] == nil)
        #expect(state.approvals.emergencyCount == 1)
        let large = take(addition(2, sealed: [UInt8](repeating: 0, count: Approvals.pendingBytes)))
        #expect(large == .refused(.tooManyRequests, "the changes that wait may have 16777216 bytes in all"))
        for key in 0..<UInt64(Approvals.pendingKept) { _ = take(addition(10 + key)) }
        let last = take(addition(2))
        #expect(last == .refused(.tooManyRequests, "100 requests wait"))
    }
}

@Suite struct `A revocation` {
    private let second = newYear / 1_000_000

    private func revocation(
        _ kind: Revocation.Target.Kind, _ name: String, at time: Int64 = newYear, until: Int64 = .max
    ) -> Revocation {
        Revocation(Revocation.Target(kind, name), author: "ada", timeMicroseconds: time, untilMicroseconds: until)
    }

    private func covers(_ pair: Pair, _ subject: String, id: String = "other", issued: Int64?) -> Bool {
        pair.leader.revocations.covers(Principal(subject: subject, roles: [], tokenID: id, issuedAtSeconds: issued))
    }

    @Test func `covers one token, or those that a subject has got until then`() throws {
        var pair = try Pair(fourEyes: false)
        try pair.take(.revoke(revocation(.token, "t")))
        try pair.take(.revoke(revocation(.subject, "eve")))
        #expect(covers(pair, "bob", id: "t", issued: second + 5))
        #expect(!covers(pair, "bob", id: "eve", issued: nil) && !covers(pair, "t", issued: nil))
        #expect(covers(pair, "eve", issued: second) && covers(pair, "eve", issued: nil))
        #expect(!covers(pair, "eve", issued: second + 1))
        #expect(try pair.take(.lift(Revocation.Target(.subject, "eve"))) == .changed)
        #expect(!covers(pair, "eve", issued: second))
    }

    @Test func `never shrinks by another one, and goes at its end`() throws {
        var pair = try Pair(fourEyes: false)
        let first = revocation(.subject, "eve", until: newYear + 9_000_000)
        try pair.take(.revoke(first))
        try pair.take(.revoke(revocation(.subject, "eve", at: newYear + 2_000_000, until: newYear + 3_000_000)))
        #expect(try pair.take(.revoke(first)) == .unchanged)
        pair.now += 8_999_999
        #expect(try pair.take(.expire) == .unchanged)
        #expect(covers(pair, "eve", issued: second + 2))
        pair.now += 1
        #expect(try pair.take(.expire) == .changed)
        #expect(pair.leader.revocations.count == 0)
    }

    @Test func `is refused at the limit`() throws {
        var writer = ByteWriter()
        writer.writeArray((0..<Revocations.kept).map { revocation(.token, "\($0)") })
        var all = try writer.bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try Revocations(from: &reader)
        }
        let outcomes = [all.add(revocation(.token, "new")), all.add(revocation(.token, "1"))]
        #expect(outcomes == [.refused(.tooManyRevocations, "there are 10000 revocations"), .unchanged])
    }
}
