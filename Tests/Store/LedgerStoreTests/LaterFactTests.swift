import API
import Basics
import Detection
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import Testing

@Suite struct `Later facts` {
    private let history = TestHistory()
    private let id = TestCommands.id(1)
    private static let rules = """
        fields: {cvc: text}
        counters: {bad: {by: user, where: 'label == fraud and fields.cvc == "fail"', within: 1d}}
        rules: [{id: all, when: counters.bad >= 0, decision: review}]
        """

    private func tell(_ story: String, _ store: LedgerStore) async throws {
        let bare = OutcomeReport(id: id, outcome: .declined, code: nil)
        let detailed = OutcomeReport(
            id: id, outcome: .declined, code: "N7", providerReference: "ch_secret",
            fields: OwnFields([.init("cvc", "fail")]))
        try await store.applyAll(history.log)
        for step in story.split(separator: " ") {
            let known = try await store.payments([id], atLeast: .zero, deadline: soon)
            switch step {
            case "rules": _ = history.change(.putRules(text: Self.rules, comment: "", restores: nil, expecting: nil))
            case "pay": try history.pay(1..<2, afterSeconds: 1_000)
            case "fraud": _ = try history.label([1], .fraud, known: known)
            case "withdraw": _ = try history.label([1], nil, known: known)
            case "bare": _ = try history.report([bare], known: known)
            case "both": #expect(try history.report([bare, detailed], known: known) == [.accepted, .accepted])
            default:
                #expect(try history.report([detailed], known: known) == [.accepted])
                #expect(history.state.hasAmended(known))
            }
            try await store.applyAll(history.log)
        }
    }

    private func count(in profiles: Profiles) throws -> Double? {
        let place = try #require(history.state.registry.program.counterNames["bad"])
        return profiles.value(ofCounter: place, for: history.user(1).key, at: TestCommands.start + 1_000_000_000)
    }

