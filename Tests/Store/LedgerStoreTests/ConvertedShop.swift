import Basics
import Conversion
import Detection
import Ledger
import LedgerFixture
import LedgerStore
import PostgresFixture
import Raft
import Testing

import class Security.Sealer

/// A leader and its PostgreSQL, to be converted.
final class ConvertedShop {
    static let day: Int64 = 86_400_000_000
    static let labelNumber: UInt64 = 7

    let sealer = Sealer(key: testKey)
    let database: String
    let store: LedgerStore
    var state = LedgerState(version: .initial)
    /// Each has one payment with a reference, and an Idempotency-Key.
    private(set) var sent: [ProposedGroup] = []
    private let log = TestLog()
    private let judge = Judge()
    private let now = TestCommands.start + 50 * day

    init() throws {
        database = try SharedPostgres.get().makeDatabase()
        store = try openStore(database, log)
        try make(VersionChange(to: .previous))
    }

    deinit { store.close() }

    func key(_ user: String) -> UInt64 { sealer.blindIndex.index(user, in: .user) }
    func settle() async throws { try await store.applyAll(log) }

    private func commit<Outcome>(_ update: StateUpdate<Outcome>) throws -> Outcome {
        guard let command = update.command else { return update.outcome }
        state.confirm(at: log.append(command))
        return update.outcome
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

    /// Other customers pay.
    func crowd(_ count: Int64 = 20) throws {
        for number in 0..<count { try pay("other-\(sent.count)", euros: 20 + number % 150, daysAgo: 9 - number % 9) }
    }

    private func known(_ id: TransactionID) async throws -> KnownPayments {
        try await settle()
        return try await store.payments([id], atLeast: log.last, deadline: soon)
    }

    func label(_ id: TransactionID, _ verdict: Verdict) async throws {
        let label = ProposedLabel(
            number: Self.labelNumber, id: id, verdict: verdict, source: "test", labelledAtMicroseconds: now)
        let known = try await known(id)
        _ = try commit(state.proposeLabels([label], known: known, nowMicroseconds: now, sealer: sealer))
    }

    func decline(_ id: TransactionID) async throws {
        let report = OutcomeReport(id: id, outcome: .declined, code: nil)
        let known = try await known(id)
        _ = try commit(state.proposeOutcomes([report], known: known, nowMicroseconds: now, sealer: sealer))
    }

    // MARK: The conversion

    /// The state at the entry of a conversion, which PostgreSQL then has too.
    func agree(_ storage: StateStorage) async throws -> LedgerState {
        var target = try LedgerState(toConvert: state.encodeHead()[...], storage)
        let command = Conversion.command(after: target, nowMicroseconds: now)
        try target.apply(command, at: log.append(command), sealer: sealer)
        try await settle()
        return target
    }
}
