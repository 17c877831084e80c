import Basics
import Detection
import Ledger
import LedgerStore
import Raft

import struct Security.BlindIndex
import class Security.Sealer

/// Alerts that differ in everything that a list selects them by, and the entries that bring them. The same for the same
/// seed.
struct VariedAlerts {
    struct Alert {
        let id: TransactionID
        let position: EntryPosition
        let createdAt: Int64
        let transaction: Transaction
        let decision: Decision
        let score: Float
        let rules: Set<String>
        fileprivate(set) var standing = AlertStanding.new
    }

    private(set) var all: [Alert] = []
    private var payments = 0
    private var random: SeededRandom
    private let sealer = Sealer(key: testKey)
    private let blindIndex = BlindIndex(key: testKey)

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    /// About the units of each currency that one euro is worth.
    private static let perEuro = ["EUR": 1, "JPY": 160, "KWD": 0.3]
    private static let rules = (0..<6).map { "rule_\($0)" }

    /// An entry of a later second, in which two of three payments are alerts.
    mutating func append(_ count: Int, to log: TestLog) {
        let index = log.last.next
        let time = TestCommands.start + Int64(index.rawValue / 2) * 1_000_000
        var ordinal: UInt32 = 0
        let records = (0..<count).map { _ in
            let alert = next(at: EntryPosition(index: index, ordinal: ordinal), time)
            if alert.decision != .approve {
                all.append(alert)
                ordinal += 1
            }
            return record(alert)
        }
        log.append(.transactions(timeMicroseconds: time, groups: [LedgerGroup(key: nil, records: records)]))
    }

    private mutating func next(at position: EntryPosition, _ time: Int64) -> Alert {
        payments += 1
        let currency = Currency(["EUR", "EUR", "JPY", "KWD"][random.next(below: 4)])!
        let number = random.next(below: 9)
        let transaction = Transaction(
            userID: "u\(random.next(below: 5))",
            amount: Amount(minorUnits: Int64(random.next(below: 1_000)) * 1_000, currency: currency)!,
            // Version 0.1 stored accents as they came.
            merchant: random.next(below: 2) == 0 ? "Café \(number)" : "Cafe\u{301} \(number)", location: "Berlin, DE",
            merchantID: random.next(below: 2) == 0 ? "m\(random.next(below: 5))" : nil,
            occurredAtMicroseconds: time)
        return Alert(
            // Not in the order of the log.
            id: TransactionID(rawValue: UInt128(random.next(below: 1_000)) << 80 | UInt128(payments)),
            position: position, createdAt: time, transaction: transaction,
            decision: Decision(rawValue: UInt8(random.next(below: 3)))!, score: Float(random.next(below: 9)) / 8,
            rules: Set(Self.rules.filter { _ in random.next(below: 3) == 0 }))
    }

