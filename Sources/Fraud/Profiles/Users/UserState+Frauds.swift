import Events

/// Which known frauds count against the customer.
///
/// A label says that a payment was fraud, but not whether the account's holder is the thief or the victim. Victims go
/// on paying, so a fraud does not count where the evidence points to one:
///
/// - It came from a device or a country that was new to the account.
/// - It concerns another merchant than today's, and the account is old or the fraud was no order.
///
/// A dismissed alert settles the question for all frauds before it.
extension UserState {
    /// With fewer payments before its fraud, an account may have been opened for that.
    private static let paymentsOfOldAccount: Int64 = 3

    func ownFrauds(before event: borrowing PaymentEvent) -> Float {
        guard !frauds.isEmpty else { return 0 }
        let merchant = Self.merchantMark(event.merchantKey)
        var count: Float = 0
        var earlierPayments = settled?.count ?? 0
        recent.withElements { attempts in
            for attempt in attempts where attempt.at <= event.occurredAtMicroseconds {
                if attempt.clearsCustomer { count = 0 }
                if attempt.isHabit { earlierPayments += 1 }
                guard !attempt.isHabit, frauds.firstIndex(where: { $0 == attempt.at }) != nil else { continue }
                if habits.isNew(device: attempt.device, at: attempt.at) {
                    if attempt.device == event.deviceKey { count += 1 }
                } else if attempt.device != 0 || !attempt.has(Attempt.isNewCountry) {
                    let isYoungShopper = earlierPayments < Self.paymentsOfOldAccount && attempt.isOrder
                    if isYoungShopper || attempt.merchant == merchant { count += 1 }
                }
            }
        }
        return min(count, Float(frauds.count))
    }

    /// The time of the latest payment whose verdict has cleared the customer; zero if there is none.
    var clearedAt: Int64 { recent.withElements { $0.last(where: \.clearsCustomer)?.at } ?? 0 }
}

extension Attempt {
    /// A fraud by transfer is mostly a scam, and one in a shop or at a cash machine a copied card.
    fileprivate var isOrder: Bool { ![.transfer, .cardPresent, .atm].contains(PaymentChannel(rawValue: channel)) }
}
