import Basics
import Detection
import Ledger
import LedgerFixture
import Raft
import TestSupport
import Testing

@Suite("Payments over time") struct ActivityTests {
    private let ledger = TestLedger()
    private let configuration = LedgerConfiguration(
        transactionIDs: 4_000, idempotencyKeys: 20, users: 40, merchants: 40, labels: 20)

    private static let second: Int64 = 1_000_000
    private static let hour = 3_600 * second
    /// How long it may be quiet between two entries.
    private static let pauses = [
        0, second, 20 * second, 61 * second, hour, 23 * hour, 24 * hour, 25 * hour, 24 * 7 * hour, 24 * 91 * hour,
    ]

    /// The payments of every step of the ring, counted one by one.
    private func count(
        _ taken: [(time: Int64, decision: Decision)], per step: Activity.Step, from start: Int64, through now: Int64
    ) -> [[UInt32]] {
        let last = now / step.microseconds
        let steps = Dictionary(grouping: taken) { $0.time / step.microseconds }
        return (max(last - Int64(step.kept) + 1, start / step.microseconds)...last).map { number in
            guard let payments = steps[number] else { return [0, 0, 0, 0] }
            return Decision.allCases.map { decision in UInt32(payments.count { $0.decision == decision }) }
        }
    }

    @Test(
        "They are those of a plain count, whatever elections, restarts and pauses come between",
        arguments: seeds(8) as [Int])
    func plainCount(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        var leader = LedgerState(configuration: configuration, version: .initial)
        var follower = leader
        let first = [
            leader.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear).command,
            leader.propose(RegistryChange.setAlertLimit(nil), author: "ada", nowMicroseconds: newYear).command,
        ]
        for command in first {
            leader.confirm(at: leader.applied.next)
            try follower.apply(try #require(command), at: leader.applied, sealer: ledger.sealer)
        }

        var now = newYear
        var number = 0
        var counted: [(time: Int64, decision: Decision)] = []
        var pending: [(command: Command, undo: LedgerUndo)] = []
        for _ in 0..<300 {
            now += Self.pauses[random.below(random.below(4) == 0 ? Self.pauses.count : 4)]
            switch random.below(8) {
            case 0..<4:
                let records = (0..<(1 + random.below(5))).map { _ in
                    number += 1
                    let amount = ["5", "9000", "90000"][random.below(3)]
                    return ledger.record(number, ledger.transaction(user: "u\(number % 9)", amount: amount, time: now))
                }
                let update = try ledger.propose([ledger.group(records)], &leader, now: now)
                pending.append((try #require(update.command), try #require(update.undo)))
            case 4, 5:
                for (command, _) in pending {
                    leader.confirm(at: leader.applied.next)
                    try follower.apply(command, at: leader.applied, sealer: ledger.sealer)
                    guard case .transactions(let time, let groups, _) = command else { continue }
                    counted += groups.flatMap(\.records).map { (time, $0.decision) }
                }
                pending = []
            case 6:
                for proposed in pending.reversed() { leader.undo(proposed.undo) }
                pending = []
                #expect(leader.encode() == follower.encode())
                leader = try LedgerState(decoding: leader.encode(), configuration: configuration)
            default:
                let later = now + Self.pauses[random.below(Self.pauses.count)]
                for step in Activity.Step.allCases {
                    let (from, payments) = try #require(follower.activity?.payments(per: step, through: later))
                    let expected = count(counted, per: step, from: newYear, through: later)
                    #expect(payments.map { [$0.approve, $0.review, $0.block, $0.challenge] } == expected)
                    #expect(from == (later / step.microseconds - Int64(expected.count) + 1) * step.microseconds)
                }
            }
        }
        #expect(Set(counted.map(\.decision)).count > 1)
    }

    @Test("Counting begins when the upgrade is finished, and not a second time")
    func beginning() throws {
        var state = LedgerState(configuration: configuration, version: .initial)
        _ = try ledger.propose([ledger.group(ids: [1])], &state)
        state.confirm(at: LogIndex(1))
        #expect(state.activity == nil)
        let lost = state.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear)
        #expect(state.activity != nil)
        state.undo(try #require(lost.undo))
        #expect(state.activity == nil)
        _ = state.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear + Self.hour)
        state.confirm(at: LogIndex(2))
        let hours = state.activity?.payments(per: .hour, through: newYear + 3 * Self.hour)
        #expect(hours?.fromMicroseconds == newYear + Self.hour)
        #expect(hours?.payments.map(\.approve) == [0, 0, 0])
    }
}
