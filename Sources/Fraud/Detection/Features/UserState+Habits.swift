/// What is usual for a user: amounts, times of day, merchants, currencies, countries and devices.
extension UserState {
    /// In the robust estimates each new payment has at least the weight 1 / `memory`.
    static let memory: Int64 = 100

    /// The payment's place in `recent`, if it is there as a mere attempt or as a part of the habits.
    @inline(__always)
    func place(of event: PaymentEvent, isMereAttempt: Bool) -> Int? {
        let (at, euros) = (event.occurredAtMicroseconds, Float(event.amountEuros))
        let mark = Self.merchantMark(event.merchantKey)
        return recent.withElements { payments in
            payments.lastIndex {
                $0.at == at && $0.euros == euros && $0.merchant == mark && $0.has(Recent.isMereAttempt) == isMereAttempt
            }
        }
    }

    /// An attempt has gone through.
    ///
    /// The estimates are robust against frauds: amounts above `UserProfile.highRatio` times the mean are clamped to
    /// that, and their logarithms to three deviations.
    mutating func learn(_ event: PaymentEvent) {
        if let place = place(of: event, isMereAttempt: true) { recent[place].merchantAndFlags ^= Recent.isMereAttempt }
        let mark = Self.merchantMark(event.merchantKey)
        let known = merchants.firstIndex { $0 == mark }
        if let known { merchants.moveToEnd(known) } else { merchants.appendDroppingFirst(mark) }
        foldAmount(event.amountEuros)
        foldHour(Moment(event.occurredAtMicroseconds).hourOfDay)
        foldTags(event)
        channels |= 1 << min(event.channel, 7)
    }

    /// A payment has turned out to be declined or fraud. Its amount, and a device, country or merchant that it has
    /// brought, are not usual after all. Of a payment before the last 32 only the device and a record amount go.
    mutating func unlearn(_ event: PaymentEvent) {
        let (at, euros) = (event.occurredAtMicroseconds, event.amountEuros)
        if let known = devices.firstIndex(where: { $0.key == event.deviceKey && $0.firstAt == at }) {
            devices.remove(at: known)
        }
        if let place = place(of: event, isMereAttempt: false) {
            let payment = recent[place]
            recent[place].merchantAndFlags |= Recent.isMereAttempt
            if payment.has(Recent.isNewMerchant), let known = merchants.firstIndex(where: { $0 == payment.merchant }) {
                merchants.remove(at: known)
            }
            if payment.has(Recent.isNewCountry),
                let known = countries.firstIndex(where: { $0.tag == event.country.rawValue })
            {
                countries.remove(at: known)
            }
            unfoldAmount(euros)
        }
        if Float(euros) == Float(largestEuros) { largestEuros = recentAmounts.reduce(meanEuros, max) }
    }

    /// Those that have a part in the habits.
    private var recentAmounts: [Double] {
        recent.withElements { $0.filter { !$0.has(Recent.isMereAttempt) }.map { Double($0.euros) } }
    }

    private mutating func unfoldAmount(_ euros: Double) {
        let rest = recentAmounts
        // With all amounts at hand the estimates begin again. Otherwise they take a step back.
        guard count - 1 > rest.count else {
            (count, meanEuros, largestEuros) = (0, 0, 0)
            for amount in rest { foldAmount(amount) }
            guard count == 0 else { return }
            let new = UserState()
            (merchants, countries, currencies, channels, hours) = (
                new.merchants, new.countries, new.currencies, 0, new.hours
            )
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
            (meanLog, deviationLog) = (log, 0.5)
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
}
