import Events

/// The categories of a token's country, currency, device and merchant: see `TokenField`.
enum Familiarity {
    /// The payment lacks the value, or the customer has no earlier one.
    static let unknown: Int8 = 0
    static let sameAsLast: Int8 = 1
    static let seenBefore: Int8 = 2
    static let new: Int8 = 3
}

/// What a token needs in addition to the features.
struct UserNovelty {
    var country = Familiarity.unknown
    var currency = Familiarity.unknown
    var device = Familiarity.unknown
    var merchant = Familiarity.unknown
    /// The user's first payment from some country was within the last 24 hours.
    var hasYoungCountry = false
    /// The user has paid from another device before the first time from this one.
    var hasOlderDevice = false

    /// Returns the `Familiarity` of a value from its position in a list whose last element is the most recently used.
    static func rank(_ position: Int?, of count: Int) -> Int8 {
        guard let position else { return Familiarity.new }
        return position == count - 1 ? Familiarity.sameAsLast : Familiarity.seenBefore
    }
}

extension UserState {
    /// These are `Habits.minimumEuros` and `Habits.maximumRatio` in the precision of features.
    static let minimumEuros: Float = 0.01
    private static let maximumRatio: Float = 1e9
    /// A distance from the usual amount is capped at this many deviations.
    private static let maximumZ: Float = 20
    /// The value of `Habits.channels` if only the unknown channel, 0, has been used.
    private static let onlyUnknownChannel: UInt8 = 1
    /// In the share of the time of day, the two neighbouring slots count half, so that it covers about six hours.
    private static let neighbourSlotWeight: Float = 0.5
    /// The window of `Feature.userFrauds28d`.
    private static let fraudWindowDays: Int64 = 28
    private static let microsecondsPerSecond: Float = 1e6

    /// Sets the features of a user without earlier payments.
    static func observeStranger(_ event: PaymentEvent, euros: Float, into features: inout FeatureVector) {
        observeNoHabits(event, into: &features)
        features[.gapSeconds] = FeatureVector.unknown
        features[.repeats1h] = 0
        guard event.kind == .payment else { return }
        for feature in [Feature.count1h, .count24h, .count7d, .count30d, .distinctMerchants24h] {
            features[feature] = 1
        }
        for feature in [Feature.sum1h, .sum24h, .sum7d, .sum30d, .mean24h] { features[feature] = euros }
    }

    private static func observeNoHabits(_ event: PaymentEvent, into features: inout FeatureVector) {
        for feature in [
            Feature.userAgeDays, .gapRatio, .ratioToMean, .ratioToMax, .meanRatio24h, .meanRatio7d,
            .highShare7d, .highShare14d, .daysSinceFirstHigh, .merchantIsNew, .countryIsNew, .countryChanged,
            .hoursSinceOtherCountry, .deviceIsNew, .deviceChanged, .currencyIsNew, .currencyChanged, .channelIsNew,
            .hourShare,
        ] { features[feature] = FeatureVector.unknown }
        features[.deviceAgeHours] = event.deviceKey == 0 || event.isMerchantInitiated ? FeatureVector.unknown : 0
    }

    /// The user's features for a payment that is not applied yet.
    func observe(_ event: PaymentEvent, _ moment: Moment, euros: Float, into features: inout FeatureVector)
        -> UserNovelty
    {
        let mean = Float(max(habits.meanEuros, Habits.minimumEuros))
        let day = observeWindows(event, moment, euros: euros, mean: mean, into: &features)
        features[.userFrauds28d] = knownFrauds(until: moment.microseconds)
        guard habits.count > 0 else {
            Self.observeNoHabits(event, into: &features)
            return UserNovelty()
        }
        features[.userPayments] = Float(habits.count)
        features[.usualAmount] = mean
        features[.userAgeDays] = max(moment.days(since: firstAt), 0)
        features[.ratioToMean] = min(euros / mean, Self.maximumRatio)
        features[.ratioToMax] = min(euros / Float(max(habits.largestEuros, Habits.minimumEuros)), Self.maximumRatio)
        let log = Mathematics.log2(max(euros, Self.minimumEuros))
        features[.amountZ] = Self.z(log, mean: habits.meanLog, deviation: habits.deviationLog)
        observeHour(moment, into: &features)
        // If no earlier payment has named its channel, no channel counts as new.
        let channelBit: UInt8 = 1 << min(event.channel, Attempt.maximumChannel)
        features[.channelIsNew] =
            habits.channels == Self.onlyUnknownChannel || habits.channels & channelBit != 0 ? 0 : 1
        var novelty = observeTags(event, moment, into: &features)
        novelty.hasYoungCountry = day.hasNewCountry
        return novelty
    }

