public import Basics

/// The profiles of users, merchants and origins, and the counters.
///
/// From version 0.4 on they are in `records`, and none is forgotten. Before it their number is limited, and
/// `GenerationalMap` defines which are forgotten. In memory a user takes at most `UserProfile.byteCount` +
/// `overheadBytes` bytes (2.8 KB), a merchant `MerchantProfile.byteCount` + `overheadBytes` (2 KB).
public struct Profiles: Sendable {
    /// The maximum of additional bytes per user or merchant: the header, the map's entry, and the allocator's rounding.
    public static let overheadBytes = 400

    /// These two are empty from version 0.4 on.
    package internal(set) var users: GenerationalMap<UInt64, UserProfile>
    package internal(set) var merchants: GenerationalMap<UInt64, MerchantProfile>
    package internal(set) var amounts: AmountDistribution?
    private(set) var version = ClusterVersion.v0_1
    /// These three stay empty before version 0.3.
    var overflow = Counter(HourOverflow.shape)
    var origins: Origins
    var norms = Norms()
    /// The caller folds them.
    public var counters = Counters(version: .v0_1)

    /// A key's profile and its cells share one record.
    public var records: Records {
        _read { yield counters.records }
        _modify { yield &counters.records }
    }

    /// The limits hold before version 0.4, and must be at least 2. That of users also holds for each kind of origin.
    public init(users: Int = 2, merchants: Int = 2, version: ClusterVersion = .latest, in storage: RecordStorage? = nil)
    {
        self.users = GenerationalMap(capacity: users)
        self.merchants = GenerationalMap(capacity: merchants)
        origins = Origins(capacity: users)
        records = Records(in: storage)
        upgrade(to: version)
    }

    /// Begins to compute what this version brings.
    public mutating func upgrade(to version: ClusterVersion) {
        if version >= .v0_2, amounts == nil { amounts = AmountDistribution() }
        if version >= .v0_4, self.version < .v0_4 { moveToRecords() }
        self.version = max(self.version, version)
    }

    private mutating func moveToRecords() {
        exchange(&users, with: GenerationalMap(capacity: 2)).forEachWrite { key, user in
            records.update(RecordKey(.user, key)) { $0.user = user }
        }
        exchange(&merchants, with: GenerationalMap(capacity: 2)).forEachWrite { key, merchant in
            records.update(RecordKey(.merchant, key)) { $0.merchant = merchant }
        }
        origins.move(to: &counters.records)
        overflow.move(to: CellStore(number: HourOverflow.number, ownerKind: .user), &counters.records)
        counters.moveToRecords()
    }

    /// The cells of all counters.
    public var cellCount: Int { counters.entries.reduce(overflow.cellCount) { $0 + $1.counter.cellCount } }

    public init(capacity: Int) { self.init(users: capacity, merchants: capacity) }

    /// The profiles that versions before 0.4 remember. One in both generations counts twice.
    public var count: Int { users.count }
    public var merchantCount: Int { merchants.count }
    public var originCount: Int { origins.count }

    public subscript(user key: UInt64) -> UserProfile? {
        version < .v0_4 ? users[key] : records.read(RecordKey(.user, key)) { $0.user }
    }

    public subscript(merchant key: UInt64) -> MerchantProfile? {
        version < .v0_4 ? merchants[key] : records.read(RecordKey(.merchant, key)) { $0.merchant }
    }

    /// To be called before each payment. Fetches the records of many payments at once.
    public mutating func prefetch(_ events: [PaymentEvent], from position: Int) {
        let count = 64
        guard version >= .v0_4, position.isMultiple(of: count) else { return }
        records.prefetch(keys(of: events[position...].prefix(count)))
    }

    /// Fetches the records of one payment together.
    public mutating func prefetch(_ event: PaymentEvent) {
        if records.hasStorage { prefetch([event], from: 0) }
    }

    private func keys(of events: ArraySlice<PaymentEvent>) -> [RecordKey] {
        var keys: [RecordKey] = []
        for event in events {
            keys.append(RecordKey(.user, event.userKey))
            keys.append(RecordKey(.merchant, event.merchantKey))
            Origins.forEach(of: event) { keys.append(RecordKey($0.kind, $1)) }
            if event.counterpartyKey != 0 { keys.append(RecordKey(.user, event.counterpartyKey)) }
            if event.hasDetails { keys += SharedDetail.allCases.lazy.compactMap(event.key(of:)) }
            counters.addKeys(of: event, to: &keys)
        }
        return keys
    }

