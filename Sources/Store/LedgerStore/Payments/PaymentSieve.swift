import Basics
public import Detection
import Glibc
public import Ledger
import Security

/// Conditions that PostgreSQL can't test, most of them because the text is encrypted. All must hold.
public struct PaymentSieve: Equatable, Sendable {
    /// A part of a name, an id, the IP address or an own field's value, in any case.
    public var part: String? {
        didSet { part = part?.inNormalForm.uppercased() }
    }
    /// The name of a verdict, or `noLabel`.
    public var label: String?
    /// The code of one of the reasons.
    public var rule: String?
    public var course: Course?
    public var kind: EventKind?
    public var country: CountryTag?
    /// A /24 or a /64, in its usual spelling.
    public var network: String?
    public var currency: Currency?
    /// In `currency`. Without one they are in euros, and amounts in other currencies are converted roughly.
    public var minimumAmount, maximumAmount: Amount?
    /// An own field. Without a value any will do.
    public var fieldName, fieldValue: String?

    public static let noLabel = "none"
    private static let names: [PaymentField] = [
        .userID, .merchant, .merchantID, .deviceID, .ip, .reference, .providerReference, .location,
    ]

    public init() {}

    /// The key by which links find the payments with the field's value. Nil if they don't have that field.
    func detailKey(_ hash: SipHash) -> UInt64? {
        guard let fieldName, let fieldValue, !fieldValue.isEmpty else { return nil }
        return SharedDetail(field: fieldName)?.searchKey(of: fieldValue, hash)
    }

    func passes(_ glance: Glance, _ hash: SipHash) -> Bool {
        let payment = glance.transaction
        if let label, label != (glance.verdict?.name ?? Self.noLabel) { return false }
        if rule != nil, !glance.hasReason { return false }
        if let course, course != glance.course { return false }
        if let kind, kind != payment.eventKind { return false }
        if let country, country != payment.understoodCountry { return false }
        if let network, network != payment.ip.flatMap({ BlockKind.networkName(of: $0) }) { return false }
        if let currency, currency != payment.amount.currency { return false }
        if minimumAmount != nil || maximumAmount != nil, payment.amount == Amount.noMoney { return false }
        if let minimumAmount, payment.amount.isRoughlyBelow(minimumAmount) { return false }
        if let maximumAmount, maximumAmount.isRoughlyBelow(payment.amount) { return false }
        if let fieldName {
            guard let field = payment.fields.all.first(where: { $0.name == fieldName }) else { return false }
            // By their keys, a card number also finds its token.
            let detail = SharedDetail(field: fieldName) ?? .card
            if let fieldValue, detail.searchKey(of: fieldValue, hash) != detail.searchKey(of: field.value, hash) {
                return false
            }
        }
        guard let part else { return true }
        func hasPart(_ text: String) -> Bool { strstr(text.uppercased(), part) != nil }
        return Self.names.contains { hasPart(payment[$0] ?? "") } || payment.fields.all.contains { hasPart($0.value) }
    }
}

extension Amount {
    /// Exact within one currency.
    fileprivate func isRoughlyBelow(_ other: Amount) -> Bool {
        func euros(_ amount: Amount) -> Double {
            let scale = Double(MinorUnits.powersOfTen[Int(amount.currency.exponent)])
            return Double(amount.minorUnits) / (scale * amount.currency.tag.roughUnitsPerEuro)
        }
        return currency == other.currency ? minorUnits < other.minorUnits : euros(self) < euros(other)
    }
}
