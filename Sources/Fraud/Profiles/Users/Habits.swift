import Events

/// What is usual for a customer: amounts, times of day, merchants, currencies, countries and devices.
struct Habits: BitwiseCopyable, Sendable {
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

    /// In the robust estimates each new payment has at least the weight 1 / `memory`.
    static let memory: Int64 = 100

    /// The payments that have a part in them.
    var count: Int64 = 0
    /// `learn` explains the robust estimates.
    var meanEuros = 0.0
    var meanLog = 0.0
    var deviationLog = 0.0
    var largestEuros = 0.0
    var channels: UInt8 = 0
    /// Payments in each three hours of the day. All counts are halved when one is full.
    var hours = InlineArray<8, UInt16>(repeating: 0)
    /// The last used merchant is the last element; likewise below.
    var merchants = BoundedList<32, UInt32>(filler: 0)
    var countries = BoundedList<6, Country>(filler: Country(tag: 0, at: 0))
    var devices = BoundedList<8, Device>(filler: Device(key: 0, firstAt: 0))
    var currencies = BoundedList<4, Currency>(filler: Currency(tag: 0, exponent: 0))

    @inline(__always)
    func hasPaid(_ mark: UInt32) -> Bool { merchants.withElements { $0.contains(mark) } }

    /// The amount as a multiple of the robust mean; nil before the first payment.
    @inline(__always)
    func ratio(euros: Double) -> Double? {
        guard count > 0 else { return nil }
        return min(euros / max(meanEuros, 0.01), 1e9)
    }

    @inline(__always)
    func isHigh(euros: Double) -> Bool {
        guard count >= UserProfile.highMinimumHistory, let ratio = ratio(euros: euros) else { return false }
        return ratio >= UserProfile.highRatio
    }

    /// Sets the flags that say what is unusual about the attempt.
    @inline(__always)
    func compare(_ attempt: inout Attempt) {
        let country = attempt.country
        let isComparable = country != CountryTag.unknown.rawValue && !countries.isEmpty
        attempt.set(Attempt.isHigh, isHigh(euros: Double(attempt.euros)))
        attempt.set(Attempt.isNewMerchant, count > 0 && !hasPaid(attempt.merchant))
        attempt.set(Attempt.isNewCountry, isComparable && countries.firstIndex { $0.tag == country } == nil)
    }

    /// An attempt has gone through.
    ///
    /// The estimates are robust against frauds: amounts above `UserProfile.highRatio` times the mean are clamped to
    /// that, and their logarithms to three deviations.
    ///
    /// - Parameter euros: the amount in double precision, which versions before 0.4 learn.
    mutating func learn(_ attempt: Attempt, euros: Double? = nil) {
        let mark = attempt.merchant
        let known = merchants.firstIndex { $0 == mark }
        if let known { merchants.moveToEnd(known) } else { merchants.appendDroppingFirst(mark) }
        foldAmount(euros ?? Double(attempt.euros))
        foldHour(Moment(attempt.at).hourOfDay)
        foldTags(attempt)
        channels |= 1 << attempt.channel
    }

    /// - Parameter rest: the other amounts that are still known.
    mutating func unfoldAmount(_ euros: Double, rest: [Double]) {
        // With all amounts at hand the estimates begin again. Otherwise they take a step back.
        guard count - 1 > rest.count else {
            count = 0
            meanEuros = 0
            largestEuros = 0
            for amount in rest { foldAmount(amount) }
            if count == 0 { self = Habits(meanLog: meanLog, deviationLog: deviationLog, devices: devices) }
            return
        }
        count -= 1
        move(toward: euros, weight: -1 / Double(min(count, Self.memory)))
    }

    private mutating func foldAmount(_ euros: Double) {
        move(toward: euros, weight: 1 / Double(min(count + 1, Self.memory)))
        largestEuros = max(largestEuros, euros)
        count += 1
    }

    private mutating func move(toward euros: Double, weight: Double) {
        let isSettled = count >= UserProfile.highMinimumHistory
        let bounded = isSettled ? min(euros, UserProfile.highRatio * max(meanEuros, 0.01)) : euros
        meanEuros = max(meanEuros + (bounded - meanEuros) * weight, 0)
        let log = Mathematics.log2(max(euros, 0.01))
        guard count > 0 else {
            meanLog = log
            deviationLog = 0.5
            return
        }
        let reach = isSettled ? 3 * max(deviationLog, 0.1) : .infinity
        let distance = min(max(log - meanLog, -reach), reach)
        meanLog += distance * weight
        deviationLog = max(deviationLog + (distance.magnitude - deviationLog) * weight, 0)
    }

    private mutating func foldHour(_ hour: Int) {
        hours[hour / 3] += 1
        guard hours[hour / 3] >= 256 else { return }
        for slot in 0..<8 { hours[slot] /= 2 }
    }

    private mutating func foldTags(_ attempt: Attempt) {
        let at = attempt.at
        let currency = attempt.currency.tag
        if let known = currencies.firstIndex(where: { $0.tag == currency }) {
            currencies.moveToEnd(known)
        } else {
            currencies.appendDroppingFirst(attempt.currency)
        }
        if attempt.country != CountryTag.unknown.rawValue {
            let tag = attempt.country
            if let known = countries.firstIndex(where: { $0.tag == tag }) {
                // Sorted by time, because a payment that arrives late is not the user's latest place.
                let time = max(countries[known].at, at)
                countries.remove(at: known)
                foldCountry(Country(tag: tag, at: time))
            } else {
                foldCountry(Country(tag: tag, at: at))
            }
        }
        guard attempt.device != 0 else { return }
        if let known = devices.firstIndex(where: { $0.key == attempt.device }) {
            devices[known].firstAt = min(devices[known].firstAt, at)
            devices.moveToEnd(known)
        } else {
            devices.appendDroppingFirst(Device(key: attempt.device, firstAt: at))
        }
    }

    /// Keeps the countries sorted by their latest payments, and forgets the oldest of seven.
    private mutating func foldCountry(_ country: Country) {
        var position = countries.count
        while position > 0, countries[position - 1].at > country.at { position -= 1 }
        guard position > 0 || !countries.isFull else { return }
        countries.insertDroppingFirst(country, at: position)
    }
}
