import Basics
import Detection
import Ledger
import LedgerFixture
import ModelFixture
import Raft
import Testing

@Suite("The alert budget in the replicated state") struct LedgerBudgetTests {
    private let ledger = TestLedger()
    private let configuration = LedgerConfiguration(
        transactionIDs: 4_000, idempotencyKeys: 20, users: 40, merchants: 40, labels: 20)

    private func group(_ numbers: Range<Int>) -> ProposedGroup {
        ledger.group(
            numbers.map { number in
                ledger.record(
                    number + 1,
                    ledger.transaction(
                        user: "u\(number % 13)", amount: "\(1 + number * 37 % 900)", merchant: "m\(number % 7)",
                        time: newYear + Int64(number) * 60_000_000))
            })
    }

    private func upgraded() throws -> (state: LedgerState, log: [Command]) {
        var state = LedgerState(configuration: configuration, version: .initial)
        let upgrade = state.propose(VersionChange(to: .latest), author: "founding", nowMicroseconds: newYear)
        state.confirm(at: state.applied.next)
        return (state, [try #require(upgrade.command)])
    }

    @Test("A new cluster begins with a budget; an upgraded one keeps its thresholds")
    func beginning() throws {
        #expect(try upgraded().state.registry.alertLimit == .standard)
        var state = LedgerState(configuration: configuration, version: .previous)
        _ = try ledger.propose([group(0..<1)], &state)
        state.confirm(at: state.applied.next)
        _ = state.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear)
        state.confirm(at: state.applied.next)
        #expect(state.registry.alertLimit == nil)
    }

    @Test func `ranks by expected loss in a new cluster, and keeps a ranking when the limit changes`() throws {
        #expect(try upgraded().state.registry.alertRanking == .expectedLoss)
        let business = try Business()
        try business.change(RegistryChange.setAlertRanking(.probability))
        #expect(business.follower.registry.alertRanking == .probability)
        try business.change(RegistryChange.setAlertLimit(.perDay(3), ranking: .expectedLoss))
        try business.change(RegistryChange.setAlertLimit(.perDay(4)))
        #expect(business.follower.registry.alertRanking == .expectedLoss)
        try business.change(RegistryChange.setAlertRanking(.probability))
        let registry = business.follower.registry
        #expect(registry.alertLimit == .perDay(4) && registry.alertRanking == .probability)
    }

    @Test("Every node, and a node that restarts, chooses as the leader does", arguments: [false, true])
    func equality(hasModels: Bool) throws {
        var (leader, log) = try upgraded()
        func take(_ command: Command?) throws {
            log.append(try #require(command))
            leader.confirm(at: leader.applied.next)
        }
        try take(
            leader.propose(RegistryChange.setAlertLimit(.perThousand(50)), author: "a", nowMicroseconds: newYear)
                .command)
        if hasModels {
            for seed in 1...2 {
                let model = ModelFixture.model(seed: UInt64(seed), review: 1.5, block: 1.5)
                let id = ModelID(model.header.id)!
                let put = RegistryChange.putModel(id: id, artifact: model.encode())
                try take(leader.propose(put, author: "a", nowMicroseconds: newYear).command)
                let use = seed == 1 ? RegistryChange.activateModel(id) : .shadowModel(id)
                try take(leader.propose(use, author: "a", nowMicroseconds: newYear).command)
            }
        }
        for step in 0..<100 {
            // What an election takes back leaves no trace.
            let lost = try ledger.propose([group(step * 20..<step * 20 + 9)], &leader, now: newYear + 1)
            leader.undo(try #require(lost.undo))
            try take(ledger.propose([group(step * 20..<step * 20 + 20)], &leader, now: newYear + Int64(step)).command)
            if step == 80 {
                let change = RegistryChange.setAlertRanking(.probability)
                try take(leader.propose(change, author: "a", nowMicroseconds: newYear).command)
            }
            if step == 60, hasModels {
                let change = RegistryChange.activateModel(leader.registry.shadowModel)
                try take(leader.propose(change, author: "a", nowMicroseconds: newYear).command)
            }
        }
        var follower = LedgerState(configuration: configuration, version: .initial)
        for (position, command) in log.enumerated() {
            if position == log.count / 2 {
                follower = try LedgerState(decoding: follower.encode(), configuration: configuration)
            }
            let read = try Command.decode(command.encode())
            #expect(read == command)
            try follower.apply(read, at: follower.applied.next, sealer: ledger.sealer)
        }
        #expect(follower.encode() == leader.encode())
        let chosen = leader.budgets.active.volume.total(.chosen)
        #expect(hasModels ? 80...120 ~= chosen : chosen <= 120, "\(chosen) of 2,000 payments")
        #expect(chosen > 0)
    }
}
