import API
import Detection
import Ledger
import Postgres
import Security

/// What cases need to know of a payment: numbers and keyed hashes.
struct CasePayment: Sendable {
    static let hour: Int64 = 3_600_000_000

    let id: TransactionID
    /// Of occurrence.
    let time: Int64
    /// Zero: it has none. Each guest is a customer.
    let user, device, ip, merchant, merchantID: UInt64
    /// It may come with the outcome.
    var card: UInt64
    let amount: Amount
    let euros: Double
    /// The outcome that came with it.
    let outcome: PaymentOutcome?
    /// For an alert, the hash values of its reasons' codes.
    var rules: [Int] = []

    init(_ id: TransactionID, _ body: [UInt8], _ reader: inout LinkReader) throws(PostgresError) {
        let (keys, event) = try reader.payment(id, body)
        let transaction = try reader.transaction(id, body)
        let blindIndex = reader.blindIndex
        self.id = id
        time = event.occurredAtMicroseconds
        user = keys[0]
        device = keys[3]
        ip = keys[4]
        card = transaction.value(of: .card).map { blindIndex.index($0, in: .field) } ?? 0
        merchant = keys[2]
        merchantID = keys[1]
        amount = transaction.amount
        euros = event.amountEuros
        outcome = transaction.paymentOutcome
    }

    func key(_ kind: CaseLink.Kind) -> CaseKey? {
        let hash =
            switch kind {
            case .user: user
            case .device: device
            case .ip: ip
            case .card: card
            }
        return hash == 0 ? nil : CaseKey(kind: kind, value: hash)
    }

    var keys: [CaseKey] { CaseLink.Kind.allCases.compactMap { key($0) } }
}

/// A customer, a device, an IP address or a card.
struct CaseKey: Hashable, Sendable {
    let kind: CaseLink.Kind
    let value: UInt64

    /// The longest time between two alerts that it links.
    var gap: Int64 { kind == .ip ? CasePayment.hour : 24 * CasePayment.hour }
    /// Strangers may have it in common.
    var isOrigin: Bool { kind == .device || kind == .ip }

    func hash(into hasher: inout Hasher) { hasher.combine(value) }
}

struct CaseAlert: Sendable {
    var payment: CasePayment
    let position: EntryPosition
    let createdAt: Int64
    let score: Float
    let isBlocked: Bool
    var state = AlertState.open
    var assignee: String?
    var revision: UInt32 = 0
}

extension Transaction {
    func value(of kind: CaseLink.Kind) -> String? {
        switch kind {
        case .user: userID
        case .device: deviceID
        case .ip: ip
        case .card: fields.all.first { $0.name == "card" && $0.form != .boolean && !$0.value.isEmpty }?.value
        }
    }
}
