/// The content of a `UserProfile`. It has a fixed size.
struct UserState: Sendable {
    struct Recent: BitwiseCopyable, Sendable {
        var at: Int64
        var euros: Float
        /// 28 bits of the merchant's key, then the flags.
        var merchantAndFlags: UInt32

        static let isHigh: UInt32 = 1
        static let isNewMerchant: UInt32 = 2

        var merchant: UInt32 { merchantAndFlags >> 4 }
    }

    struct Country: BitwiseCopyable, Sendable {
        var tag: UInt16
        /// The latest payment there.
        var at: Int64
    }

    struct Device: BitwiseCopyable, Sendable {
        var key: UInt64
        var firstAt: Int64
    }

    struct Currency: BitwiseCopyable, Sendable {
        var tag: UInt32
        var exponent: UInt8
    }

    var count: Int64 = 0
    var firstAt: Int64 = 0
    var lastAt: Int64 = 0
    /// `fold` explains the robust estimates.
    var meanEuros = 0.0
    var meanLog = 0.0
    var deviationLog = 0.0
    var largestEuros = 0.0
    /// Mean of log2(1 + seconds) between consecutive payments.
    var meanGapLog = 0.0
    var gapCount: Int64 = 0
    var channels: UInt8 = 0
    /// Payments in each three hours of the day. All counts are halved when one is full.
    var hours = InlineArray<8, UInt16>(repeating: 0)
    /// The latest payments by their own time, oldest first.
    var recent = BoundedList<32, Recent>(filler: Recent(at: 0, euros: 0, merchantAndFlags: 0))
    /// The last used merchant is the last element; likewise below.
    var merchants = BoundedList<32, UInt32>(filler: 0)
    var countries = BoundedList<6, Country>(filler: Country(tag: 0, at: 0))
    var devices = BoundedList<8, Device>(filler: Device(key: 0, firstAt: 0))
    var currencies = BoundedList<4, Currency>(filler: Currency(tag: 0, exponent: 0))
    /// Times of known frauds, oldest first.
    var frauds = BoundedList<8, Int64>(filler: 0)
    var days = UserDays()
    var sequence = TokenSequence()

    static func merchantMark(_ key: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: key ^ key >> 29) & 0xFFF_FFFF }

    func hasPaid(_ mark: UInt32) -> Bool { merchants.firstIndex { $0 == mark } != nil }

    /// The amount as a multiple of the robust mean; nil before the first payment.
    func ratio(euros: Double) -> Double? {
        guard count > 0 else { return nil }
        return min(euros / max(meanEuros, 0.01), 1e9)
    }

    func isHigh(euros: Double) -> Bool {
        guard count >= UserProfile.highMinimumHistory, let ratio = ratio(euros: euros) else { return false }
        return ratio >= UserProfile.highRatio
    }

    /// The position for a new payment in `recent`.
    func place(of at: Int64) -> Int {
        // Most payments arrive in order, so search from the end. Equal times stay in log order.
        var position = recent.count
        while position > 0, recent[position - 1].at > at { position -= 1 }
        return position
    }
}

/// Counts, sums and high payments by day, for the 32 days up to the latest payment.
struct UserDays: DayRing, Sendable {
    static let length: Int32 = 32
    var latest: Int32 = 0
    var counts = InlineArray<32, UInt16>(repeating: 0)
    var highs = InlineArray<32, UInt8>(repeating: 0)
    var sums = InlineArray<32, Float>(repeating: 0)

    /// Sums over a sliding window: whole days, and a part of the day in which it starts.
    struct Window {
        var count: Float = 0
        var sum: Float = 0
        var high: Float = 0
    }

    mutating func add(day: Int32, euros: Float, isHigh: Bool) {
        guard advance(to: day) else { return }
        let slot = Self.slot(of: day)
        if counts[slot] < .max { counts[slot] += 1 }
        if isHigh, highs[slot] < .max { highs[slot] += 1 }
        sums[slot] += euros
    }

