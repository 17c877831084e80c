import Events

/// What is usual for a customer: amounts, times of day, merchants, currencies, countries and devices.
struct Habits: BitwiseCopyable, Sendable {
    struct Country: BitwiseCopyable, Sendable {
        var tag: UInt16
        /// The time of the latest payment in this country.
        var at: Int64
    }

    struct Device: BitwiseCopyable, Sendable {
        var key: UInt64
        var firstAt: Int64
    }

    struct Currency: BitwiseCopyable, Sendable {
        /// No currency has more digits after the decimal point.
        static let maximumExponent: UInt8 = 4

        var tag: UInt32
        var exponent: UInt8
    }

    /// In the robust estimates each new payment has at least the weight 1 / `memory`.
    static let memory: Int64 = 100
    /// Smaller amounts count as one cent in a divisor or a logarithm, which keeps the result finite.
    static let minimumEuros = 0.01
    /// Ratios are capped, so that they stay finite.
    static let maximumRatio = 1e9
    /// The deviation of log2(euros) after a customer's first payment.
    private static let initialDeviation = 0.5
    /// A smaller deviation counts as this one. Otherwise any change would be extreme after a row of equal amounts.
    static let minimumDeviation = 0.1
    /// An amount moves the estimates of the logarithm as if it were at most this many deviations from the mean.
    static let maximumDeviations = 3.0
    /// `hours` divides the day into this many slots of `hoursPerSlot`.
    static let hourSlots = 8
    static let hoursPerSlot = 3
    /// When a slot of `hours` reaches this count, all slots are halved, so older payments count less.
    static let hourCountLimit: UInt16 = 256

    /// The number of payments that have a part in the habits.
    var count: Int64 = 0
    /// These are robust estimates: see `learn`.
    var meanEuros = 0.0
    var meanLog = 0.0
    var deviationLog = 0.0
    var largestEuros = 0.0
    /// There is a bit for each channel that the customer has used.
    var channels: UInt8 = 0
    /// The payments in each three hours of the day.
    var hours = InlineArray<8, UInt16>(repeating: 0)
    /// In these four lists, the most recently used element is the last.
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
        return min(euros / max(meanEuros, Self.minimumEuros), Self.maximumRatio)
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

    /// Adds an attempt that counts as a habit.
    ///
    /// The estimates are robust against frauds: amounts above `UserProfile.highRatio` times the mean are clamped to
    /// that, and their logarithms to three deviations.
    ///
    /// - Parameter euros: the amount in double precision. Stored attempts without a course were learned with that, so
    ///   their corrections pass it.
    mutating func learn(_ attempt: Attempt, euros: Double? = nil) {
        let mark = attempt.merchant
        let known = merchants.firstIndex { $0 == mark }
        if let known { merchants.moveToEnd(known) } else { merchants.appendDroppingFirst(mark) }
        addAmount(euros ?? Double(attempt.euros))
        countHour(Moment(attempt.at).hourOfDay)
        recordTags(attempt)
        channels |= 1 << attempt.channel
    }

    /// Takes an amount out of the estimates.
    ///
    /// - Parameter rest: the other amounts that are still known.
    mutating func removeAmount(_ euros: Double, rest: [Double]) {
        // With all amounts at hand the estimates begin again. Otherwise they take a step back.
        guard count - 1 > rest.count else {
            count = 0
            meanEuros = 0
            largestEuros = 0
            for amount in rest { addAmount(amount) }
            if count == 0 { self = Habits(meanLog: meanLog, deviationLog: deviationLog, devices: devices) }
            return
        }
        count -= 1
        move(toward: euros, weight: -1 / Double(min(count, Self.memory)))
    }

    private mutating func addAmount(_ euros: Double) {
        move(toward: euros, weight: 1 / Double(min(count + 1, Self.memory)))
        largestEuros = max(largestEuros, euros)
        count += 1
    }

    private mutating func move(toward euros: Double, weight: Double) {
        let isRobust = count >= UserProfile.highMinimumHistory
        let bounded = isRobust ? min(euros, UserProfile.highRatio * max(meanEuros, Self.minimumEuros)) : euros
        meanEuros = max(meanEuros + (bounded - meanEuros) * weight, 0)
        let log = Mathematics.log2(max(euros, Self.minimumEuros))
        guard count > 0 else {
            meanLog = log
            deviationLog = Self.initialDeviation
            return
        }
        let reach = isRobust ? Self.maximumDeviations * max(deviationLog, Self.minimumDeviation) : .infinity
        let distance = min(max(log - meanLog, -reach), reach)
        meanLog += distance * weight
        deviationLog = max(deviationLog + (distance.magnitude - deviationLog) * weight, 0)
    }

    private mutating func countHour(_ hour: Int) {
        hours[hour / Self.hoursPerSlot] += 1
        guard hours[hour / Self.hoursPerSlot] >= Self.hourCountLimit else { return }
        for slot in 0..<Self.hourSlots { hours[slot] /= 2 }
    }

    private mutating func recordTags(_ attempt: Attempt) {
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
                // The list is sorted by time, because a payment that arrives late does not show the user's latest
                // country.
                let time = max(countries[known].at, at)
                countries.remove(at: known)
                insertCountry(Country(tag: tag, at: time))
            } else {
                insertCountry(Country(tag: tag, at: at))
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
    private mutating func insertCountry(_ country: Country) {
        var position = countries.count
        while position > 0, countries[position - 1].at > country.at { position -= 1 }
        guard position > 0 || !countries.isFull else { return }
        countries.insertDroppingFirst(country, at: position)
    }
}
