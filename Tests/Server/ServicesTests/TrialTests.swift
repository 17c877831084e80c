import API
import Basics
import Coordinator
import Detection
import Ledger
import NodeFixture
import Services
import TestSupport
import Testing

@Suite(.serialized, .timeLimit(.minutes(5))) final class TrialTests: Sendable {
    private let node: SoloNode

    init() async throws {
        node = try SoloNode.leading()
    }

    deinit { node.stop() }

    private func rules(_ condition: String, _ decision: String = "block", sections: String = "") -> DetectionChange {
        let text = "version: 2\n\(sections)\nrules: [{id: tried, when: '\(condition)', decision: \(decision)}]"
        return .putRules(text, comment: "", expecting: nil)
    }

    @discardableResult
    private func change(_ change: DetectionChange) async throws -> ChangeReceipt {
        try await node.coordinator.registry.change(change, author: "ada")
    }

    private func trial(_ change: DetectionChange) async throws -> ChangeTrial {
        try await node.coordinator.registry.trial(of: node.coordinator.registry.candidate(change))
    }

    /// One payment for each number, a second apart, with that many units.
    private func pay(_ numbers: Range<Int>, _ code: String = "EUR", by user: (Int) -> String = { "c\($0)" })
        async throws
    {
        let start = wallClockMicroseconds() - 7_200_000_000
        let payments = numbers.map { number in
            let amount = Amount(minorUnits: Int64(number) * (code == "JPY" ? 1 : 100), currency: Currency(code)!)!
            let payment = Transaction(
                userID: user(number), amount: amount, merchant: "m", location: "Berlin, DE",
                occurredAtMicroseconds: start + Int64(number) * 1_000_000)
            return SubmittedTransaction(transaction: payment, id: nil)
        }
        _ = try await node.coordinator.submit(
            Submission(
                subject: "shop", idempotencyKey: nil, transactions: payments, wantsDecisions: true,
                deadlineMilliseconds: 60_000))
    }

    @Test func rulesAreCountedBesideTodaysAndNothingChanges() async throws {
        let empty = try await trial(rules("true"))
        #expect(empty.payments == 0 && empty.needsConfirmation == false)
        let version = try await change(rules("amount > 90 EUR", "review")).version
        try await pay(1..<101)

        let few = try await trial(rules("amount > 96 EUR"))
        #expect(
            few.payments == 100 && few.today == .init(stopped: 10) && few.withChange == .init(stopped: 4, blocked: 4))
        #expect(few.stricter == 4 && !few.drastic)
        let many = try await trial(rules("amount > 85 EUR", "review"))
        #expect(many.withChange == .init(stopped: 15) && many.stricter == 5 && many.drastic)
        let none = try await trial(rules("false"))
        #expect(none.withChange == .init() && none.stricter == 0 && none.drastic)
        #expect(try await node.coordinator.rules.rules(version: nil).version == version)
        await #expect(throws: BackendError.self) { try await trial(rules("amonut > 5")) }
        await #expect(throws: BackendError.notFound(what: "list \"none\"")) {
            try await trial(.addToList("none", entries: ["a"]))
        }
    }

    @Test func aNewCounterKnowsTheCustomersPaymentsFromBeforeTheLatestOnes() async throws {
        try await change(rules("false"))
        try await pay(1..<8) { "regular \($0)" }
        try await pay(8..<3_100)
        try await pay(3_100..<3_107) { "regular \($0 - 3_099)" }
        let counted = rules("counters.orders == 2", sections: "counters: {orders: {by: user, within: 1d}}")
        let result = try await trial(counted)
        #expect(result.payments == 1_000 && result.withChange.blocked == 7 && !result.drastic)
        #expect(result.notTried == [])
    }

    @Test func valuesThatNeedOtherCustomersOlderPaymentsAreNamed() async throws {
        try await change(rules("false"))
        let shared = rules(
            "counters.daily > 2500 or counters.brief > 2500 or merchant_count_7d > 2500 or device_is_new == 1",
            sections: "counters: {daily: {by: merchant, within: 1d}, brief: {by: merchant, within: 10m}}")
        try await pay(1..<100)
        #expect(try await trial(shared).notTried == [])
        try await pay(100..<3_100)
        #expect(try await trial(shared).notTried == ["daily", "merchant_count_7d"])
        try await change(shared)
        #expect(try await trial(shared).notTried == [])
    }

    @Test func listsAndRatesAreTriedByTheRulesThatReadThem() async throws {
        try await change(rules("user in list thieves or amount > 10000 EUR", sections: "lists: {thieves: user}"))
        try await pay(91..<111, "JPY")
        #expect(try await trial(.addToList("thieves", entries: ["c91", "c92", "nobody"])).withChange.blocked == 2)
        let upsideDown = try await trial(.putRates(OwnRates([CurrencyTag("JPY")!: 0.01])))
        #expect(upsideDown.today.blocked == 0 && upsideDown.withChange.blocked == 10 && upsideDown.drastic)
    }

    @Test(
        arguments: [
            ("JPY", 0.0061, "upside down"), ("GBP", 1.17, "upside down"), ("SEK", 112, "far from"), ("JPY", 185, nil),
            ("USD", 0.96, nil), ("TRY", 80, nil),
        ] as [(String, Double, String?)])
    func aRateThatCannotBeMeantIsNamed(code: String, units: Double, words: String?) async throws {
        let rates = DetectionChange.putRates(OwnRates([CurrencyTag(code)!: units]))
        let tried = try await trial(rates).warnings
        #expect(tried.map { $0.detail.contains(words ?? "") } == (words == nil ? [] : [true]))
        #expect(try await change(rates).warnings ?? [] == tried)
        #expect(try await trial(rates).warnings == [])
    }

    @Test func aNetworksNumberWithItsLettersIsNamed() async throws {
        let list = DetectionChange.putList("networks", kind: .id, description: "", entries: ["64500", "AS64501"])
        #expect(try await trial(list).warnings.map(\.line) == [2])
    }

    @Test func aPublicSuffixInAListIsNamed() async throws {
        let entries = ["burner.example", "EDU.PL", "example.co.uk", "*.co.uk", "xn--55qx5d.cn", "localdomain"]
        let receipt = try await change(.putList("throwaway", kind: .domain, description: "", entries: entries))
        #expect(receipt.warnings?.map(\.line) == [2, 4, 5])
        #expect(
            try await trial(.addToList("throwaway", entries: ["my.id"])).warnings.first?.detail.contains("my.id")
                == true)
    }
}