    private func record(_ alert: Alert) -> LedgerRecord {
        let body = TransactionBody.encode(alert.transaction, blindIndex)
        let reasons = alert.rules.map { #"{"code":"\#($0)","text":"\"code\":\"rule_0\"","points":0.5}"# }
        return LedgerRecord(
            ProposedRecord(
                id: alert.id, fingerprint: blindIndex.fingerprint(of: body),
                userKey: blindIndex.index(alert.transaction.userID, in: .user),
                occurredAtMicroseconds: alert.transaction.occurredAtMicroseconds,
                body: TransactionBody.seal(body, of: alert.id, sealer)),
            ScoredDecision(
                decision: alert.decision, score: alert.score, reasons: Array("[\(reasons.joined(separator: ","))]".utf8)
            ),
            token: .zero)
    }

    /// Reviews of different alerts, in an entry of their own.
    mutating func review(_ count: Int, _ log: TestLog) {
        let start = random.next(below: all.count - count)
        var reviews: [LedgerReview] = []
        for place in start..<start + count {
            let author = "analyst \(random.next(below: 3))"
            let (action, state, assignee): (ReviewAction, AlertState, String?) =
                switch random.next(below: 4) {
                case 0: (.assign(to: author), .assigned, author)
                case 1: (.assign(to: nil), .open, nil)
                case 2: (.confirm, .confirmed, all[place].standing.assignee)
                default: (.dismiss, .dismissed, all[place].standing.assignee)
                }
            let standing = AlertStanding(
                state: state, assignee: assignee, revision: all[place].standing.revision + 1,
                lastReview: UInt128(reviews.count))
            all[place].standing = standing
            reviews.append(
                LedgerReview(
                    id: all[place].id, author: author, action: action, note: nil, standing: standing, label: nil))
        }
        let time = TestCommands.start + Int64(log.last.next.rawValue / 2) * 1_000_000
        log.append(.reviews(timeMicroseconds: time, reviews))
    }

    /// Conditions that some alerts pass, and an order.
    mutating func filter() -> (filter: AlertFilter, passes: (Alert) -> Bool) {
        var filter = AlertFilter()
        var conditions: [(Alert) -> Bool] = []
        let like = all[random.next(below: all.count)]
        filter.order = AlertOrder.allCases[random.next(below: 4)]
        func isWanted(_ random: inout SeededRandom) -> Bool { random.next(below: 5) == 0 }
        if isWanted(&random) {
            filter.state = like.standing.state
            conditions.append { $0.standing.state == like.standing.state }
        }
        if isWanted(&random) {
            filter.decision = like.decision
            conditions.append { $0.decision == like.decision }
        }
        if isWanted(&random) {
            filter.userKeys = [blindIndex.index(like.transaction.userID, in: .user)]
            conditions.append { $0.transaction.userID == like.transaction.userID }
        }
        if isWanted(&random) {
            filter.fromMicroseconds = like.createdAt
            conditions.append { $0.createdAt >= like.createdAt }
        }
        if isWanted(&random) {
            filter.toMicroseconds = like.createdAt
            conditions.append { $0.createdAt < like.createdAt }
        }
        if isWanted(&random) {
            filter.minimumScore = like.score
            conditions.append { $0.score >= like.score }
        }
        if isWanted(&random) {
            filter.assignee = like.standing.assignee ?? ""
            conditions.append { $0.standing.assignee == like.standing.assignee }
        }
        if isWanted(&random), let rule = like.rules.min() {
            filter.rule = rule
            conditions.append { $0.rules.contains(rule) }
        }
        if isWanted(&random) {
            filter.merchant = like.transaction.merchant
            // Equal however the accents are written.
            conditions.append { $0.transaction.merchant == like.transaction.merchant }
        }
        if isWanted(&random), let id = like.transaction.merchantID {
            filter.merchantID = id
            conditions.append { $0.transaction.merchantID == id }
        }
        let amount = like.transaction.amount
        if isWanted(&random) {
            filter.currency = amount.currency
            conditions.append { $0.transaction.amount.currency == amount.currency }
            if isWanted(&random) {
                filter.minimumAmount = amount
                conditions.append { $0.transaction.amount.minorUnits >= amount.minorUnits }
            }
        } else if isWanted(&random) {
            filter.minimumAmount = Amount(minorUnits: 2_500_00, currency: Currency("EUR")!)
            conditions.append {
                let amount = $0.transaction.amount
                return Double(amount.decimalText)! / Self.perEuro[amount.currency.code]! >= 2_500
            }
        }
        let all = conditions
        return (filter, { alert in all.allSatisfy { $0(alert) } })
    }

    /// What a plain look at every alert gives.
    func scan(_ order: AlertOrder, _ passes: (Alert) -> Bool) -> [TransactionID] {
        let found = all.filter(passes)
        func loss(_ alert: Alert) -> Double {
            let amount = alert.transaction.amount
            let event = PaymentEvent(
                userKey: 1, merchantKey: 1, amountMinor: amount.minorUnits, currency: amount.currency.tag,
                minorUnitExponent: amount.currency.exponent, occurredAtMicroseconds: 0)
            return (Double(alert.score) * event.amountEuros * 100).rounded(.toNearestOrEven)
        }
        return switch order {
        case .newest: found.reversed().map(\.id)
        case .oldest: found.map(\.id)
        case .expectedLoss: found.sorted { (loss($1), $0.position) < (loss($0), $1.position) }.map(\.id)
        case .score: found.sorted { ($1.score, $0.position) < ($0.score, $1.position) }.map(\.id)
        }
    }
}

extension LedgerStore {
    /// All pages, one after the other.
    func all(_ filter: AlertFilter, limit: Int) async throws -> [TransactionID] {
        var found: [TransactionID] = []
        var cursor: AlertCursor?
        repeat {
            let page = try await alerts(filter, limit: limit, after: cursor)
            found += page.alerts.map(\.transaction.id)
            cursor = try page.next.map { try AlertCursor($0.description) }
        } while cursor != nil
        return found
    }
}