    /// What the profiles know about a payment before it is folded.
    public func observe(_ event: PaymentEvent) -> Observation {
        observe(event, user: self[user: event.userKey], merchant: self[merchant: event.merchantKey])
    }

    /// Adds the event to the counters, and shows what was known before it, with the user's tokens. Returns its token.
    public mutating func stage(_ event: PaymentEvent, _ show: (Observation, TokenSequence) -> Void) -> Token {
        let user = self[user: event.userKey]
        var observation = observe(event, user: user, merchant: self[merchant: event.merchantKey])
        observation.counts = counters.take(event)
        show(observation, user?.sequence ?? TokenSequence())
        return observation.token
    }

    /// For callers that have already looked up the profiles.
    public func observe(_ event: PaymentEvent, user: UserProfile?, merchant: MerchantProfile?) -> Observation {
        var observation = observeAsSent(event, user: user, merchant: merchant)
        guard version >= .v0_4 else { return observation }
        if event.kind == .payout {
            addModelFeatures(ofPayout: event, user, to: &observation)
        } else if event.kind == .payment, event.channel == PaymentChannel.transfer.rawValue {
            addModelFeatures(ofTransfer: event, user, merchant, to: &observation)
        }
        return observation
    }

    /// Without the adjustments of `Profiles+Payouts`.
    func observeAsSent(_ event: PaymentEvent, user: UserProfile?, merchant: MerchantProfile?) -> Observation {
        let retries = user?.state.retries(before: event) ?? Retries()
        var (observation, repeatsAtOrigin) = observe(event, user, merchant, retries, withoutRetries: false)
        // For a customer with more payments in a day than a profile holds, a few retries make no difference.
        let hidesAttempts = retries.hidesAttempts && observation.coversDay
        guard event.kind == .payment, hidesAttempts || repeatsAtOrigin else { return observation }
        let rest = hidesAttempts ? user.flatMap(retries.removed) : user
        let once = observe(event, rest, merchant, retries, withoutRetries: true).observation
        observation.forModels = Shared(once.features)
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
                covers.hour = user.state.observe(overflow, in: records, event, into: &features)
            }
        } else {
            UserState.observeStranger(event, euros: euros, into: &features)
        }
        (merchant ?? Self.newMerchant).state.observe(moment, euros: euros, into: &features)
        features[.amountRank] = amounts?.rank(euros: event.amountEuros) ?? FeatureVector.unknown
        let token = Token(features, novelty)
        if version >= .v0_3 {
            repeatsAtOrigin = origins.observe(
                event, isVouchedFor: token.hasKnownDevice, withoutRetries: withoutRetries, records, into: &features)
            retries.observe(into: &features)
            features[.userLinkedFrauds] = user.map { linkedFrauds(of: $0, event) } ?? 0
            observeNorms(token, novelty, into: &features)
            let last = 0..<86_400 ~= features[.gapSeconds] ? Double(features[.lastAmount]) : nil
            features[.lastAmountRank] = last.flatMap { amounts?.rank(euros: $0) } ?? 1
        }
        if version >= .v0_4 {
            observeAccounts(event, user, into: &features)
            records.observeDetails(of: event, into: &features)
        }
        if event.kind != .payment { Self.dropComparisons(of: event, from: &features) }
        var observation = Observation(features: features, token: token)
        (observation.coversHour, observation.coversDay) = covers
        observation.isDueForRecheck = event.kind == .payment && merchant?.state.isDueForRecheck(at: moment) == true
        return (observation, repeatsAtOrigin)
    }

    private func linkedFrauds(of user: UserProfile, _ event: PaymentEvent) -> Float {
        user.state.habits.devices.withElements { devices in
            devices.lazy.filter { $0.key != event.deviceKey }.reduce(0) {
                $0 + origins.frauds(onDevice: $1.key, at: event.occurredAtMicroseconds, records)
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
}

extension Profiles {
    /// All but the records. Equal profiles have equal bytes. `progress` is called after each profile with the size of the
    /// writer's content.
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
        origins = try Origins(capacity: users, areStored: version >= .v0_4, from: &reader)
        norms = try reader.next()
        overflow = try Counter(from: &reader, isStored: version >= .v0_4)
        counters = try Counters(from: &reader, areStored: version >= .v0_4)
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
