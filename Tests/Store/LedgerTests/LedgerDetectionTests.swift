import Basics
import Detection
import Ledger
import LedgerFixture
import ModelFixture
import Raft
import Security
import Testing

/// What payments are judged by is part of the state: whoever applies the same log judges the next payment alike.
@Suite struct LedgerDetectionTests {
    let ledger = TestLedger()
    static let models = [1, 2].map { ModelFixture.model(seed: $0) }
    let configuration = LedgerConfiguration(
        transactionIDs: 400, idempotencyKeys: 20, users: 40, merchants: 40, labels: 20)

    private func id(_ model: DetectionModel) -> ModelID { ModelID(model.header.id)! }

    /// A change, proposed and committed.
    private func change(
        _ change: RegistryChange, _ state: inout LedgerState, _ log: inout [Command]
    ) throws {
        let update = state.propose(change, author: "ada", nowMicroseconds: newYear)
        log.append(try #require(update.command, "\(update.outcome)"))
        state.confirm(at: state.applied.next)
    }

    /// A cluster of the present version, whose alerts the models' thresholds choose.
    private func begin(_ log: inout [Command]) throws -> LedgerState {
        var state = LedgerState(configuration: configuration, version: .initial)
        let upgrade = state.propose(VersionChange(to: .latest), author: "ada", nowMicroseconds: newYear)
        log.append(try #require(upgrade.command))
        state.confirm(at: state.applied.next)
        try change(.setAlertLimit(nil), &state, &log)
        return state
    }

    private func group(_ numbers: Range<Int>) -> ProposedGroup {
        ledger.group(
            numbers.map { number in
                ledger.record(
                    number,
                    ledger.transaction(
                        user: "u\(number % 5)", amount: "\(1 + number * 37 % 900)", merchant: "m\(number % 7)",
                        location: number % 3 == 0 ? "Paris, FR" : "Berlin, DE",
                        time: newYear + Int64(number) * 60_000_000))
            })
    }

    /// A log with payments, labels, and a model and another, and the leader that made it.
    private func ledLog() throws -> (leader: LedgerState, log: [Command]) {
        var log: [Command] = []
        var state = try begin(&log)
        var database = TestDatabase()
        for step in 0..<30 {
            let update = try ledger.propose([group(step * 8..<step * 8 + 8)], &state, now: newYear)
            try database.commit(update.command, &state, &log)
            switch step {
            case 3:
                for model in Self.models {
                    try change(.putModel(id: id(model), artifact: model.encode()), &state, &log)
                }
            case 6: try change(.activateModel(id(Self.models[0])), &state, &log)
            case 9: try change(.shadowModel(id(Self.models[1])), &state, &log)
            case 20: try change(.activateModel(id(Self.models[1])), &state, &log)
            case 22: try change(.shadowModel(id(Self.models[0])), &state, &log)
            default: break
            }
            let labels = [step * 8, step * 8 + 3, step * 4].map { ledger.label($0, $0 % 3 == 0 ? .fraud : .legitimate) }
            let labelled = try state.proposeLabels(
                labels, known: database.payments(labels.map(\.id)), nowMicroseconds: newYear, sealer: ledger.sealer)
            try database.commit(labelled.command, &state, &log)
        }
        return (state, log)
    }

    @Test func `a new leader judges as the old one would have`() throws {
        let (leader, log) = try ledLog()
        var old = leader
        var follower = LedgerState(configuration: configuration, version: .initial)
        for command in log {
            try follower.apply(try Command.decode(command.encode()), at: follower.applied.next, sealer: ledger.sealer)
        }
        #expect(follower.encode() == old.encode())
        // The old leader's caches are full, the new one's are empty; a third one starts from a checkpoint.
        var restored = try LedgerState(decoding: follower.encode(), configuration: configuration)
        let groups = [group(300..<340)]
        let update = try ledger.propose(groups, &old)
        let again = try follower.propose(groups, nowMicroseconds: newYear, sealer: ledger.sealer, judge: Judge())
        let third = try restored.propose(groups, nowMicroseconds: newYear, sealer: ledger.sealer, judge: Judge())
        #expect(update.command == again.command && update.outcome == again.outcome)
        #expect(update.command == third.command)
        guard case .transactions(_, let news, let models) = update.command else { Issue.record("no command"); return }
        #expect(models == JudgingModels(active: id(Self.models[1]), shadow: id(Self.models[0])))
        let records = news.flatMap(\.records)
        #expect(records.allSatisfy { $0.scores.model != nil && $0.scores.shadow != nil })
        #expect(Set(records.map(\.score)).count > 1, "the model says the same of everything: nothing was shown")
    }

    @Test func `a change of a list counts at once, and keeps the count of hits`() throws {
        var log: [Command] = []
        var state = try begin(&log)
        let rules = """
            lists: { blocked: user }
            rules:
              - { id: listed, when: user in list blocked, points: 0.5, reason: listed }
              - { id: always, when: amount > 0, points: 0.1, reason: always }
            """
        try change(.putRules(text: rules, comment: "", restores: nil, expecting: nil), &state, &log)
        func hits(afterPayment id: Int) throws -> [String: UInt64] {
            _ = try ledger.propose([ledger.group(ids: [id])], &state)
            state.confirm(at: state.applied.next)
            #expect(state.hitsByRule == ledger.judge.hits)
            return Dictionary(uniqueKeysWithValues: state.hitsByRule.map { ($0.key.rule, $0.value) })
        }
        #expect(try hits(afterPayment: 1) == ["always": 1])
        let key = ledger.blindIndex.index("u1", in: .user)
        let value = ListedValue(key: key, keys: [key], sealed: [1])
        try change(.putList(name: "blocked", kind: .user, description: "", values: [value]), &state, &log)
        #expect(try hits(afterPayment: 2) == ["always": 2, "listed": 1])
        #expect(try LedgerState(decoding: state.encode()[...], configuration: configuration).control == state.control)
        try change(.putRules(text: rules + "\n", comment: "", restores: nil, expecting: nil), &state, &log)
        #expect(state.hitsByRule == [:])
        #expect(try hits(afterPayment: 3) == ["always": 1, "listed": 1])
    }

    @Test func `batches make no difference to what is said`() throws {
        let (state, _) = try ledLog()
        var together = state
        var alone = state
        let update = try together.propose(
            [group(300..<340)], nowMicroseconds: newYear, sealer: ledger.sealer, judge: Judge())
        let judge = Judge()
        var records: [LedgerRecord] = []
        for number in 300..<340 {
            let one = try alone.propose(
                [group(number..<number + 1)], nowMicroseconds: newYear, sealer: ledger.sealer, judge: judge)
            guard case .transactions(_, let groups, _) = one.command else { Issue.record("no command"); return }
            records += groups.flatMap(\.records)
        }
        guard case .transactions(_, let groups, _) = update.command else { Issue.record("no command"); return }
        // Sealed anew each time, the bodies differ.
        #expect(groups.flatMap(\.records).map(\.score) == records.map(\.score))
        #expect(groups.flatMap(\.records).map(\.reasons) == records.map(\.reasons))
    }

    @Test func `a label changes what is known of the merchant, and a later one takes it back`() throws {
        var state = LedgerState(configuration: configuration)
        let update = try ledger.propose([group(0..<8)], &state)
        state.confirm(at: state.applied.next)
        var database = TestDatabase()
        database.apply(update.command!, at: state.applied)
        let known = database.payments([TransactionID(rawValue: 1)])
        let event = try ledger.event(of: group(1..<2).records[0])
        func features(_ state: LedgerState) -> [Float] {
            var next = event
            next = PaymentEvent(
                userKey: 99, merchantKey: next.merchantKey, amountMinor: next.amountMinor, currency: next.currency,
                minorUnitExponent: next.minorUnitExponent,
                occurredAtMicroseconds: next.occurredAtMicroseconds + 3_600_000_000)
            return state.profiles.observe(next).features.withUnsafeValues { Array($0) }
        }
        let before = features(state)
        let untouched = state.encode()
        let fraud = try state.proposeLabels(
            [ledger.label(1, .fraud)], known: known, nowMicroseconds: newYear, sealer: ledger.sealer)
        #expect(features(state) != before)
        let genuine = try state.proposeLabels(
            [ledger.label(1, .legitimate)], known: known, nowMicroseconds: newYear, sealer: ledger.sealer)
        #expect(genuine.outcome == [.changed])
        var direct = LedgerState(configuration: configuration)
        try direct.apply(update.command!, at: LogIndex(1), sealer: ledger.sealer)
        _ = try direct.proposeLabels(
            [ledger.label(1, .legitimate)], known: known, nowMicroseconds: newYear, sealer: ledger.sealer)
        #expect(features(state) == features(direct))
        state.undo(genuine.undo!)
        state.undo(fraud.undo!)
        #expect(state.encode() == untouched)
    }

    @Test func `a model is undone with its proposal, and rolled back step by step`() throws {
        var log: [Command] = []
        var state = try begin(&log)
        for model in Self.models { try change(.putModel(id: id(model), artifact: model.encode()), &state, &log) }
        let before = state.encode()
        let pending = state.propose(
            RegistryChange.activateModel(id(Self.models[0])), author: "ada", nowMicroseconds: newYear)
        let judge = Judge()
        judge.adopt(state.registry)
        #expect(judge.models.active == id(Self.models[0]))
        state.undo(pending.undo!)
        judge.adopt(state.registry)
        #expect(judge.models == .none && state.encode() == before)
        #expect(state.registry.modelToRollBackTo == nil)
        for model in Self.models { try change(.activateModel(id(model)), &state, &log) }
        #expect(state.registry.modelToRollBackTo == .some(id(Self.models[0])))
        try change(.rollBackModel(to: id(Self.models[0]), from: id(Self.models[1])), &state, &log)
        #expect(state.registry.modelToRollBackTo == .some(nil))
        try change(.rollBackModel(to: nil, from: id(Self.models[0])), &state, &log)
        #expect(state.registry.activeModel == nil && state.registry.modelToRollBackTo == nil)
        let update = state.propose(
            RegistryChange.removeModel(id(Self.models[0])), author: "ada", nowMicroseconds: newYear)
        guard case .changed = update.outcome else { Issue.record("\(update.outcome)"); return }
    }

    @Test func `labels tell how right the models were, and a changed one counts once`() throws {
        let (state, log) = try ledLog()
        var expected: [ModelID: [Int]] = [:]
        var last: [TransactionID: LedgerLabel] = [:]
        for case .labels(_, let labels) in log { for label in labels { last[label.id] = label } }
        for label in last.values {
            let judged = label.judged
            for (model, isFlagged) in [
                (judged.model, judged.isFlagged), (judged.shadowModel, judged.isFlaggedByShadow),
            ] {
                guard let model else { continue }
                expected[model, default: [0, 0, 0, 0]][(label.verdict == .fraud ? 0 : 2) + (isFlagged ? 0 : 1)] += 1
            }
        }
        for model in Self.models {
            let report = try #require(state.control.report(of: id(model)))
            let counts = [
                report.truePositives, report.falseNegatives, report.falsePositives, report.trueNegatives,
            ]
            #expect(counts.map { Int($0) } == expected[id(model)])
            #expect(report.scored > 0)
        }
    }

    @Test func `a model that can't be read is refused, and one under another name`() {
        var state = LedgerState(configuration: configuration, version: .initial)
        let artifact = Self.models[0].encode()
        for change in [
            RegistryChange.putModel(id: ModelID(rawValue: 1), artifact: artifact),
            .putModel(id: id(Self.models[0]), artifact: Array(artifact.dropLast())),
        ] {
            let update = state.propose(change, author: "ada", nowMicroseconds: newYear)
            guard case .refused(.unusable) = update.outcome else { Issue.record("\(update.outcome)"); return }
            #expect(update.command == nil && state.pendingCount == 0)
        }
    }
}
