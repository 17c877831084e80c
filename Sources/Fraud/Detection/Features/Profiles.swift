public import Basics

/// The profiles of a limited number of users, merchants and origins. `GenerationalMap` defines which are forgotten.
///
/// A user takes at most `UserProfile.byteCount` + `overheadBytes` bytes (2.8 KB), a merchant
/// `MerchantProfile.byteCount` + `overheadBytes` (2 KB). A profile in both generations counts twice. `bench detect`
/// measures the memory.
public struct Profiles: Sendable {
    /// The maximum of additional bytes per user or merchant: the header, the map's entry, and the allocator's rounding.
    public static let overheadBytes = 400

    package internal(set) var users: GenerationalMap<UInt64, UserProfile>
    package internal(set) var merchants: GenerationalMap<UInt64, MerchantProfile>
    package internal(set) var amounts: AmountDistribution?
    private(set) var version = ClusterVersion.v0_1
    /// These three stay empty before version 0.3.
    var overflow = Counter(HourOverflow.shape)
    var origins: Origins
    var norms = Norms()
    /// They have an undo of their own, and the caller folds them.
    public var counters = Counters()

    /// Both limits must be at least 2. That of users also holds for each kind of origin.
    public init(users: Int, merchants: Int, version: ClusterVersion = .latest) {
        self.users = GenerationalMap(capacity: users)
        self.merchants = GenerationalMap(capacity: merchants)
        origins = Origins(capacity: users)
        upgrade(to: version)
    }

    /// Begins to compute what this version brings.
    public mutating func upgrade(to version: ClusterVersion) {
        if version >= .v0_2, amounts == nil { amounts = AmountDistribution() }
        self.version = max(self.version, version)
    }

    /// The cells of all counters.
    public var cellCount: Int { counters.entries.reduce(overflow.cellCount) { $0 + $1.counter.cellCount } }

    public init(capacity: Int) { self.init(users: capacity, merchants: capacity) }

    /// Remembered users. A user in both generations counts twice.
    public var count: Int { users.count }
    public var merchantCount: Int { merchants.count }
    public var originCount: Int { origins.count }

    public subscript(user key: UInt64) -> UserProfile? { users[key] }
    public subscript(merchant key: UInt64) -> MerchantProfile? { merchants[key] }

    /// To be called before each payment. Fetches the profiles of several payments at once.
    public func prefetch(_ events: [PaymentEvent], from position: Int) {
        guard position.isMultiple(of: 8) else { return }
        let next = position..<min(position + 8, events.count)
        for place in next { origins.prefetch(events[place]) }
        users.prefetchValues(of: next.lazy.map { events[$0].userKey })
        merchants.prefetchValues(of: next.lazy.map { events[$0].merchantKey })
        for place in next { origins.prefetchEntries(events[place]) }
        for place in next { events[place].texts?.prefetch() }
    }

    /// What the profiles know about a payment before it is folded.
    public func observe(_ event: PaymentEvent) -> Observation {
        observe(event, user: users[event.userKey], merchant: merchants[event.merchantKey])
    }

    /// Adds the event to the counters, and shows what was known before it, with the user's tokens. Returns its token.
    public mutating func stage(_ event: PaymentEvent, _ show: (Observation, TokenSequence) -> Void) -> Token {
        let user = users[event.userKey]
        var observation = observe(event, user: user, merchant: merchants[event.merchantKey])
        observation.counts = counters.take(event)
        show(observation, user?.sequence ?? TokenSequence())
        return observation.token
    }

    /// For callers that have already looked up the profiles.
    public func observe(_ event: PaymentEvent, user: UserProfile?, merchant: MerchantProfile?) -> Observation {
        let retries = user?.state.retries(before: event) ?? Retries()
        var (observation, repeatsAtOrigin) = observe(event, user, merchant, retries, withoutRetries: false)
        // For a customer with more payments in a day than a profile holds, a few retries make no difference.
        let hidesAttempts = retries.hidesAttempts && observation.coversDay
        guard event.kind == .payment, hidesAttempts || repeatsAtOrigin else { return observation }
        let rest = hidesAttempts ? user.flatMap(retries.removed) : user
        let once = observe(event, rest, merchant, retries, withoutRetries: true).observation
        observation.withoutRetries = Shared(once.features)
        observation.token = once.token
        return observation
    }

