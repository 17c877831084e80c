import API
import Basics
import Detection
import Ledger
import LedgerStore
import PostgresFixture
import Raft

import struct Security.BlindIndex
import class Security.Sealer

/// Payments and reviews, each in an entry of its own.
final class CaseScene {
    let log = TestLog()
    private let sealer = Sealer(key: testKey)
    private let blindIndex = BlindIndex(key: testKey)

    init() { log.finishUpgrade() }

    func open(capacity: Int = 1_000) throws -> LedgerStore {
        try openStore(try SharedPostgres.get().makeDatabase(), log) { $0.alertsInCases = capacity }
    }

    @discardableResult
    func pay(
        _ user: String, _ decision: Decision, minute: Int = 0, euros: Int64 = 1, device: String? = nil,
        ip: String? = nil, card: String? = nil, score: Float = 0.5, kind: EventKind = .payment,
        outcome: PaymentOutcome? = nil, payee: String? = nil, rule: String? = nil, field: OwnFields.Field? = nil
    ) -> TransactionID {
        let time = TestCommands.start + Int64(minute) * 60_000_000
        var transaction = Transaction(
            userID: user, amount: Amount(minorUnits: euros * 100, currency: Currency("EUR")!)!, merchant: "shop",
            location: "Berlin, DE", deviceID: device, ip: ip, occurredAtMicroseconds: time)
        if let card { transaction.fields = OwnFields([OwnFields.Field("card", card)]) }
        if let field { transaction.fields = OwnFields([field]) }
        if kind != .payment { transaction.kind = kind.name }
        transaction.outcome = outcome?.name
        transaction.merchantID = payee
        if payee != nil { transaction.channel = "transfer" }
        let reason = rule.map { #"{"code":"\#($0)","text":"it fired","points":0.9}"# } ?? ""
        let (id, body) = (TestCommands.id(Int(log.last.rawValue)), TransactionBody.encode(transaction, blindIndex))
        let record = LedgerRecord(
            ProposedRecord(
                id: id, fingerprint: blindIndex.fingerprint(of: body),
                userKey: blindIndex.index(transaction.customer(of: id), in: .user), occurredAtMicroseconds: time,
                body: TransactionBody.seal(body, of: id, sealer)),
            ScoredDecision(decision: decision, score: score, reasons: Array("[\(reason)]".utf8)), token: .zero)
        log.append(
            .transactions(timeMicroseconds: TestCommands.start, groups: [LedgerGroup(key: nil, records: [record])]))
        return id
    }

    /// An outcome that brings the card.
    func report(card: String, of id: TransactionID, _ store: LedgerStore) async throws {
        let payment = try await store.payments([id], atLeast: .zero, deadline: soon).payments[id]!
        var transaction = try TransactionBody.open(payment.body, of: id, sealer)
        transaction.fields = OwnFields([OwnFields.Field("card", card)])
        var outcome = LedgerOutcome(
            OutcomeReport(id: id, outcome: .authorised, code: nil), userKey: payment.userKey, ruling: payment.ruling,
            body: payment.body)
        let body = TransactionBody.seal(TransactionBody.encode(transaction, blindIndex), of: id, sealer)
        outcome.amendment = Amendment(body: body, fingerprint: payment.fingerprint)
        log.append(.outcomes(timeMicroseconds: TestCommands.start, [outcome]))
    }

    func report(_ outcome: PaymentOutcome, of id: TransactionID, _ store: LedgerStore) async throws {
        let payment = try await store.payments([id], atLeast: .zero, deadline: soon).payments[id]!
        let report = OutcomeReport(id: id, outcome: outcome, code: nil)
        let logged = LedgerOutcome(report, userKey: payment.userKey, ruling: payment.ruling, body: payment.body)
        log.append(.outcomes(timeMicroseconds: TestCommands.start, [logged]))
    }

    func assign(_ id: TransactionID, to name: String) {
        review(id, .assigned, by: name, revision: 1)
    }

    func review(_ id: TransactionID, _ state: AlertState, by name: String, revision: UInt32) {
        let assignee: String? = state == .open ? nil : name
        let action: ReviewAction =
            switch state {
            case .open, .assigned: .assign(to: assignee)
            case .confirmed: .confirm
            case .dismissed: .dismiss
            case .declined: .close
            }
        let standing = AlertStanding(state: state, assignee: assignee, revision: revision, lastReview: 1)
        let made = LedgerReview(id: id, author: name, action: action, note: nil, standing: standing, label: nil)
        log.append(.reviews(timeMicroseconds: TestCommands.start, [made]))
    }

    func expire(before minute: Int, _ store: LedgerStore) async throws {
        let policy = RetentionPolicy(days: 1, fraudDays: 1, legitimateDays: 1)!
        let now = TestCommands.start + Int64(minute + 1_440) * 60_000_000
        var place = Expiry.Position.start
        while true {
            try await store.applyAll(log)
            let query = ExpiryQuery(policy, heldUsers: [], at: now, after: place)
            guard let last = try await store.scanExpiry(query, limit: 100, atLeast: log.last).last else { return }
            let expiry = Expiry(policy: policy, heldUsers: [], scope: .rows(after: place, through: last, count: 0))
            log.append(.change(timeMicroseconds: now, author: "", PrivacyChange.expire(expiry)))
            place = last
        }
    }

    func erase(_ user: String) {
        let erasure = PrivacyChange.erase(request: 1, userKeys: [blindIndex.index(user, in: .user)], payments: 0)
        log.append(.change(timeMicroseconds: TestCommands.start, author: "", erasure))
    }

    func queue(_ store: LedgerStore, _ order: AlertOrder = .oldest) async throws -> [CaseSummary] {
        try await store.applyAll(log)
        var (filter, found) = (CaseFilter(), [CaseSummary]())
        filter.alerts.order = order
        var cursor: CaseCursor?
        repeat {
            let page = try await store.cases(filter, limit: 7, after: cursor)
            found += page.cases.map(\.summary)
            cursor = try page.next.map { try CaseCursor($0.description) }
        } while cursor != nil
        return found
    }
}
