import Basics
import Detection
import Foundation
import Ledger
import LedgerFixture
import LedgerStore
import Postgres
import TestSupport
import Testing

@Suite struct RecallTests {
    private let shop: ForgetfulShop

    init() throws { shop = try ForgetfulShop() }

    private func activateDefaultModel() throws {
        let artifact = Array(try Data(contentsOf: repositoryRoot.appending(path: "cluster/models/default.model")))
        let model = try #require(ModelID(DetectionModel(decoding: artifact).header.id))
        try shop.make(RegistryChange.putModel(id: model, artifact: artifact))
        try shop.make(RegistryChange.activateModel(model))
        try shop.make(RegistryChange.setAlertLimit(nil))
        try #require(shop.state.control.report(of: model) != nil)
    }

    /// Returns the last of three payments of Ada, who is forgotten at the upgrade.
    @discardableResult
    private func forgetAda() throws -> TransactionID {
        try shop.pay("ada", daysAgo: 30)
        try shop.pay("ada", daysAgo: 29)
        let last = try shop.pay("ada", euros: 6, daysAgo: 28)
        try shop.crowd()
        try shop.upgrade()
        try #require(shop.profile("ada") == nil)
        return last
    }

    @Test func `a cluster without payments has nothing to recall`() throws {
        try shop.upgrade()
        #expect(shop.state.recall == nil && shop.state.hasWholeIndex)
    }

    @Test func `the takeover of a forgotten regular is stopped again`() async throws {
        for day in (11...40).reversed() { try shop.pay("regular", daysAgo: Int64(day)) }
        let original = try #require(shop.profile("regular")).sequence
        try shop.crowd(300)
        try shop.upgrade()
        try activateDefaultModel()
        #expect(try shop.takeover(of: "regular").decision == .approve)
        try await shop.recall(limit: 50)
        #expect(try shop.takeover(of: "regular").decision != .approve)
        #expect(shop.profile("regular")?.sequence == original)
    }

    @Test(arguments: [1, 7, 2_000], [false, true])
    func `only profiles that lack payments are rebuilt`(limit: Int, hasDayIndex: Bool) async throws {
        for user in ["gone", "back before", "back after"] {
            for day in 0..<9 { try shop.pay(user, daysAgo: Int64(30 - day)) }
        }
        try await shop.label(shop.pay("gone", euros: 9, daysAgo: 20), .fraud)
        try await shop.decline(shop.pay("gone", euros: 8, daysAgo: 15))
        try shop.pay("")
        try shop.crowd()
        try shop.pay("back before")
        try shop.pay("whole")
        try shop.pay("whole") { $0[.kind] = "refund" }
        try shop.upgrade()
        try shop.pay("back after")
        let whole = shop.profile("whole")
        try await shop.settle()
        try await awaitMigration(shop.database)
        if !hasDayIndex { try connect(shop.database).execute("DROP INDEX \(UserIndex.name)") }

        try await shop.recall(limit: limit)
        #expect(["gone", "back before", "back after"].map { shop.profile($0)?.count } == [11, 10, 10])
        #expect(shop.profile("gone")?.knownFrauds == 1 && shop.profile("gone")?.largestEuros == 4)
        #expect(shop.profile("whole") == whole)
        let counts = shop.state.profiles.paymentCounts(of: shop.sent.map { $0.records[0].userKey })
        let total = counts.values.reduce(0, +)
        #expect(total == 52)
    }

    @Test func `a forgotten fraud links the customers of a device again`() async throws {
        try await shop.label(shop.pay("ada", daysAgo: 9), .fraud)
        for number in 0..<20 { try await shop.label(shop.pay("thief-\(number)"), .fraud) }
        try shop.upgrade()
        try shop.pay("ada")
        let record = shop.record("bob", number: 99) { $0.deviceID = "ada" }
        var bodies = BodyReader(sealer: shop.sealer)
        let event = try bodies.event(record.id, record.userKey, record.body, group: 0)
        #expect(shop.state.profiles.observe(event).features[.deviceLinkedFrauds] == 0)
        try await shop.recall()
        #expect(shop.state.profiles.observe(event).features[.deviceLinkedFrauds] == 1)
    }

    @Test func `a very busy customer gets the latest payments`() async throws {
        let records = (0..<2_050).map { shop.record("busy", daysAgo: $0 < 50 ? 40 : 20, number: 100 + $0) { _ in } }
        _ = try shop.send(ProposedGroup(records: records, mayBeKnown: false))
        try forgetAda()
        try await shop.recall()
        let profile = try #require(shop.profile("busy"))
        #expect(profile.count == 2_000 && profile.firstOccurredAtMicroseconds == records[50].occurredAtMicroseconds)
    }

    @Test(arguments: [1, 7, 2_000]) func `ids, references and keys need no look-up any more`(limit: Int) async throws {
        try forgetAda()
        let again = shop.record("ada", daysAgo: 30, number: 99) { $0.reference = "order-0" }
        let byReference = ProposedGroup(records: [again], mayBeKnown: true)
        #expect(shop.state.needsLookUp(byReference))
        try await shop.recallIndex(limit: limit)
        #expect(!shop.state.needsLookUp(byReference))
        #expect(try shop.send(byReference) == .accepted([.duplicateOf(TestCommands.id(0))]))
        for group in shop.sent {
            #expect(try shop.send(group) == .duplicateKey(first: group.records[0].id, count: 1))
            #expect(try shop.send(ProposedGroup(records: group.records, mayBeKnown: true)) == .accepted([.duplicate]))
        }
    }

