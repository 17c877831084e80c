import Events

/// What a customer's past says about a payment, from version 0.5 on. The default is that of an unknown customer.
struct Visit {
    enum Acquaintance {
        /// The customer's first attempt at this merchant.
        case first
        /// A further attempt within a day of that.
        case firstDay
        /// The first attempt for a day, of a customer who has been here before.
        case returning
        case returningAgain
    }

    var acquaintance = Acquaintance.first
    /// A renewal, although it does not say so.
    var paysAsBefore = false
    /// From a device that the customer is not known to use, exactly the amount of the last payment to this merchant.
    var repeatsAmount = false
    /// The customer has used other devices, and this one for less than a day.
    var hasNewDevice = false
    /// The customer is at least a week old, and the device is not new.
    var isEstablished = false
    var customerSince = Int64.max
}

extension UserState {
    /// Only attempts before the event count, so that it gives the same for a payment and for its outcome.
    @inline(__always)
    func visit(of event: borrowing PaymentEvent) -> Visit {
        let time = event.occurredAtMicroseconds
        let dayBefore = time - Limits.dayMicroseconds
        var visit = Visit(customerSince: firstAt)
        let device = event.isMerchantInitiated ? 0 : event.deviceKey
        visit.hasNewDevice = habits.isNew(device: device, at: time)
        visit.isEstablished = !visit.hasNewDevice && time - firstAt >= 7 * Limits.dayMicroseconds
        guard event.kind == .payment else { return visit }

        let merchant = Self.merchantMark(event.merchantKey)
        let mayRenew = visit.hasNewDevice || device == 0 && event.ipKey != 0
        // A free trial leaves no device in the habits, and neither does a payment without one.
        func isFirstDevice(after attempt: Attempt) -> Bool {
            device != 0 && attempt.device != device && (attempt.euros == 0 || attempt.device == 0)
        }
        let euros = Float(event.amountEuros)
        var wasHereToday = false
        var wasHereBefore = false
        recent.withElements { attempts in
            var isLatest = true
            for attempt in attempts.reversed() where attempt.merchant == merchant && attempt.at < time {
                if attempt.at > dayBefore { wasHereToday = true } else { wasHereBefore = true }
                guard mayRenew || isFirstDevice(after: attempt), attempt.mayBeRenewed(at: time) else { continue }
                if attempt.isRenewed(by: euros, at: time, isLatest: isLatest, hasDevice: device != 0) {
                    visit.paysAsBefore = true
                }
                if isLatest, device != 0, attempt.euros == euros { visit.repeatsAmount = true }
                isLatest = false
            }
        }
        if wasHereBefore || settled?.hasPaid(merchant) == true {
            visit.acquaintance = wasHereToday ? .returningAgain : .returning
        } else if wasHereToday {
            visit.acquaintance = .firstDay
        }
        return visit
    }
}

extension Habits {
    /// Whether the customer had other devices a day before, and not this one.
    func isNew(device: UInt64, at time: Int64) -> Bool {
        guard device != 0 else { return false }
        return devices.withElements { devices in
            let older = devices.lazy.filter { $0.firstAt <= time - Limits.dayMicroseconds }
            return !older.isEmpty && !older.contains { $0.key == device }
        }
    }
}

extension Attempt {
    /// A week, two weeks, a month, a quarter and a year, each with a day of leeway.
    private static let billingDays: [ClosedRange<Float>] = [6...8, 13...15, 27...32, 88...93, 364...367]

    /// Labels come too late to count here.
    fileprivate func mayBeRenewed(at time: Int64) -> Bool {
        time - at >= 20 * Limits.hourMicroseconds && (course.map { $0 == .wentThrough } ?? isHabit)
    }

    /// The merchant's server sends no device, or the same for everybody. A thief sends one too, and may well buy for the
    /// usual amount.
    ///
    /// - Parameter isLatest: no later payment to this merchant went through.
    fileprivate func isRenewed(by amount: Float, at time: Int64, isLatest: Bool, hasDevice: Bool) -> Bool {
        let isSameAmount = abs(amount - euros) <= 0.02 * euros
        let days = Float(time - at) / Float(Limits.dayMicroseconds)
        let isDue = isLatest && Self.billingDays.contains { $0 ~= days }
        let isTrial = isLatest && euros <= 1 && amount > euros
        return isDue || isTrial || isSameAmount && !hasDevice
    }
}
