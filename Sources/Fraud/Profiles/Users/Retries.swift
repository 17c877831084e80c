import Events

/// A customer's failed attempts before a payment.
///
/// People who are declined try again, often many times. To a model that looks like a spree with a stolen card. So
/// models see an order once: an attempt is left out if it was declined, or its challenge was not passed, and the same
/// order followed. Rules see every attempt, and both see how many failed.
struct Retries {
    /// The positions in `recent` of the attempts that were repeated, a bit for each.
    private var repeated: UInt32 = 0
    /// The failed attempts of the present order.
    private var count: Float = 0
    private var declinesOfHour: Float = 0
    /// The other orders of the last 24 hours that ended with a decline.
    private var declinedOrders: Float = 0
    private(set) var stoppedInHour: UInt8 = 0

    init() {}

    /// - Parameter earlier: the attempts up to the time of the event.
    init(_ earlier: UnsafeBufferPointer<Attempt>, before event: borrowing PaymentEvent) {
        let present = event.kind == .payment ? Attempt(event) : nil
        // These are the attempts that lead to the present one, with a bit for each.
        var chain: UInt32 = 0
        for position in earlier.indices.reversed() {
            let attempt = earlier[position]
            let age = event.occurredAtMicroseconds - attempt.at
            if attempt.course == .stopped, age < Limits.hourMicroseconds { stoppedInHour += 1 }
            guard attempt.course == .declined || attempt.course == .waiting else { continue }
            if attempt.course == .declined, age < Limits.hourMicroseconds { declinesOfHour += 1 }
            if let next = earlier[(position + 1)...].firstIndex(where: { $0.repeats(attempt) }) {
                repeated |= 1 << position
                if chain >> next & 1 == 1 { chain |= 1 << position }
            } else if present?.repeats(attempt) == true {
                repeated |= 1 << position
                chain |= 1 << position
            } else if attempt.course == .declined, age < Limits.dayMicroseconds {
                declinedOrders += 1
            }
        }
        count = Float(chain.nonzeroBitCount)
    }

    var hidesAttempts: Bool { repeated != 0 && declinesOfHour < Limits.retriedDeclines }

    func observe(into features: inout FeatureVector) {
        features[.retries] = count
        features[.declines1h] = declinesOfHour
        features[.declinedOrders24h] = declinedOrders
    }

    /// The profile as it would be without the attempts that were repeated; nil if it has no others.
    func removed(from profile: UserProfile) -> UserProfile? {
        guard repeated.nonzeroBitCount < profile.count else { return nil }
        var rest = profile
        for position in (0..<UserProfile.maximumRecent).reversed() where repeated >> position & 1 == 1 {
            rest.state.days.remove(profile.state.recent[position])
            rest.state.recent.remove(at: position)
        }
        return rest
    }
}

extension Attempt {
    /// The amounts of one order may differ by this factor, because another way to pay may have another fee.
    private static let maximumRetryRatio: Float = 1.25

    /// Whether this is the same order again: within a day, at the same merchant, and for about the same amount.
    fileprivate func repeats(_ earlier: Attempt) -> Bool {
        merchant == earlier.merchant && at - earlier.at < Limits.dayMicroseconds
            && max(euros, earlier.euros) <= Self.maximumRetryRatio * min(euros, earlier.euros)
    }
}

extension UserState {
    func retries(before event: borrowing PaymentEvent) -> Retries {
        let end = insertionPosition(at: event.occurredAtMicroseconds)
        return recent.withElements { Retries(UnsafeBufferPointer(rebasing: $0[..<end]), before: event) }
    }
}