    @Test func `a key that was used again keeps its newer entry`() async throws {
        try forgetAda()
        try shop.make(await shop.read())
        let keys = try await shop.read()
        let record = shop.record("bob", number: 99) { _ in }
        let newer = ProposedGroup(key: shop.sent[0].key, keyFingerprint: 2, records: [record], mayBeKnown: false)
        _ = try shop.send(newer)
        #expect(try shop.make(keys) == .changed)
        #expect(try shop.send(newer) == .duplicateKey(first: record.id, count: 1))
    }

    @Test func `every step can be undone, and survives a restart`() async throws {
        try await shop.label(shop.pay("bob"), .fraud)
        func check(_ change: some Change) throws {
            let before = shop.state.encode()
            let taken = shop.state.propose(change, author: "ada", nowMicroseconds: 0)
            shop.state.undo(try #require(taken.undo))
            #expect(shop.state.encode() == before)
            shop.state = try LedgerState(decoding: before[...], configuration: ForgetfulShop.configuration)
            try #require(try shop.make(change).effect == .changed)
        }
        try shop.crowd()
        try check(VersionChange(to: .v0_4))
        while shop.state.recall != nil { try check(await shop.read(limit: 9)) }
        #expect(shop.state.digest() == shop.follower.digest() && shop.profile("bob")?.count == 1)
    }

    @Test(arguments: ["payment", "label", "forgotten label", "outcome"])
    func `news between the reading and the entry is not lost`(news: String) async throws {
        let last = try forgetAda()
        try await shop.recallIndex()
        let step = try await shop.read()
        switch news {
        case "payment": try shop.pay("ada")
        case "outcome": try await shop.decline(last)
        default: try await shop.label(last, .fraud)
        }
        for number in 0..<20 where news == "forgotten label" {
            try await shop.label(shop.pay("new-\(number)"), .legitimate)
        }
        try shop.make(step)
        try await shop.recall()
        #expect(shop.profile("ada")?.count == (news == "payment" ? 4 : 3))
        #expect(shop.profile("ada")?.largestEuros == (news == "payment" ? 6 : 4))
    }

    @Test(arguments: [false, true]) func `an erasure meanwhile holds, and voids no step`(hasIndex: Bool) async throws {
        let last = try forgetAda()
        if hasIndex { try await shop.recallIndex() }
        let step = try await shop.read()
        try shop.make(PrivacyChange.erase(request: 1, userKeys: [shop.key("ada")], payments: 3, unread: []))
        var sweep = RecordSweep(of: shop.state, erasures: shop.state.privacy.erasures)
        sweep.finishedErasures = 1
        try shop.make(sweep)
        #expect(shop.state.possiblePurge == (hasIndex ? 1 : 0))
        #expect(try shop.make(step) == .changed)
        try await shop.recall()
        #expect(shop.profile("ada") == nil && shop.state.possiblePurge == 1)
        #expect(hasIndex || shop.state.records[bytes: RecordKey(.id, bits: last.rawValue)].isEmpty)
    }

    @Test func `retention voids a reading, and shrinks no profile`() async throws {
        try forgetAda()
        try shop.pay("bob", daysAgo: 40)
        try shop.pay("bob")
        let bob = shop.profile("bob")
        let policy = try #require(RetentionPolicy(days: 20, fraudDays: 20, legitimateDays: 20))
        try shop.make(PrivacyChange.setRetention(policy))
        try await shop.recallIndex()
        let step = try await shop.read()
        let end = Expiry.Place(occurredAtMicroseconds: shop.state.timeMicroseconds, id: TestCommands.id(0))
        let expiry = Expiry(policy: policy, heldUsers: [], scope: .rows(after: .start, through: end, count: 4))
        try shop.make(PrivacyChange.expire(expiry))
        #expect(try shop.make(step) == .refused)
        try await shop.recall()
        #expect(shop.profile("ada") == nil && shop.profile("bob") == bob)
    }

    @Test(arguments: 1...3) func `a backtest repeats every score`(seed: Int) async throws {
        var random = SeededRandom(seed: UInt64(seed), stream: 0)
        let users = (0..<20).map { "user-\($0)" }
        func trade() async throws {
            let euros = Int64.random(in: 1...300, using: &random)
            try shop.pay(users.randomElement(using: &random)!, euros: euros, daysAgo: Int64(49 - shop.sent.count / 6))
            let earlier = shop.sent.randomElement(using: &random)!.records[0].id
            if euros % 5 == 0 { try await shop.label(earlier, euros % 2 == 0 ? .fraud : .legitimate) }
            if euros % 5 == 1 { try await shop.decline(earlier) }
        }
        for _ in 0..<80 { try await trade() }
        try shop.upgrade()
        try activateDefaultModel()
        while shop.state.recall != nil {
            let step = try await shop.read(limit: 25)
            for _ in 0..<3 { try await trade() }
            try shop.make(step)
        }
        for _ in 0..<20 { try await trade() }
        try await shop.settle()

        let history = try LedgerHistory(connectionString: shop.database)
        var replay = LedgerHistoryReplay(configuration: ForgetfulShop.configuration, sealer: shop.sealer)
        let judge = Judge()
        var budgets = AlertBudgets()
        try history.read { item in
            try replay.take(item, of: history) { moment, replay in
                judge.adopt(replay.registry)
                judge.stage(moment.event, moment.observation, history: moment.history)
                let terms = replay.registry.alertTerms(at: moment.transaction.acceptedAtMicroseconds)
                let assessment = judge.judgeStaged(&budgets, terms)[0].assessment
                #expect(assessment.score == moment.transaction.score && assessment.ruling == moment.transaction.ruling)
                return assessment.ruling
            }
        }
        for user in users { #expect(replay.profiles[user: shop.key(user)] == shop.profile(user)) }
        #expect(users.compactMap { shop.profile($0)?.count }.reduce(0, +) == Int64(shop.sent.count))
    }
}
