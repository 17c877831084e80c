public import Basics

/// The profiles of a limited number of users and merchants. `GenerationalMap` defines which are forgotten.
///
/// A user takes at most `UserProfile.byteCount` + `overheadBytes` bytes (2.3 KB), a merchant
/// `MerchantProfile.byteCount` + `overheadBytes` (1.5 KB). A profile in both generations counts twice. `bench detect`
/// measures the memory.
public struct Profiles: Sendable {
    /// The maximum of additional bytes per user or merchant: the header, the map's entry, and the allocator's rounding.
    public static let overheadBytes = 400

    package internal(set) var users: GenerationalMap<UInt64, UserProfile>
    package internal(set) var merchants: GenerationalMap<UInt64, MerchantProfile>
    package private(set) var amounts: AmountDistribution?
    /// False in a cluster that keeps to version 0.1.
    package var hasAmounts: Bool {
        get { amounts != nil }
        set { if newValue != hasAmounts { amounts = newValue ? AmountDistribution() : nil } }
    }

    /// Reverts one fold.
    public struct Undo: Sendable {
        var user: GenerationalMap<UInt64, UserProfile>.Undo?
        var merchant: GenerationalMap<UInt64, MerchantProfile>.Undo
        var amount: AmountDistribution.Undo?
    }

    /// Both limits must be at least 2.
    public init(users: Int, merchants: Int) {
        self.users = GenerationalMap(capacity: users)
        self.merchants = GenerationalMap(capacity: merchants)
        amounts = AmountDistribution()
    }

    public init(capacity: Int) { self.init(users: capacity, merchants: capacity) }

    /// Remembered users. A user in both generations counts twice.
    public var count: Int { users.count }
    public var merchantCount: Int { merchants.count }

    public subscript(user key: UInt64) -> UserProfile? { users[key] }
    public subscript(merchant key: UInt64) -> MerchantProfile? { merchants[key] }

    /// To be called before each payment. Fetches the profiles of several payments at once.
    public func prefetch(_ events: [PaymentEvent], from position: Int) {
        guard position.isMultiple(of: 8) else { return }
        let next = position..<min(position + 8, events.count)
        users.prefetchValues(of: next.lazy.map { events[$0].userKey })
        merchants.prefetchValues(of: next.lazy.map { events[$0].merchantKey })
    }

    /// What the profiles know about a payment before it is folded.
    public func observe(_ event: PaymentEvent) -> Observation {
        observe(event, user: users[event.userKey], merchant: merchants[event.merchantKey])
    }

    /// For callers that have already looked up the profiles.
    public func observe(_ event: PaymentEvent, user: UserProfile?, merchant: MerchantProfile?) -> Observation {
        var features = FeatureVector()
        let moment = Moment(event.occurredAtMicroseconds)
        let euros = Float(event.amountEuros)
        Self.observePayment(event, moment, euros: euros, into: &features)
        var novelty = UserNovelty()
        if let user {
            novelty = user.state.observe(event, moment, euros: euros, into: &features)
        } else {
            UserState.observeStranger(event, euros: euros, into: &features)
        }
        (merchant ?? Self.newMerchant).state.observe(moment, euros: euros, into: &features)
        features[.amountRank] = amounts?.rank(euros: event.amountEuros) ?? FeatureVector.unknown
        return Observation(features: features, token: Token(features, novelty))
    }

    private static let newMerchant = MerchantProfile()

    private static func observePayment(
        _ event: PaymentEvent, _ moment: Moment, euros: Float, into features: inout FeatureVector
    ) {
        let hour = moment.hourOfDay
        let weekday = moment.weekday
        features[.amount] = euros
        features[.hour] = Float(hour)
        features[.weekday] = Float(weekday)
        features[.isWeekend] = weekday >= 5 ? 1 : 0
        features[.isNight] = hour < 7 ? 1 : 0
        features[.channel] = Float(event.channel)
    }

    /// Adds a payment to the profiles of its user and merchant, in place. `token` comes from its observation.
    public mutating func fold(_ event: PaymentEvent, _ token: Token) {
        let euros = event.amountEuros
        var isHigh = false
        users.update(event.userKey, default: UserProfile()) { profile in
            isHigh = profile.state.isHigh(euros: euros)
            profile.state.fold(event, euros: euros, isHigh: isHigh, token: token)
        }
        merchants.update(event.merchantKey, default: MerchantProfile()) { profile in
            profile.state.fold(event, euros: euros, isHigh: isHigh)
        }
        _ = amounts?.add(euros: euros)
    }

