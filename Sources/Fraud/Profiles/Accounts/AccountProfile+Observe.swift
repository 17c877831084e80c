import Events

extension AccountProfile {
    /// A thief may wait a day or two before taking the money.
    private static let newDeviceHours: Float = 72

    /// The account's features for an event that is not applied yet.
    func observe(_ event: PaymentEvent, user: UserProfile?, into features: inout FeatureVector) {
        let moment = Moment(event.occurredAtMicroseconds)
        func count(_ times: [Int64], hours: Float) -> Float {
            Float(times.count { 0..<hours ~= moment.hours(since: $0) })
        }
        features[.accountAgeDays] = ageDays(at: moment, user: user)
        features[.failedLogins1h] = count(failedLogins, hours: 1)
        features[.failedLogins24h] = count(failedLogins, hours: 24)
        features[.payouts24h] = count(payouts.map(\.at), hours: 24)
        if let change = changes.last(where: { $0 <= moment.microseconds }) {
            features[.hoursSinceChange] = moment.hours(since: change)
        }
        if event.kind == .payout, event.merchantKey != 0 {
            features[.payeeIsNew] = settledPayouts(at: moment).contains { $0.payee == event.merchantKey } ? 0 : 1
        }
        let receipts = received(at: moment.microseconds)
        features[.receivedFrauds] = receipts.frauds
        features[.receivedFraudShare] = receipts.fraudShare
        if event.deviceKey != 0 { observeDevice(event.deviceKey, moment, user: user, into: &features) }
    }

    func ageDays(at moment: Moment, user: UserProfile?) -> Float {
        max(moment.days(since: min(firstMicroseconds, user?.firstOccurredAtMicroseconds ?? .max)), 0)
    }

    /// The largest payout that the account's own past explains, in euros.
    func explainedEuros(at moment: Moment) -> Float {
        settledPayouts(at: moment).map(\.euros).reduce(received(at: moment.microseconds).recentEuros, max)
    }

    /// The payouts that are at least a day old. A thief's first payout must not excuse the second.
    private func settledPayouts(at moment: Moment) -> ArraySlice<Payout> {
        payouts.prefix { moment.days(since: $0.at) >= 1 }
    }

    private func observeDevice(_ key: UInt64, _ moment: Moment, user: UserProfile?, into features: inout FeatureVector)
    {
        var known = devices.map { Habits.Device(key: $0.key, firstAt: $0.firstAt) }
        user?.state.habits.devices.withElements { known += $0 }
        let firstUse = known.filter { $0.key == key }.map(\.firstAt).reduce(moment.microseconds, min)
        let hours = moment.hours(since: firstUse)
        features[.accountDeviceHours] = hours
        guard let oldest = known.map(\.firstAt).min() else { return }
        // A new customer may well begin on two devices.
        let followsAnother = firstUse - oldest >= Limits.dayMicroseconds
        features[.accountDeviceIsNew] = followsAnother && hours < Self.newDeviceHours ? 1 : 0
    }
}
