import Basics
import Ledger
import LedgerFixture
import Raft
import Security
import Testing

@Suite struct `The answers that the state keeps` {
    private let sealer = TestLedger().sealer
    private var leader = LedgerState(version: .initial)
    private var follower = LedgerState(version: .initial)

    init() throws { try commit(leader.propose(VersionChange(to: .latest), author: "", nowMicroseconds: newYear), nil) }

    private mutating func commit<Outcome>(_ update: StateUpdate<Outcome>, _ answer: Answer?) throws {
        leader.confirm(at: leader.applied.next)
        try follower.apply(
            .command, try #require(update.command).encode(with: answer.map { [$0] } ?? []), at: leader.applied,
            sealer: sealer)
    }

    @discardableResult
    private mutating func keep(_ number: UInt128, isKey: Bool = true, bytes: Int = 1, at time: Int64 = newYear) throws
        -> RequestNumber
    {
        let request = RequestNumber(number, fingerprint: isKey ? 7 : nil)
        let answer = Answer(to: request, outcome: [UInt8](repeating: 1, count: bytes))
        try commit(leader.propose(answer, with: StateUpdate(()), nowMicroseconds: time), answer)
        return request
    }

    @Test mutating func `come with the change, and name its entry on every node and after a restart`() throws {
        let answer = Answer(to: RequestNumber(1, memo: [2]), outcome: [3])
        let change = leader.propose(AccessChange.requireApprovals, author: "ada", nowMicroseconds: newYear)
        let update = leader.propose(answer, with: change, nowMicroseconds: newYear)
        #expect(update.command == change.command && leader.pendingCount == 1)
        #expect(leader.firstAnswer(to: answer.request, nowMicroseconds: newYear)?.index == nil)
        try commit(update, answer)
        for state in [
            leader, follower, try LedgerState(decoding: leader.encode(), configuration: leader.configuration),
        ] {
            let first = try #require(state.firstAnswer(to: RequestNumber(1), nowMicroseconds: newYear))
            #expect(first.answer == answer && first.index == LogIndex(2) && state.approvals.isRequired)
        }
    }

    @Test(arguments: [(true, 86_400), (false, 600)])
    mutating func `count for their time, and then the number is free`(isKey: Bool, seconds: Int64) throws {
        let (request, end) = (try keep(1, isKey: isKey), newYear + seconds * 1_000_000)
        #expect(leader.firstAnswer(to: request, nowMicroseconds: end - 1) != nil)
        #expect(leader.firstAnswer(to: request, nowMicroseconds: end) == nil)
        try keep(1, isKey: isKey, bytes: 2, at: end)
        #expect(follower.firstAnswer(to: request, nowMicroseconds: end)?.answer.outcome.count == 2)
        #expect(follower.encode() == leader.encode() && leader.droppedAnswers == 0)
    }

    @Test mutating func `make room within their own kind, which is counted and can be undone`() throws {
        let (own, first) = (try keep(1, isKey: false), try keep(2, bytes: 9 << 20))
        let before = leader.encode()
        let large = Answer(to: RequestNumber(3, fingerprint: 7), outcome: [UInt8](repeating: 1, count: 9 << 20))
        let update = leader.propose(large, with: StateUpdate(()), nowMicroseconds: newYear + 1)
        #expect(leader.firstAnswer(to: first, nowMicroseconds: newYear) == nil && leader.droppedAnswers == 1)
        #expect(leader.firstAnswer(to: own, nowMicroseconds: newYear) != nil)
        leader.undo(try #require(update.undo))
        let isAsBefore = leader.encode() == before
        #expect(isAsBefore)
    }

    @Test mutating func `are at most a hundred thousand`() throws {
        for number in 0...100_000 { try keep(UInt128(number)) }
        let kept = [0, 1].map {
            follower.firstAnswer(to: RequestNumber($0, fingerprint: 7), nowMicroseconds: newYear) != nil
        }
        #expect(kept == [false, true] && follower.droppedAnswers == 1)
    }
}