    private func observe(
        _ event: PaymentEvent, _ user: UserProfile?, _ merchant: MerchantProfile?, _ retries: Retries,
        withoutRetries: Bool
    ) -> (observation: Observation, repeatsAtOrigin: Bool) {
        var repeatsAtOrigin = false
        var features = FeatureVector()
        for position in Feature.count(in: .v0_2)..<Feature.count {
            features[position: position] = FeatureVector.unknown
        }
        let moment = Moment(event.occurredAtMicroseconds)
        let euros = Float(event.amountEuros)
        Self.observePayment(event, moment, euros: euros, into: &features)
        var novelty = UserNovelty()
        var covers = (hour: true, day: true)
        if let user {
            novelty = user.state.observe(event, moment, euros: euros, into: &features)
            covers.day = user.state.remembersAll(after: moment.microseconds - Limits.dayMicroseconds)
            if !user.state.remembersAll(after: moment.microseconds - Limits.hourMicroseconds), version >= .v0_3 {
                covers.hour = user.state.observe(overflow, event, into: &features)
            }
        } else {
            UserState.observeStranger(event, euros: euros, into: &features)
        }
        (merchant ?? Self.newMerchant).state.observe(moment, euros: euros, into: &features)
        features[.amountRank] = amounts?.rank(euros: event.amountEuros) ?? FeatureVector.unknown
        let token = Token(features, novelty)
        if version >= .v0_3 {
            repeatsAtOrigin = origins.observe(
                event, isVouchedFor: token.hasKnownDevice, withoutRetries: withoutRetries, into: &features)
            retries.observe(into: &features)
            features[.userLinkedFrauds] = user.map { linkedFrauds(of: $0, event) } ?? 0
            observeNorms(token, novelty, into: &features)
            let last = 0..<86_400 ~= features[.gapSeconds] ? Double(features[.lastAmount]) : nil
            features[.lastAmountRank] = last.flatMap { amounts?.rank(euros: $0) } ?? 1
        }
        if event.kind != .payment { Self.dropComparisons(of: event, from: &features) }
        var observation = Observation(features: features, token: token)
        (observation.coversHour, observation.coversDay) = covers
        return (observation, repeatsAtOrigin)
    }

    private func linkedFrauds(of user: UserProfile, _ event: PaymentEvent) -> Float {
        user.state.habits.devices.withElements { devices in
            devices.reduce(0) {
                $1.key == event.deviceKey ? $0 : $0 + origins.frauds(onDevice: $1.key, at: event.occurredAtMicroseconds)
            }
        }
    }

    /// A device or a country stays new for a day: a thief's second payment is no less suspicious than the first.
    private func observeNorms(_ token: Token, _ novelty: UserNovelty, into features: inout FeatureVector) {
        let hours = features[.deviceAgeHours]
        let isYoungDevice = 0..<24 ~= hours && novelty.hasOlderDevice
        norms.observe(.newUser, novelty.merchant == 0, into: &features)
        norms.observe(.newPayee, features[.merchantPayments] == 0, into: &features)
        norms.observe(.newMerchant, novelty.merchant == 3, into: &features)
        norms.observe(.quickRepeat, token.isQuick, into: &features)
        norms.observe(.newDevice, novelty.device == 3 || isYoungDevice, into: &features)
        norms.observe(
            .newCountry, novelty.country == 3 || novelty.country == 1 && novelty.hasYoungCountry, into: &features)
    }

    /// What is usual for a customer's payments says nothing of a salary or a login.
    private static func dropComparisons(of event: PaymentEvent, from features: inout FeatureVector) {
        var unknown: [Feature] = [.ratioToMean, .ratioToMax, .meanRatio24h, .meanRatio7d, .amountRank, .ratioToLast]
        if event.currency == .noMoney { unknown += [.amount, .currencyIsNew, .currencyChanged] }
        if event.merchantKey == 0 { unknown += [.merchantIsNew, .merchantPayments, .newPayeeRank, .newMerchantRank] }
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

    public mutating func removeUsers(_ keys: [UInt64]) {
        users.remove(keys)
        overflow.removeUsers(keys)
        origins.removeUsers(keys)
        counters.removeUsers(keys)
    }
}

extension Profiles {
    /// Equal profiles have equal bytes. `progress` is called after each profile with the size of the writer's content.
    public func encode(into writer: inout ByteWriter, progress: (Int) -> Void = { _ in }) {
        users.encode(into: &writer, progress: progress)
        merchants.encode(into: &writer, progress: progress)
        amounts?.encode(into: &writer)
        guard version >= .v0_3 else { return }
        origins.encode(into: &writer, progress: progress)
        norms.encode(into: &writer)
        overflow.encode(into: &writer, progress: progress)
        counters.encode(into: &writer, progress: progress)
    }

    /// Decodes the result of `encode` for the same capacities.
    public init(
        users: Int, merchants: Int, version: ClusterVersion = .latest, from reader: inout ByteReader
    ) throws(MalformedBytes) {
        self.init(users: users, merchants: merchants, version: version)
        self.users = try GenerationalMap(capacity: users, from: &reader)
        self.merchants = try GenerationalMap(capacity: merchants, from: &reader)
        if version >= .v0_2 { amounts = try AmountDistribution(from: &reader) }
        guard version >= .v0_3 else { return }
        (origins, norms) = try (Origins(capacity: users, from: &reader), reader.next())
        (overflow, counters) = try (Counter(from: &reader), Counters(from: &reader))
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