    @Test(arguments: [
        "fraud details", "details fraud", "bare fraud details", "fraud both", "both fraud", "fraud details withdraw",
    ])
    func `count alike in any order, also in the history`(story: String) async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        try await store.applyAll(history.log)
        try await tell("rules pay " + story, store)
        let reader = try LedgerHistory(connectionString: database)
        var replay = LedgerHistoryReplay(sealer: history.sealer)
        var opener = HistoryOpener(sealer: history.sealer)
        var facts: (outcome: PaymentOutcome?, verdict: Verdict?)
        try reader.read { item in
            if case .label(let label) = item {
                let event = try opener.event(of: label)
                #expect(event.payment.outcome == facts.outcome && event.ruling.decision == .review)
                facts.verdict = event.verdict
            } else if case .outcome(let outcome, _) = item {
                let event = try opener.event(of: outcome)
                #expect(event.before.event.outcome == facts.outcome && event.before.verdict == facts.verdict)
                facts.outcome = event.after.event.outcome
            }
            try replay.apply(item, of: reader) { moment, _ in
                #expect(moment.event.outcome == nil && moment.transaction.ruling.decision == .review)
                return moment.transaction.ruling
            }
        }
        let expected = story.hasSuffix("withdraw") ? 0.0 : 1
        #expect(try [count(in: history.state.profiles), count(in: replay.profiles)] == [expected, expected])
        let user = history.user(1).key
        #expect(replay.profiles[user: user] == history.state.profiles[user: user])
        let sealed = try connect(database).query("SELECT FROM amendments WHERE position('ch_secret' IN body) = 0")
        #expect(sealed.rowCount == 1)
    }

    @Test func `keep their places among the payments of their entry in the history`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        func fraud(_ number: Int) -> ProposedReport.Content {
            .label(
                ProposedLabel(
                    id: TestCommands.id(number), verdict: .fraud, source: "bank",
                    labelledAtMicroseconds: TestCommands.start))
        }
        func decline(_ number: Int) -> ProposedReport.Content {
            .outcome(OutcomeReport(id: TestCommands.id(number), outcome: .declined, code: nil))
        }
        try history.stream(1..<4, [(decline(1), 1), (fraud(1), 1), (fraud(3), 2), (decline(3), 3)])
        try await store.applyAll(history.log)
        var story: [String] = []
        try LedgerHistory(connectionString: database).read { item in
            switch item {
            case .transaction: story.append("pay")
            case .label(let label): story.append(label.progress.outcome == nil ? "fraud" : "fraud after decline")
            case .outcome(let outcome, _): story.append(outcome.verdict == nil ? "decline" : "decline after fraud")
            case .change, .fill: break
            }
        }
        #expect(story == ["pay", "decline", "fraud after decline", "pay", "pay", "fraud", "decline after fraud"])
    }

    @Test(arguments: ["pay fraud details rules", "pay fraud bare rules details", "pay details rules fraud"])
    func `count once in a counter that is filled`(story: String) async throws {
        let store = try openStore(try SharedPostgres.get().makeDatabase(), history.log)
        defer { store.close() }
        try await store.applyAll(history.log)
        try await tell(story, store)
        let order = try #require(history.state.profiles.counters.nextFill)
        let (step, payments) = try await store.nextStep(of: order, limit: 10, atLeast: history.log.last)
        try history.make(CounterFill(step, parts: order.parts(of: payments, history.sealer), afterErasures: 0))
        #expect(try count(in: history.state.profiles) == 1)
    }

    @Test func `join known alerts to a case by their card`() async throws {
        let scene = CaseScene()
        let store = try scene.open()
        defer { store.close() }
        scene.pay("ada", .review, card: "c1")
        let late = scene.pay("bob", .review)
        #expect(try await scene.queue(store).map(\.alertCount) == [1, 1])
        try await scene.report(card: "c1", of: late, store)
        #expect(try await scene.queue(store).map(\.alertCount) == [2])
    }

    @Test(arguments: [false, true]) func `travel with a snapshot, and leave with an older one`(isOlder: Bool)
        async throws
    {
        let folder = try SnapshotDirectory()
        let older = TestHistory(version: .v0_3)
        for number in 0..<10 { try older.pay(number..<number + 1, afterSeconds: 1_000) }
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        try await tell("pay details", store)
        let other = try openStore(try SharedPostgres.get().makeDatabase(), isOlder ? older.log : history.log)
        defer { other.close() }
        let (giver, taker, log) = isOlder ? (other, store, older.log) : (store, other, history.log)
        try await giver.applyAll(log)
        let path = folder.file("incoming-1.part")
        let made = try await giver.lendSnapshot(to: path, checkpoint: TestSnapshots.checkpoint(at: log.last), id: 1)
        let source = LentPieces(snapshot: made.snapshot, loan: made.loan!, limit: .max)
        try await onOwnThread("gather") {
            try PieceFolder(ofSnapshot: path).gather(source.pieces, progress: { _ in }) { try source.request($0)() }
        }
        _ = try await taker.installSnapshot(path: path)
        #expect(try await taker.transaction(id) == giver.transaction(id))
        #expect(try schemaVersion(database) == (isOlder ? 5 : 8))
    }

    @Test func `are erased with their customer`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, history.log)
        defer { store.close() }
        try await tell("pay details", store)
        let rows = "SELECT FROM amendments UNION ALL SELECT FROM payment_references"
        #expect(try connect(database).query(rows).rowCount == 2)
        try history.make(PrivacyChange.erase(request: 1, userKeys: [history.user(1).key], payments: 1))
        try await store.applyAll(history.log)
        #expect(try connect(database).query(rows).rowCount == 0)
    }

    @Test(arguments: Ruling.Note.allCases) func `meet the ruling that the reasons give`(note: Ruling.Note) async throws
    {
        let decoy = Reason(code: "rule", text: #"1.5 at shop.example: "code":"alert.none"."#, points: 0.5)
        let reasons = Assessment(ruling: .challenge, score: 0, reasons: [decoy, note.reason]).reasonsJSON
        let record = LedgerRecord(
            ProposedRecord(id: id, fingerprint: 1, userKey: 2, occurredAtMicroseconds: 3, body: [4]),
            ScoredDecision(decision: .challenge, score: 0, reasons: reasons), token: nil)
        let log = TestLog()
        log.append(.transactions(timeMicroseconds: 1, groups: [LedgerGroup(key: nil, records: [record])]))
        let database = try SharedPostgres.get().makeDatabase()
        let store = try openStore(database, log)
        defer { store.close() }
        try await store.applyAll(log)
        let known = try await store.payments([id], atLeast: log.last, deadline: soon).payments[id]
        let found = [record.ruling, known?.ruling, try await store.transaction(id)?.ruling]
        #expect(found.allSatisfy { $0 == Ruling.challenge.with(note) })
        let alerts = try connect(database).query("SELECT FROM alerts WHERE decision = 'review'").rowCount
        #expect(alerts == (note == .challengeWithAlert ? 1 : 0))
    }
}
