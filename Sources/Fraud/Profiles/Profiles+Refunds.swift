import Basics
import Events
import RecordStore

/// Keeps the balance that a customer can still get back: the payments that went through, less the refunds.
///
/// A guest has no profile, so the card and the e-mail address keep that balance, as long as only guests have used them.
extension Profiles {
    /// Returns nil if the balance is unknown.
    func refundableEuros(for refund: PaymentEvent, _ user: UserProfile?) -> Double? {
        guard refund.userKey == 0 else { return user?.state.refundableEuros ?? 0 }
        let balances = refund.keysOfBalance.map { key in
            records.read(key) { record -> Int64? in
                guard let profile = record.origin else { return 0 }
                return profile.value.guestCents
            }
        }
        guard !balances.isEmpty, !balances.contains(nil) else { return nil }
        return Double(balances.compactMap(\.self).reduce(0, max)) / 100
    }

    /// - Parameter before: nil for a new event, which has just got its decision.
    mutating func updateRefundBalance(from before: PaymentFacts?, to after: PaymentFacts) {
        let event = after.event
        guard event.kind == .refund || event.kind == .payment && event.userKey == 0,
            before?.course != after.course || before?.event.detailKeys != event.detailKeys
        else { return }
        if let before, before.course == .wentThrough { tally(before.event, by: -1) }
        if after.course == .wentThrough { tally(event, by: 1) }
    }

    private mutating func tally(_ event: PaymentEvent, by change: Int64) {
        let limit = Limits.count.upperBound
        let cents = change * Int64(min(event.amountEuros * 100, Double(limit)).rounded())
        guard event.userKey == 0 else {
            // A customer without a profile has paid nothing, so there is nothing to subtract from.
            guard hasProfile(ofUser: event.userKey) else { return }
            changeUser(event.userKey) { user in
                user.beginTrackingCourses()
                user.refundedCents = min(max(user.refundedCents + cents, 0), limit)
            }
            return
        }
        for key in event.keysOfBalance {
            guard let balance = records.read(key, { $0.origin?.value.guestCents }) else { continue }
            let changed = balance + (event.kind == .refund ? -cents : cents)
            records.changeOrigin(key) { $0.guestCents = min(max(changed, -limit), limit) }
        }
    }
}

extension PaymentEvent {
    fileprivate var keysOfBalance: [RecordKey] { hasDetails ? [SharedDetail.card, .email].compactMap(key(of:)) : [] }
}

extension UserState {
    /// The payments before the recent attempts are estimated. The estimate errs on the high side.
    fileprivate var refundableEuros: Double {
        var paid = recent.withElements { attempts in
            attempts.reduce(0) { $0 + ($1.course == .wentThrough ? Double($1.euros) : 0) }
        }
        if let earlier = tracksCourses ? settled : habits {
            let count = Double(earlier.count)
            paid += min(count * earlier.largestEuros, count * earlier.meanEuros + earlier.largestEuros)
        }
        return max(paid - Double(refundedCents) / 100, 0)
    }
}
