import API
import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import ModelFixture
import NodeFixture
import Security
import Services
import TestSupport
import Testing

@Suite(.serialized, .timeLimit(.minutes(5))) final class RuleServiceTests: Sendable {
    private let node: SoloNode

    init() async throws {
        node = try SoloNode.leading()
    }

    deinit { node.stop() }

    @discardableResult
    private func change(_ change: DetectionChange) async throws -> ChangeReceipt {
        try await node.coordinator.registry.change(change, author: "ada")
    }

    @discardableResult
    private func put(_ rules: String) async throws -> ChangeReceipt {
        try await change(.putRules(rules, comment: "", expecting: nil))
    }

    @discardableResult
    private func pay(_ euros: Int64, by user: String = "ada") async throws -> Decision? {
        let payment = Transaction(
            userID: user, amount: Amount(minorUnits: 100 * euros, currency: Currency("EUR")!)!, merchant: "m",
            location: "Berlin, DE", occurredAtMicroseconds: wallClockMicroseconds())
        let submission = Submission(
            subject: "shop", idempotencyKey: nil, transactions: [SubmittedTransaction(transaction: payment, id: nil)],
            wantsDecisions: true, deadlineMilliseconds: 20_000)
        return try await node.coordinator.submit(submission).items[0].decision?.decision
    }

    private func fill() async throws {
        while try await CounterFillJob(JobContext(node.coordinator, rowsPerSecond: 100_000)).step() != nil {}
    }

    private func backtest(_ rules: String, from: Int64? = nil) async throws -> BacktestStatus.Report {
        try await node.settle()
        let service = BacktestService(node.coordinator)
        defer { service.stop() }
        let id = try await service.startBacktest(BacktestRequest(rules: .text(rules), fromMicroseconds: from)).id
        try await eventually("the end of the backtest") { try await service.backtest(id).state != .running }
        return try #require(try await service.backtest(id).report)
    }

    private func entries(of list: String) async throws -> [String] {
        try await node.coordinator.lists.list(list, offset: 0, limit: 10).entries.map(\.value)
    }

    @Test func sumsFollowRatesAndListsAndABacktestRepeatsThem() async throws {
        try await put("rules: []")
        try await pay(80)
        let rules = """
            version: 2
            lists: {shops: merchant}
            counters: {spent: {by: user, sum: amount, in: SEK, where: merchant in list shops, within: 1d}}
            rules:
              - {id: large, when: amount > 50 EUR, decision: block}
              - {id: first, when: user_payments == 0, decision: block}
              - {id: exact, when: "counters.spent in [1_100, 1_300]", decision: challenge}
            """
        try await put(rules)
        let start = wallClockMicroseconds()
        #expect(try await pay(10) == .approve)
        try await change(.putList("shops", kind: .merchant, description: "", entries: ["m"]))
        try await fill()
        #expect(try await pay(10) == .challenge)
        try await change(.putRates(OwnRates([CurrencyTag("SEK")!: 10])))
        #expect(try await pay(10) == .approve)
        // The first 100 EUR keep their rate of 11.
        #expect(try await pay(10) == .challenge)
        #expect(try await node.coordinator.rules.rates(consistency: .linearizable).overrides == ["SEK": 10])

        let report = try await backtest(rules, from: start)
        #expect([report.payments, report.changed] == [4, 0])
        #expect(
            report.notTried == [
                "For 1 of 4 payments the list shops did not exist yet, so rules were not tried with its entries.",
                "For 2 of 4 payments the rates differed from today's, and rules were tried with those.",
            ])
    }

    @Test func `a backtest says that it lacks the payments of erased customers`() async throws {
        for user in ["ada", "bo"] { try await pay(10, by: user) }
        _ = try await node.coordinator.privacy.erase("bo", author: "ada") { [] }
        try await pay(10)
        let sentences = try await backtest("rules: []").notTried
        #expect(sentences.count == 1 && sentences[0].hasPrefix("1 of 2 payments were decided before an erasure"))
    }

    @Test func `a backtest ends an allowance at its label, also within an entry`() async throws {
        let rules = "rules: [{id: large, when: amount > 500 EUR, decision: review}]"
        let coordinator = node.coordinator
        try await put(rules)
        try await pay(900)
        var query = TransactionQuery(TransactionFilter())
        query.consistency = .linearizable
        let first = try #require(try await coordinator.payments.transactions(query).records.first)
        _ = try await coordinator.allowances.allow(customerOf: first, days: 1, reason: nil, by: Author("bo"))
        #expect(try await pay(900) == .approve)

        let fraud = ProposedLabel(
            id: first.id, verdict: .fraud, source: "bank", labelledAtMicroseconds: ProposedLabel.undated)
        let next = ProposedRecord(
            sealing: first.transaction, id: TransactionID(rawValue: first.id.rawValue + 1), isOccurrenceGiven: true,
            coordinator.sealer, coordinator.blindIndex)
        let groups = [ProposedGroup(reports: [.label(fraud)]), ProposedGroup(records: [next], mayBeKnown: false)]
        _ = try await coordinator.commit(.groups(groups), by: Author("shop"))
        let stored = try await coordinator.payments.transaction(next.id, consistency: .linearizable)
        #expect(stored?.decision.decision == .review)
        #expect(try await backtest(rules).changed == 0)
    }

    @Test func aModelBringsItsCounterAndABacktestRepeatsIt() async throws {
        try await put("rules: []")
        try await change(.setAlertLimit(nil))
        try await change(.putList("shops", kind: .merchant, description: "", entries: ["m"]))
        for _ in 0..<2 { try await pay(10) }
        let rules = """
            lists: {shops: merchant}
            counters: {uses: {by: location, where: merchant in list shops, within: 1d}}
            rules: []
            """
        let model = try ModelFixture.model(rules: rules, blocking: "counters.uses", above: 2.5)
        try await change(.pushModel(model.encode()))
        try await change(.activateModel(#require(ModelID(model.header.id))))
        #expect(try await pay(10) == .approve)
        try await fill()
        #expect(try await pay(10) == .block)

        let other = "counters: {uses: {by: device, within: 1h}}\nrules: []"
        try await put(other)
        #expect(try await pay(10) == .block)
        let counters = try await node.coordinator.counters.counters(consistency: .linearizable).counters
        #expect(counters.map(\.models) == [[], [model.header.id]])
        #expect(counters.map(\.onlyForModels) == [false, true])
        for tried in ["rules: []", other, rules] { #expect(try await backtest(tried).changed == 0) }
        let refusal = await #expect(throws: BackendError.self) { try await self.change(.deleteList("shops")) }
        #expect(String(describing: refusal).contains(model.header.id))
    }

    @Test func aChangeNamesRemovedRulesAndWarnings() async throws {
        try await change(.putList("bad", kind: .domain, description: "", entries: []))
        try await put("rules: [{id: a, when: hour > 1, points: 1}, {id: b, when: hour > 1, points: 1}]")
        let receipt = try await put("lists: {bad: domain}\nrules: [{id: b, when: hour > 23, points: 1}]")
        #expect(receipt.removedRules == ["a"])
        #expect(receipt.warnings?.map(\.line) == [2])
        #expect(try await node.coordinator.rules.rules(version: nil).warnings == receipt.warnings)
    }

    @Test func anEntryIsRemovedInTheSpellingInWhichItCame() async throws {
        try await change(.putList("bins", kind: .prefix, description: "", entries: ["511110-511111", "522222XXXX"]))
        #expect(try await entries(of: "bins") == ["511110", "511111", "522222"])
        try await change(.removeFromList("bins", entries: ["511110-511111"]))
        #expect(try await entries(of: "bins") == ["522222"])
    }

    @Test func anErasureCoversListsOfTextsAndLeavesCodes() async throws {
        try await change(.putList("texts", kind: .text, description: "", entries: ["jo@example.org", "7995"]))
        for user in ["Jo@example.org", "7995"] {
            _ = try await node.coordinator.privacy.erase(DataSubject(id: user), author: "ada") { [] }
        }
        #expect(try await entries(of: "texts") == ["(erased)", "7995"])
    }
}
