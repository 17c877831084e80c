import Basics
import Detection
import Ledger
import LedgerFixture
import LedgerStore
import PostgresFixture
import Raft
import Testing

import class Security.Sealer

/// A leader of version 0.3 with tiny memories, a follower, and their PostgreSQL.
final class ForgetfulShop {
    static let configuration = LedgerConfiguration(
        transactionIDs: 8, idempotencyKeys: 8, users: 8, merchants: 100, labels: 8)
    static let day: Int64 = 86_400_000_000

    let sealer = Sealer(key: testKey)
    let database: String
    let store: LedgerStore
    var state = LedgerState(configuration: configuration)
    private(set) var follower = LedgerState(configuration: configuration)
    /// Each has one payment with a reference, and an Idempotency-Key.
    private(set) var sent: [ProposedGroup] = []
    private let log = TestLog()
    private let judge = Judge()
    private let now = TestCommands.start + 50 * day

    init() throws {
        database = try SharedPostgres.get().makeDatabase()
        store = try openStore(database, log)
        try make(VersionChange(to: .v0_3))
    }

    deinit { store.close() }

    func key(_ user: String) -> UInt64 { sealer.blindIndex.index(user, in: .user) }
    func profile(_ user: String) -> UserProfile? { state.profiles[user: key(user)] }
    func settle() async throws { try await store.applyAll(log) }

    private func commit<Outcome>(_ taken: Taken<Outcome>) throws -> Outcome {
        guard let command = taken.command else { return taken.outcome }
        let index = log.append(command)
        state.confirm(at: index)
        try follower.apply(.command, command.encode(), at: index, sealer: sealer)
        return taken.outcome
    }

    @discardableResult
    func make<Kind: Change>(_ change: Kind) throws -> Kind.Outcome {
        try commit(state.propose(Kind(decoding: change.encoded), author: "ada", nowMicroseconds: now))
    }

    // MARK: Payments

    func send(_ group: ProposedGroup) throws -> GroupOutcome {
        try commit(state.propose([group], nowMicroseconds: now, sealer: sealer, judge: judge))[0]
    }

    func record(
        _ user: String, euros: Int64 = 4, daysAgo: Int64 = 0, number: Int, _ change: (inout Transaction) -> Void
    ) -> ProposedRecord {
        var payment = Transaction(
            userID: user, amount: Amount(minorUnits: 100 * euros, currency: Currency("EUR")!)!, merchant: "shop",
            location: "Berlin, DE", deviceID: user, occurredAtMicroseconds: now - daysAgo * Self.day)
        payment.reference = "order-\(number)"
        change(&payment)
        return ProposedRecord(
            sealing: payment, id: TestCommands.id(number), isOccurrenceGiven: true, sealer, sealer.blindIndex)
    }

    @discardableResult
    func pay(
        _ user: String, euros: Int64 = 4, daysAgo: Int64 = 0, _ change: (inout Transaction) -> Void = { _ in }
    ) throws -> TransactionID {
        let record = record(user, euros: euros, daysAgo: daysAgo, number: sent.count, change)
        let key = IdempotencyKey(subject: "till", key: "\(sent.count)", sealer.blindIndex)
        sent.append(ProposedGroup(key: key, keyFingerprint: 1, records: [record], mayBeKnown: true))
        _ = try send(sent[sent.count - 1])
        return record.id
    }

    /// So many others pay that all before them are forgotten.
    func crowd(_ count: Int64 = 20) throws {
        for number in 0..<count { try pay("other-\(sent.count)", euros: 20 + number % 150, daysAgo: 9 - number % 9) }
    }

    func takeover(of user: String) throws -> ScoredDecision {
        let theft = record(user, euros: 90, number: sent.count) {
            $0.merchant = "other"
            $0.location = "Lagos, NG"
            $0.deviceID = "thief"
        }
        return try state.dryRun(theft, nowMicroseconds: now, sealer: sealer, judge: judge)
    }

    private func known(_ id: TransactionID) async throws -> KnownPayments {
        try await settle()
        return try await store.payments([id], atLeast: log.last, deadline: soon)
    }

    func label(_ id: TransactionID, _ verdict: Verdict) async throws {
        let label = ProposedLabel(id: id, verdict: verdict, source: "test", labelledAtMicroseconds: now)
        let known = try await known(id)
        _ = try commit(state.proposeLabels([label], known: known, nowMicroseconds: now, sealer: sealer))
    }

    func decline(_ id: TransactionID) async throws {
        let report = OutcomeReport(id: id, outcome: .declined, code: nil)
        let known = try await known(id)
        _ = try commit(state.proposeOutcomes([report], known: known, nowMicroseconds: now, sealer: sealer))
    }

    // MARK: The recall

    func upgrade() throws { try make(VersionChange(to: .v0_4)) }

    func read(limit: Int = 2_000) async throws -> RecallStep {
        try await settle()
        let blank = try #require(RecallStep(after: state))
        let found = try await store.recall(blank, limit: limit, sealer: sealer) { users in
            (blank, state.profiles.paymentCounts(of: users))
        }
        return try #require(found).step
    }

    func recallIndex(limit: Int = 2_000) async throws {
        while !state.hasWholeIndex { try await step(limit: limit) }
    }

    func recall(limit: Int = 2_000) async throws {
        while state.recall != nil { try await step(limit: limit) }
        #expect(follower.digest() == state.digest())
    }

    private func step(limit: Int) async throws {
        let step = try await read(limit: limit)
        let percent = state.recall?.percent ?? 100
        let effects = try [make(step), make(step)]
        try #require(effects == [.changed, .refused])
        #expect(percent <= state.recall?.percent ?? 100)
    }
}
