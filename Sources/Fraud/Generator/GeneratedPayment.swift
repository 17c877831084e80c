import Basics
public import Detection

/// A simulated payment, with its fraud pattern and the time of its label.
public struct GeneratedPayment: Sendable, Equatable {
    /// Counted from zero, in time order.
    public internal(set) var number: Int = 0
    public internal(set) var user: Int
    public internal(set) var merchant: Int
    /// Nil if it is unknown, as for payments in a shop.
    public internal(set) var device: Int?
    /// The last 24 bits of an address in 240.0.0.0/8, which is neither private nor anybody's.
    var address: Int?
    /// The country and town of the payment; `country` is a position in `GeneratedCountry.all`.
    public internal(set) var country: Int
    public internal(set) var town: Int
    public let currency: CurrencyTag
    /// In hundredths. All currencies of the simulation have two decimals.
    public internal(set) var amountMinor: Int64
    public internal(set) var channel: PaymentChannel
    /// Whole seconds, as microseconds since 1970 UTC.
    public internal(set) var occurredAtMicroseconds: Int64
    /// Nil for a genuine payment.
    public internal(set) var pattern: FraudPattern?
    /// The frauds of one attack have the same number. Zero for other payments.
    public internal(set) var scene = 0
    /// When the label arrives; nil for never.
    public internal(set) var labelledAtMicroseconds: Int64?
    /// For a genuine payment that resembles an attack.
    public internal(set) var lookAlike: LookAlike?
    var isDeclined = false
    var isGuest = false
    /// Only a `GeneratedBusiness` that sends own fields has these.
    var details: Details?

    /// The numbers of the card, the mailbox and the delivery address.
    struct Details: Equatable {
        var card, email, address: Int
    }

    /// Most other kinds, and transfers between customers, occur only in a `GeneratedWallet`.
    public internal(set) var kind = EventKind.payment
    var paysCustomer = false
    /// Only in a `GeneratedYear`.
    public internal(set) var order: GeneratedOrder?
    /// What the business decided. It blocks some attacks by means of its own.
    public internal(set) var ruling = Ruling.approve

    public var isFraud: Bool { pattern != nil }
    public var userID: String { "user-\(user)" }
    public var merchantID: String { "m\(merchant)" }
    public var deviceID: String? { device.map { "d\($0)" } }
    public var ip: String? { address.map { "240.\($0 >> 16 & 255).\($0 >> 8 & 255).\($0 & 255)" } }
    public var location: String { "\(GeneratedCountry.all[country].towns[town]), \(GeneratedCountry.all[country].tag)" }

    /// The payment as detectors see it. Its keys are derived from the numbers.
    public var event: PaymentEvent {
        var event = PaymentEvent(
            userKey: isGuest ? 0 : Self.key(user, 1), merchantKey: kind.movesMoney ? Self.key(merchant, 2) : 0,
            deviceKey: device.map { Self.key($0, 3) } ?? 0,
            amountMinor: kind.movesMoney ? amountMinor : 0, currency: kind.movesMoney ? currency : .noMoney,
            minorUnitExponent: 2,
            country: GeneratedCountry.all[country].tag, channel: channel.rawValue,
            occurredAtMicroseconds: occurredAtMicroseconds)
        if let address { (event.ipKey, event.networkKey) = (Self.key(address, 4), Self.key(address >> 8, 5)) }
        if let details {
            event.detailKeys = [Self.key(details.card, 7), Self.key(details.email, 8), Self.key(details.address, 9)]
        }
        if isDeclined { event.outcome = .declined }
        event.kind = kind
        if kind.movesMoney { event.setCounterparty(Self.key(merchant, paysCustomer ? 1 : 6)) }
        return event
    }

    private static func key(_ number: Int, _ domain: UInt64) -> UInt64 {
        var mixer = SeededRandom(seed: UInt64(number), stream: domain)
        return max(mixer.next(), 1)
    }
}