    mutating func clear(slot: Int) {
        counts[slot] = 0
        highs[slot] = 0
        sums[slot] = 0
    }

    /// The windows of 1, 3, 7, 14 and 30 days up to `moment`, and the first of the last 14 days with a high payment.
    func windows(at moment: Moment) -> (InlineArray<5, Window>, firstHigh: Int32?) {
        var windows = InlineArray<5, Window>(repeating: Window())
        var firstHigh: Int32?
        let newest = max(moment.day - latest, 0)
        let oldest = min(moment.day - latest + 31, 30)
        guard newest <= oldest else { return (windows, nil) }
        var total = Window()
        var window = 0
        for back in newest...30 {
            while window < 5, back > Self.lengths[window] {
                windows[window] = total
                window += 1
            }
            guard back <= oldest else { break }
            let slot = Self.slot(of: moment.day - back)
            let day = Window(count: Float(counts[slot]), sum: sums[slot], high: Float(highs[slot]))
            if window < 5, back == Self.lengths[window] {
                let part = 1 - moment.dayFraction
                windows[window] = Window(
                    count: total.count + part * day.count, sum: total.sum + part * day.sum,
                    high: total.high + part * day.high)
                window += 1
            }
            total.count += day.count
            total.sum += day.sum
            total.high += day.high
            if back <= 14, day.high > 0 { firstHigh = moment.day - back }
        }
        while window < 5 {
            windows[window] = total
            window += 1
        }
        return (windows, firstHigh)
    }

    @inline(__always)
    private static var lengths: InlineArray<5, Int32> { [1, 3, 7, 14, 30] }
}

extension UserState {
    /// In the robust estimates each new payment has at least the weight 1 / `memory`.
    private static let memory: Int64 = 100

    /// Forgets times after `last`, which version 0.1 let in.
    private mutating func forget(after last: Int64) {
        guard lastAt > last else { return }
        lastAt = last
        firstAt = min(firstAt, last)
        days.end(with: Moment(last).day)
        recent.removeLast { $0.at > last }
        countries.removeLast { $0.at > last }
        frauds.removeLast { $0 > last }
    }

    /// Adds a payment, which may be older than earlier ones.
    ///
    /// The estimates are robust against frauds: amounts above `UserProfile.highRatio` times the mean are clamped to
    /// that, and their logarithms to three deviations.
    mutating func fold(_ event: PaymentEvent, euros: Double, isHigh: Bool, token: Token) {
        forget(after: event.endOfTime)
        let moment = Moment(event.occurredAtMicroseconds)
        foldRecent(event, euros: euros, isHigh: isHigh)
        foldAmount(euros)
        days.add(day: moment.day, euros: Float(euros), isHigh: isHigh)
        foldHour(moment.hourOfDay)
        foldTags(event)
        channels |= 1 << min(event.channel, 7)
        firstAt = count == 0 ? moment.microseconds : min(firstAt, moment.microseconds)
        lastAt = max(lastAt, moment.microseconds)
        count += 1
        sequence.append(token)
    }

    /// Adds a payment of nothing, such as the check of a card. It counts for the pace, and makes nothing usual.
    mutating func foldAttempt(_ event: PaymentEvent) {
        let at = event.occurredAtMicroseconds
        days.add(day: Moment(at).day, euros: 0, isHigh: false)
        remember(Recent(at: at, euros: 0, merchantAndFlags: Self.merchantMark(event.merchantKey) << 4))
    }

    /// Whether `recent` has all payments after this time.
    func remembersAll(after time: Int64) -> Bool { !recent.isFull || recent[0].at <= time }

    private mutating func remember(_ payment: Recent) {
        let position = place(of: payment.at)
        if position > 0 || !recent.isFull { recent.insertDroppingFirst(payment, at: position) }
    }