    /// As `fold` with the token of the event's observation.
    public mutating func fold(_ event: PaymentEvent) { fold(event, observe(event).token) }

    /// As `foldUndoably` with the token of the event's observation.
    public mutating func foldUndoably(_ event: PaymentEvent) -> Undo { foldUndoably(event, observe(event).token) }

    /// As `fold`, but can be undone. Copies the two profiles.
    public mutating func foldUndoably(_ event: PaymentEvent, _ token: Token) -> Undo {
        let euros = event.amountEuros
        var user = users[event.userKey] ?? UserProfile()
        let isHigh = user.state.isHigh(euros: euros)
        user.state.fold(event, euros: euros, isHigh: isHigh, token: token)
        var merchant = merchants[event.merchantKey] ?? MerchantProfile()
        merchant.state.fold(event, euros: euros, isHigh: isHigh)
        return Undo(
            user: users.set(event.userKey, user), merchant: merchants.set(event.merchantKey, merchant),
            amount: amounts?.add(euros: euros))
    }

    /// Adds a label to the profiles of the payment's merchant and user. A forgotten user stays forgotten.
    public mutating func fold(_ label: LabelEvent) {
        let payment = label.payment
        let user = users[payment.userKey]
        let isExplained = Self.explains(user, payment)
        if label.touchesUser, user != nil {
            users.update(payment.userKey, default: UserProfile()) { $0.state.fold(label) }
        }
        merchants.update(payment.merchantKey, default: MerchantProfile()) {
            $0.state.fold(label, isExplained: isExplained)
        }
    }

    public mutating func foldUndoably(_ label: LabelEvent) -> Undo {
        let payment = label.payment
        var user = users[payment.userKey]
        var merchant = merchants[payment.merchantKey] ?? MerchantProfile()
        merchant.state.fold(label, isExplained: Self.explains(user, payment))
        var userUndo: GenerationalMap<UInt64, UserProfile>.Undo?
        if label.touchesUser, user != nil {
            user!.state.fold(label)
            userUndo = users.set(payment.userKey, user!)
        }
        return Undo(user: userUndo, merchant: merchants.set(payment.merchantKey, merchant))
    }

    /// Reverts the latest undoable fold that was not reverted yet.
    public mutating func undo(_ undo: Undo) {
        if let amount = undo.amount { amounts?.undo(amount) }
        merchants.undo(undo.merchant)
        if let user = undo.user { users.undo(user) }
    }

    public mutating func removeUsers(_ keys: [UInt64]) { users.remove(keys) }

    /// Whether a fraud's amount is unusual for the user, so that it is no strong sign against the merchant.
    private static func explains(_ user: UserProfile?, _ payment: PaymentEvent) -> Bool {
        guard let user, let ratio = user.state.ratio(euros: payment.amountEuros) else { return false }
        return ratio >= UserProfile.explainingRatio
    }
}

extension LabelEvent {
    /// Users' profiles store only frauds.
    fileprivate var touchesUser: Bool { verdict == .fraud || previous == .fraud }
}

extension Profiles {
    /// Equal profiles have equal bytes. `progress` is called after each profile with the size of the writer's content.
    public func encode(into writer: inout ByteWriter, progress: (Int) -> Void = { _ in }) {
        users.encode(into: &writer, progress: progress)
        merchants.encode(into: &writer, progress: progress)
        amounts?.encode(into: &writer)
    }

    /// Decodes the result of `encode` for the same capacities.
    /// - Parameter hasAmounts: false for profiles of version 0.1.
    public init(
        users: Int, merchants: Int, hasAmounts: Bool = true, from reader: inout ByteReader
    ) throws(MalformedBytes) {
        self.init(users: users, merchants: merchants)
        self.users = try GenerationalMap(capacity: users, from: &reader)
        self.merchants = try GenerationalMap(capacity: merchants, from: &reader)
        amounts = hasAmounts ? try AmountDistribution(from: &reader) : nil
    }

    public init(capacity: Int, from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(users: capacity, merchants: capacity, from: &reader)
    }
}

/// Limits that the decoders check, so that no later sum overflows.
enum Limits {
    /// Exact as a Double, and more payments than any cluster will have.
    static let count: ClosedRange<Int64> = 0...(1 << 53)
    /// Days of `PaymentEvent.occurredAtRange`, since 1970.
    static let day: ClosedRange<Int32> = 0...2_932_896
    static let dayMicroseconds: Int64 = 86_400_000_000
    static let hourMicroseconds: Int64 = 3_600_000_000
}
