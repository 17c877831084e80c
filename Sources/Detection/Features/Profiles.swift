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
    /// Nil before version 0.3.
    private var overflow: Counter?
    /// They have an undo of their own, and the caller folds them.
    public var counters = Counters()

    /// Reverts one fold.
    public struct Undo: Sendable {
        var user: GenerationalMap<UInt64, UserProfile>.Undo?
        var merchant: GenerationalMap<UInt64, MerchantProfile>.Undo?
        var amount: AmountDistribution.Undo?
        var overflow: Counter.Undo?
    }

    /// Both limits must be at least 2.
    public init(users: Int, merchants: Int, version: ClusterVersion = .latest) {
        self.users = GenerationalMap(capacity: users)
        self.merchants = GenerationalMap(capacity: merchants)
        upgrade(to: version)
    }

    /// Begins to compute what this version brings.
    public mutating func upgrade(to version: ClusterVersion) {
        if version >= .v0_2, amounts == nil { amounts = AmountDistribution() }
        if version >= .v0_3, overflow == nil { overflow = Counter(HourOverflow.shape) }
    }

    /// The cells of all counters.
    public var cellCount: Int { counters.entries.reduce(overflow?.cellCount ?? 0) { $0 + $1.counter.cellCount } }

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
        var covers = (hour: true, day: true)
        if let user {
            novelty = user.state.observe(event, moment, euros: euros, into: &features)
            covers.day = user.state.remembersAll(after: moment.microseconds - Limits.dayMicroseconds)
            if !user.state.remembersAll(after: moment.microseconds - Limits.hourMicroseconds), let overflow {
                covers.hour = user.state.observe(overflow, event, into: &features)
            }
        } else {
            UserState.observeStranger(event, euros: euros, into: &features)
        }
        (merchant ?? Self.newMerchant).state.observe(moment, euros: euros, into: &features)
        features[.amountRank] = amounts?.rank(euros: event.amountEuros) ?? FeatureVector.unknown
        let token = Token(features, novelty)
        if event.kind != .payment { Self.dropComparisons(of: event, from: &features) }
        var observation = Observation(features: features, token: token)
        (observation.coversHour, observation.coversDay) = covers
        return observation
    }

    /// What is usual for a customer's payments says nothing of a salary or a login.
    private static func dropComparisons(of event: PaymentEvent, from features: inout FeatureVector) {
        var unknown: [Feature] = [.ratioToMean, .ratioToMax, .meanRatio24h, .meanRatio7d, .amountRank]
        if event.currency == .noMoney { unknown += [.amount, .currencyIsNew, .currencyChanged] }
        if event.merchantKey == 0 { unknown += [.merchantIsNew, .merchantPayments] }
        for feature in unknown { features[feature] = FeatureVector.unknown }
        (features[.amountZ], features[.merchantAmountZ]) = (0, 0)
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
        guard var step = step(for: event) else { return }
        if event.userKey != 0 {
            users.update(event.userKey, default: UserProfile()) { step.fold(event, token, &$0.state) }
        }
        merchants.update(event.merchantKey, default: MerchantProfile()) { step.fold(event, &$0.state) }
        if step.teaches { _ = amounts?.add(euros: step.euros) }
        overflow?.advance(to: event.occurredAtMicroseconds)
        if let payment = step.overflow { overflow?.add(payment) }
    }

    /// Nil for an event that is no payment.
    private func step(for event: PaymentEvent) -> Step? {
        event.kind == .payment ? Step(euros: event.amountEuros, teaches: event.amountMinor > 0 || overflow == nil) : nil
    }

    /// One payment on its way through the profiles.
    private struct Step {
        let euros: Double
        /// It has a part in what is usual. From version 0.3 on an amount of 0 has none.
        let teaches: Bool
        var isHigh = false
        var overflow: Contribution?

        mutating func fold(_ event: PaymentEvent, _ token: Token, _ user: inout UserState) {
            (isHigh, overflow) = (user.isHigh(euros: euros), user.overflow(by: event, euros: euros))
            if teaches { user.fold(event, euros: euros, isHigh: isHigh, token: token) } else { user.foldAttempt(event) }
        }

        func fold(_ event: PaymentEvent, _ merchant: inout MerchantState) {
            if teaches { merchant.fold(event, euros: euros, isHigh: isHigh) } else { merchant.foldAttempt(event) }
        }
    }

    /// As `fold` with the token of the event's observation.
    public mutating func fold(_ event: PaymentEvent) { fold(event, observe(event).token) }

    /// As `foldUndoably` with the token of the event's observation.
    public mutating func foldUndoably(_ event: PaymentEvent) -> Undo { foldUndoably(event, observe(event).token) }

    /// As `fold`, but can be undone. Copies the two profiles.
    public mutating func foldUndoably(_ event: PaymentEvent, _ token: Token) -> Undo {
        var undo = Undo()
        guard var step = step(for: event) else { return undo }
        if event.userKey != 0 {
            var user = users[event.userKey] ?? UserProfile()
            step.fold(event, token, &user.state)
            undo.user = users.set(event.userKey, user)
        }
        var merchant = merchants[event.merchantKey] ?? MerchantProfile()
        step.fold(event, &merchant.state)
        undo.merchant = merchants.set(event.merchantKey, merchant)
        if step.teaches { undo.amount = amounts?.add(euros: step.euros) }
        guard step.overflow != nil || overflow?.isBehind(event.occurredAtMicroseconds) == true,
            var changes = overflow?.beginUndo()
        else { return undo }
        overflow?.advance(to: event.occurredAtMicroseconds)
        if let payment = step.overflow { overflow?.add(payment) }
        overflow?.endUndo(&changes)
        undo.overflow = changes
        return undo
    }

    /// Adds a label to the profiles of the payment's merchant and user. A forgotten user stays forgotten.
    public mutating func fold(_ label: LabelEvent) {
        let payment = label.payment
        guard payment.kind == .payment else { return }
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
        guard payment.kind == .payment else { return Undo() }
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
        if let changes = undo.overflow { overflow?.undo(changes) }
        if let merchant = undo.merchant { merchants.undo(merchant) }
        if let user = undo.user { users.undo(user) }
    }

    public mutating func removeUsers(_ keys: [UInt64]) {
        users.remove(keys)
        overflow?.removeUsers(keys)
        counters.removeUsers(keys)
    }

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
        guard let overflow else { return }
        overflow.encode(into: &writer, progress: progress)
        counters.encode(into: &writer, progress: progress)
    }

    /// Decodes the result of `encode` for the same capacities.
    public init(
        users: Int, merchants: Int, version: ClusterVersion = .latest, from reader: inout ByteReader
    ) throws(MalformedBytes) {
        self.users = try GenerationalMap(capacity: users, from: &reader)
        self.merchants = try GenerationalMap(capacity: merchants, from: &reader)
        if version >= .v0_2 { amounts = try AmountDistribution(from: &reader) }
        if version >= .v0_3 { (overflow, counters) = try (Counter(from: &reader), Counters(from: &reader)) }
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