    private mutating func foldAmount(_ euros: Double) {
        let weight = 1 / Double(min(count + 1, Self.memory))
        let isSettled = count >= UserProfile.highMinimumHistory
        let bounded = isSettled ? min(euros, UserProfile.highRatio * max(meanEuros, 0.01)) : euros
        meanEuros += (bounded - meanEuros) * weight
        largestEuros = max(largestEuros, euros)

        let log = Mathematics.log2(max(euros, 0.01))
        guard count > 0 else {
            meanLog = log
            deviationLog = 0.5
            return
        }
        let reach = isSettled ? 3 * max(deviationLog, 0.1) : .infinity
        let distance = min(max(log - meanLog, -reach), reach)
        meanLog += distance * weight
        deviationLog += (distance.magnitude - deviationLog) * weight
    }

    private mutating func foldRecent(_ event: PaymentEvent, euros: Double, isHigh: Bool) {
        let at = event.occurredAtMicroseconds
        let mark = Self.merchantMark(event.merchantKey)
        let known = merchants.firstIndex { $0 == mark }
        var flags: UInt32 = isHigh ? Recent.isHigh : 0
        if known == nil, count > 0 { flags |= Recent.isNewMerchant }
        if let known { merchants.moveToEnd(known) } else { merchants.appendDroppingFirst(mark) }

        let position = place(of: at)
        if position > 0 { foldGap(at - recent[position - 1].at) }
        remember(Recent(at: at, euros: Float(euros), merchantAndFlags: mark << 4 | flags))
    }

    private mutating func foldGap(_ microseconds: Int64) {
        let log = Mathematics.log2(1 + Double(microseconds) / 1e6)
        gapCount = min(gapCount + 1, Self.memory)
        meanGapLog += (log - meanGapLog) / Double(gapCount)
    }

    private mutating func foldHour(_ hour: Int) {
        hours[hour / 3] += 1
        guard hours[hour / 3] >= 256 else { return }
        for slot in 0..<8 { hours[slot] /= 2 }
    }

    private mutating func foldTags(_ event: PaymentEvent) {
        let at = event.occurredAtMicroseconds
        let currency = event.currency.rawValue
        if let known = currencies.firstIndex(where: { $0.tag == currency }) {
            currencies.moveToEnd(known)
        } else {
            currencies.appendDroppingFirst(Currency(tag: currency, exponent: event.minorUnitExponent))
        }
        if event.country != .unknown {
            let tag = event.country.rawValue
            if let known = countries.firstIndex(where: { $0.tag == tag }) {
                // Sorted by time, because a payment that arrives late is not the user's latest place.
                let time = max(countries[known].at, at)
                countries.remove(at: known)
                foldCountry(Country(tag: tag, at: time))
            } else {
                foldCountry(Country(tag: tag, at: at))
            }
        }
        guard event.deviceKey != 0 else { return }
        if let known = devices.firstIndex(where: { $0.key == event.deviceKey }) {
            devices[known].firstAt = min(devices[known].firstAt, at)
            devices.moveToEnd(known)
        } else {
            devices.appendDroppingFirst(Device(key: event.deviceKey, firstAt: at))
        }
    }

    /// Keeps the countries sorted by their latest payments, and forgets the oldest of seven.
    private mutating func foldCountry(_ country: Country) {
        var position = countries.count
        while position > 0, countries[position - 1].at > country.at { position -= 1 }
        guard position > 0 || !countries.isFull else { return }
        countries.insertDroppingFirst(country, at: position)
    }

    mutating func fold(_ label: LabelEvent) {
        let at = label.payment.occurredAtMicroseconds
        if label.previous == .fraud, let known = frauds.firstIndex(where: { $0 == at }) { frauds.remove(at: known) }
        guard label.verdict == .fraud else { return }
        var position = frauds.count
        while position > 0, frauds[position - 1] > at { position -= 1 }
        guard position > 0 || !frauds.isFull else { return }
        frauds.insertDroppingFirst(at, at: position)
    }
}