    /// The distance of an amount's logarithm from the mean, in deviations.
    static func z(_ log: Float, mean: Double, deviation: Double) -> Float {
        min(max((log - Float(mean)) / Float(max(deviation, Habits.minimumDeviation)), -maximumZ), maximumZ)
    }

    private func observeWindows(
        _ event: PaymentEvent, _ moment: Moment, euros amount: Float, mean: Float, into features: inout FeatureVector
    ) -> RecentDay {
        let (windows, firstHigh) = days.windows(at: moment)
        var day = recent.withElements { recentDay($0, event, moment, small: mean * UserProfile.smallRatio) }
        // There were more payments than are remembered, and the daily counts include them.
        if recent.isFull, moment.microseconds - recent[0].at < Limits.dayMicroseconds {
            day.count = max(day.count, windows.day.count)
            day.sum = max(day.sum, windows.day.sum)
        }
        features[.gapSeconds] = day.gapSeconds
        features[.gapRatio] =
            day.gapSeconds < 0 || gapCount == 0
            ? FeatureVector.unknown
            : min((1 + day.gapSeconds) * Float(Mathematics.exp2(-meanGapLog)), Self.maximumRatio)
        // Only a payment counts in its own windows.
        let own: Float = event.kind == .payment ? 1 : 0
        let euros: Float = event.kind == .payment ? amount : 0
        features[.count1h] = day.hourCount + own
        features[.count24h] = day.count + own
        features[.count7d] = windows.week.count + own
        features[.count30d] = windows.month.count + own
        features[.sum1h] = day.hourSum + euros
        features[.sum24h] = day.sum + euros
        features[.sum7d] = windows.week.sum + euros
        features[.sum30d] = windows.month.sum + euros
        features[.meanRatio24h] = min((day.sum + euros) / ((day.count + 1) * mean), Self.maximumRatio)
        features[.meanRatio7d] = min((windows.week.sum + euros) / ((windows.week.count + 1) * mean), Self.maximumRatio)
        features[.highCount1d] = windows.day.high
        features[.highCount3d] = windows.threeDays.high
        features[.highCount7d] = windows.week.high
        features[.highCount14d] = windows.twoWeeks.high
        features[.highShare7d] = Self.share(windows.week.high, windows.week.count)
        features[.highShare14d] = Self.share(windows.twoWeeks.high, windows.twoWeeks.count)
        features[.daysSinceFirstHigh] =
            firstHigh.map { Float(moment.day - $0) + moment.dayFraction } ?? FeatureVector.unknown
        features[.smallCount1h] = day.hourSmall
        features[.distinctMerchants24h] = day.distinctMerchants
        features[.newMerchants24h] = day.newMerchants
        features[.repeats1h] = day.hourRepeats
        features[.lastAmount] = day.lastEuros
        if day.count + own > 0 { features[.mean24h] = (day.sum + euros) / (day.count + own) }
        if day.lastEuros >= 0 {
            features[.ratioToLast] = min(amount / max(day.lastEuros, Self.minimumEuros), Self.maximumRatio)
        }
        return day
    }

    static func share(_ part: Float, _ whole: Float) -> Float {
        whole > 0 ? min(part / whole, 1) : FeatureVector.unknown
    }

    private struct RecentDay {
        var count: Float = 0
        var sum: Float = 0
        var hourCount: Float = 0
        var hourSum: Float = 0
        var hourSmall: Float = 0
        var hourRepeats: Float = 0
        var hasNewCountry = false
        var lastEuros = FeatureVector.unknown
        var gapSeconds = FeatureVector.unknown
        var distinctMerchants: Float = 1
        var newMerchants: Float = 0
    }

    /// Sums up the recent attempts of the 24 hours before `moment`.
    private func recentDay(
        _ recent: UnsafeBufferPointer<Attempt>, _ event: PaymentEvent, _ moment: Moment, small: Float
    )
        -> RecentDay
    {
        var day = RecentDay()
        let mark = Self.merchantMark(event.merchantKey)
        let isPayment = event.kind == .payment
        if !isPayment { day.distinctMerchants = 0 } else if !habits.hasPaid(mark) { day.newMerchants = 1 }
        let end = insertionPosition(at: moment.microseconds)
        if end > 0 {
            day.gapSeconds = Float(moment.microseconds - recent[end - 1].at) / Self.microsecondsPerSecond
            day.lastEuros = recent[end - 1].euros
        }
        var position = end - 1
        while position >= 0 {
            let payment = recent[position]
            let age = moment.microseconds - payment.at
            guard age < Limits.dayMicroseconds else { break }
            day.count += 1
            day.sum += payment.euros
            if payment.has(Attempt.isNewMerchant) { day.newMerchants += 1 }
            if payment.has(Attempt.isNewCountry) { day.hasNewCountry = true }
            if payment.merchant != mark || !isPayment,
                !recent[position + 1..<end].contains(where: { $0.merchant == payment.merchant })
            {
                day.distinctMerchants += 1
            }
            if age < Limits.hourMicroseconds {
                day.hourCount += 1
                if payment.merchant == mark { day.hourRepeats += 1 }
                day.hourSum += payment.euros
                if payment.euros <= small { day.hourSmall += 1 }
            }
            position -= 1
        }
        return day
    }

