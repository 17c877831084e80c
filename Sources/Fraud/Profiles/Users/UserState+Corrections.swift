import Events

/// Corrects the habits roughly for a payment that can't be learned again. That is a payment before the last 32, or a
/// stored attempt without a course.
extension UserState {
    /// The payment's position in `recent`, if it is there without a course and `isMereAttempt` matches its flag.
    @inline(__always)
    func positionWithoutCourse(of event: PaymentEvent, isMereAttempt: Bool) -> Int? {
        let wanted = Attempt(event)
        return recent.withElements { attempts in
            attempts.lastIndex { $0.course == nil && $0.isSame(as: wanted) && $0.isHabit != isMereAttempt }
        }
    }

    mutating func learn(_ event: PaymentEvent) {
        if let position = positionWithoutCourse(of: event, isMereAttempt: true) {
            recent[position].set(Attempt.isMereAttempt, false)
        }
        habits.learn(Attempt(event), euros: event.amountEuros)
    }

    /// Takes out a payment that has turned out to be declined or fraud. Its amount, and a device, country or merchant
    /// that it has brought, are not usual after all. For a payment before the last 32, only the device and the largest
    /// amount are corrected.
    mutating func unlearn(_ event: PaymentEvent) {
        let own = Attempt(event)
        if let known = habits.devices.firstIndex(where: { $0.key == own.device && $0.firstAt == own.at }) {
            habits.devices.remove(at: known)
        }
        if let position = positionWithoutCourse(of: event, isMereAttempt: false) {
            let attempt = recent[position]
            recent[position].set(Attempt.isMereAttempt, true)
            let merchant = habits.merchants.firstIndex { $0 == own.merchant }
            let country = habits.countries.firstIndex { $0.tag == own.country }
            if attempt.has(Attempt.isNewMerchant), let merchant { habits.merchants.remove(at: merchant) }
            if attempt.has(Attempt.isNewCountry), let country { habits.countries.remove(at: country) }
            habits.removeAmount(event.amountEuros, rest: recentAmounts)
        }
        if own.euros == Float(habits.largestEuros) { habits.largestEuros = recentAmounts.reduce(habits.meanEuros, max) }
    }

    /// The amounts that have a part in the habits that are being corrected.
    private var recentAmounts: [Double] {
        recent.withElements { $0.filter { $0.course == nil && $0.isHabit }.map { Double($0.euros) } }
    }
}
