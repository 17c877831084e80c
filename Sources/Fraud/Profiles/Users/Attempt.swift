import Events

/// One of a customer's last payments, whatever became of it.
struct Attempt: BitwiseCopyable, Sendable {
    /// These three flags compare the attempt with the habits before it.
    static let isHigh: UInt32 = 1
    static let isNewMerchant: UInt32 = 2
    static let isNewCountry: UInt32 = 8
    /// The attempt has no part in the habits.
    static let isMereAttempt: UInt32 = 4

    /// The flags are the lowest bits of `merchantAndFlags`.
    private static let flagBits: UInt32 = 4
    /// These give the layout of `currencyAndChannel`.
    private static let currencyShift: UInt32 = 8
    private static let exponentShift: UInt8 = 4
    private static let exponentMask: UInt32 = 7
    private static let channelMask: UInt32 = 7
    /// Higher channels count as this one, so that each channel has a bit in `Habits.channels`.
    static let maximumChannel: UInt8 = 7

    var at: Int64 = 0
    var euros: Float = 0
    /// 28 bits of the merchant's key, then the flags.
    var merchantAndFlags: UInt32 = 0

    /// A stored attempt without a `course` also lacks its device, currency, channel, country and marks.
    var device: UInt64 = 0
    /// 24 bits for the currency, 4 for its exponent and 4 for the channel.
    var currencyAndChannel: UInt32 = 0
    var country: UInt16 = 0
    /// Stored attempts may have no course. Such an attempt is part of the settled habits, and is never learned again.
    var course: Course?
    var marks: Marks = []

    struct Marks: OptionSet, BitwiseCopyable {
        let rawValue: UInt8

        /// When it was judged, its amount was so high that a fraud says more about the customer than about the
        /// merchant.
        static let explainsFraud = Marks(rawValue: 1)
        /// See `PaymentFacts.clearsCustomer`.
        static let clearsCustomer = Marks(rawValue: 2)
    }

    init() {}

    init(_ event: borrowing PaymentEvent) {
        at = event.occurredAtMicroseconds
        euros = Float(event.amountEuros)
        merchantAndFlags = UserState.merchantMark(event.merchantKey) << Self.flagBits
        device = event.isMerchantInitiated ? 0 : event.deviceKey
        let exponentAndChannel = event.minorUnitExponent << Self.exponentShift | min(event.channel, Self.maximumChannel)
        currencyAndChannel = event.currency.rawValue << Self.currencyShift | UInt32(exponentAndChannel)
        country = event.country.rawValue
    }

    var merchant: UInt32 { merchantAndFlags >> Self.flagBits }
    var channel: UInt8 { UInt8(currencyAndChannel & Self.channelMask) }
    var clearsCustomer: Bool { marks.contains(.clearsCustomer) }
    var isHabit: Bool { !has(Self.isMereAttempt) }
    var currency: Habits.Currency {
        let exponent = UInt8(currencyAndChannel >> Self.exponentShift & Self.exponentMask)
        return Habits.Currency(
            tag: currencyAndChannel >> Self.currencyShift, exponent: min(exponent, Habits.Currency.maximumExponent))
    }

    func has(_ flag: UInt32) -> Bool { merchantAndFlags & flag != 0 }

    mutating func set(_ flag: UInt32, _ isOn: Bool) {
        merchantAndFlags = isOn ? merchantAndFlags | flag : merchantAndFlags & ~flag
    }

    /// Whether both describe one payment, as far as the profile shows.
    func isSame(as other: Attempt) -> Bool {
        guard at == other.at, euros == other.euros, merchant == other.merchant else { return false }
        return course == nil || device == other.device && country == other.country
    }
}

extension PaymentFacts {
    /// Whether the payment shows what is usual for its customer. An amount of zero is the check of a card.
    var isHabit: Bool {
        guard event.amountMinor > 0, verdict != .fraud else { return false }
        return course == .wentThrough || verdict == .legitimate && course != .declined
    }
}