    private func observeHour(_ moment: Moment, into features: inout FeatureVector) {
        let slot = moment.hourOfDay / Habits.hoursPerSlot
        var all: Float = 0
        for each in 0..<Habits.hourSlots { all += Float(habits.hours[each]) }
        let before = Float(habits.hours[(slot + Habits.hourSlots - 1) & (Habits.hourSlots - 1)])
        let after = Float(habits.hours[(slot + 1) & (Habits.hourSlots - 1)])
        let here = Float(habits.hours[slot]) + Self.neighbourSlotWeight * (before + after)
        features[.hourShare] = Self.share(here, all)
    }

    private func knownFrauds(until at: Int64) -> Float {
        var known: Float = 0
        for position in 0..<frauds.count
        where frauds[position] <= at && at - frauds[position] < Self.fraudWindowDays * Limits.dayMicroseconds {
            known += 1
        }
        return known
    }

    private func observeTags(_ event: PaymentEvent, _ moment: Moment, into features: inout FeatureVector) -> UserNovelty
    {
        var novelty = UserNovelty()
        let mark = Self.merchantMark(event.merchantKey)
        novelty.merchant = UserNovelty.rank(habits.merchants.firstIndex { $0 == mark }, of: habits.merchants.count)
        features[.merchantIsNew] = novelty.merchant == Familiarity.new ? 1 : 0
        let currency = event.currency.rawValue
        novelty.currency = UserNovelty.rank(
            habits.currencies.firstIndex { $0.tag == currency }, of: habits.currencies.count)
        features[.currencyIsNew] = novelty.currency == Familiarity.new ? 1 : 0
        features[.currencyChanged] = novelty.currency == Familiarity.sameAsLast ? 0 : 1
        if event.country == .unknown || habits.countries.isEmpty {
            features[.countryIsNew] = FeatureVector.unknown
            features[.countryChanged] = FeatureVector.unknown
        } else {
            let tag = event.country.rawValue
            novelty.country = UserNovelty.rank(
                habits.countries.firstIndex { $0.tag == tag }, of: habits.countries.count)
            features[.countryIsNew] = novelty.country == Familiarity.new ? 1 : 0
            features[.countryChanged] = novelty.country == Familiarity.sameAsLast ? 0 : 1
        }
        features[.hoursSinceOtherCountry] = hoursSinceOtherCountry(event, moment)
        observeDevice(event, moment, &novelty, into: &features)
        return novelty
    }

    private func hoursSinceOtherCountry(_ event: PaymentEvent, _ moment: Moment) -> Float {
        guard event.country != .unknown else { return FeatureVector.unknown }
        var position = habits.countries.count - 1
        while position >= 0 {
            // A payment elsewhere may also have a later time than this one.
            if habits.countries[position].tag != event.country.rawValue {
                return moment.hours(since: habits.countries[position].at).magnitude
            }
            position -= 1
        }
        return FeatureVector.unknown
    }

    private func observeDevice(
        _ event: PaymentEvent, _ moment: Moment, _ novelty: inout UserNovelty, into features: inout FeatureVector
    ) {
        guard event.deviceKey != 0, !event.isMerchantInitiated else {
            for feature in [Feature.deviceIsNew, .deviceChanged, .deviceAgeHours] {
                features[feature] = FeatureVector.unknown
            }
            return
        }
        let known = habits.devices.firstIndex { $0.key == event.deviceKey }
        features[.deviceAgeHours] = known.map { max(moment.hours(since: habits.devices[$0].firstAt), 0) } ?? 0
        guard !habits.devices.isEmpty else {
            features[.deviceIsNew] = FeatureVector.unknown
            features[.deviceChanged] = FeatureVector.unknown
            return
        }
        novelty.device = UserNovelty.rank(known, of: habits.devices.count)
        if let first = known.map({ habits.devices[$0].firstAt }) {
            novelty.hasOlderDevice = habits.devices.firstIndex { $0.firstAt < first } != nil
        }
        features[.deviceIsNew] = novelty.device == Familiarity.new ? 1 : 0
        features[.deviceChanged] = novelty.device == Familiarity.sameAsLast ? 0 : 1
    }
}
