import Events

/// One of a customer's last payments, whatever became of it.
struct Attempt: BitwiseCopyable, Sendable {
    /// These three compare it with the habits before it.
    static let isHigh: UInt32 = 1
    static let isNewMerchant: UInt32 = 2
    static let isNewCountry: UInt32 = 8
    /// It has no part in the habits.
    static let isMereAttempt: UInt32 = 4

    var at: Int64 = 0
    var euros: Float = 0
    /// 28 bits of the merchant's key, then the flags.
    var merchantAndFlags: UInt32 = 0

    /// Profiles keep the rest from version 0.4 on.
    var device: UInt64 = 0
    /// 24 bits for the currency, 4 for its exponent and 4 for the channel.
    var currencyAndChannel: UInt32 = 0
    var country: UInt16 = 0
    /// Nil if an earlier version has folded it.
    var course: Course?
    var marks: Marks = []

    struct Marks: OptionSet, BitwiseCopyable {
        let rawValue: UInt8

        /// When it was judged, its amount was so high that a fraud says more about the customer than about the merchant.
        static let explainsFraud = Marks(rawValue: 1)
        /// See `PaymentFacts.clearsCustomer`.
        static let clearsCustomer = Marks(rawValue: 2)
    }

    init() {}

    init(_ event: borrowing PaymentEvent) {
        at = event.occurredAtMicroseconds
        euros = Float(event.amountEuros)
        merchantAndFlags = UserState.merchantMark(event.merchantKey) << 4
        device = event.isMerchantInitiated ? 0 : event.deviceKey
        let small = event.minorUnitExponent << 4 | min(event.channel, 7)
        currencyAndChannel = event.currency.rawValue << 8 | UInt32(small)
        country = event.country.rawValue
    }

    var merchant: UInt32 { merchantAndFlags >> 4 }
    var channel: UInt8 { UInt8(currencyAndChannel & 7) }
    var clearsCustomer: Bool { marks.contains(.clearsCustomer) }
    var isHabit: Bool { !has(Self.isMereAttempt) }
    var currency: Habits.Currency {
        Habits.Currency(tag: currencyAndChannel >> 8, exponent: min(UInt8(currencyAndChannel >> 4 & 7), 4))
    }

    func has(_ flag: UInt32) -> Bool { merchantAndFlags & flag != 0 }

    mutating func set(_ flag: UInt32, _ isOn: Bool) {
        merchantAndFlags = isOn ? merchantAndFlags | flag : merchantAndFlags & ~flag
    }

    /// Whether both describe one payment, as far as the profile can tell.
    func isSame(as other: Attempt) -> Bool {
        guard at == other.at, euros == other.euros, merchant == other.merchant else { return false }
        return course == nil || device == other.device && country == other.country
    }
}

extension PaymentFacts {
    /// Whether the payment shows what is usual for its customer. An amount of nothing is the check of a card.
    var isHabit: Bool {
        guard event.amountMinor > 0, verdict != .fraud else { return false }
        return course == .wentThrough || verdict == .legitimate && course != .declined
    }
}
