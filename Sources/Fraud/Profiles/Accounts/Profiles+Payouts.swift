import Basics
import Events
import RecordStore

/// How models see a payout, and a transfer that passes money on.
///
/// A customer who pays 30 euros at a time and passes a salary on to a bank account is no thief. So a payout is measured
/// against what the customer has received or paid out before, and against the cluster's usual payout. A model gets the
/// features of a payment that is equally unusual. It can therefore judge payouts before it has learned from any.
extension Profiles {
    /// This record holds the distribution of all payouts' amounts.
    private static let payoutAmountsKey = RecordKey(.value, 0, 1)
    /// Receipts are kept in whole euros, so a transfer may exceed them by this many euros.
    private static let receiptRoundingEuros: Float = 1
    /// This is the usual amount in a cluster that has too few payments for a median.
    private static let typicalPaymentEuros = 40.0

    private var payoutAmounts: AmountDistribution { records.decoded(Self.payoutAmountsKey) ?? AmountDistribution() }

    mutating func addAmount(ofPayout event: PaymentEvent) {
        var all = payoutAmounts
        all.add(euros: event.amountEuros)
        records[bytes: Self.payoutAmountsKey] = all.encoded
    }

    /// - Parameter observation: as rules see the payout.
    func addModelFeatures(ofPayout event: PaymentEvent, _ user: UserProfile?, to observation: inout Observation) {
        let explained = self[account: event.userKey]?.explainedEuros(at: Moment(event.occurredAtMicroseconds))
        let usualPayout = max(Double(explained ?? 0), payoutAmounts.median ?? 0)
        let seen = observeAsSent(payment(like: event, amongUsual: usualPayout, user), user: user, merchant: nil)

        var features = seen.modelFeatures
        for index in Int(Feature.isPayout.rawValue)..<Feature.count {
            features[position: index] = observation.features[position: index]
        }
        features[.amount] = observation.features[.amount]
        // Every customer has a bank account that nobody else has paid.
        features[.newPayeeRank] = 1
        features[.newMerchantRank] = 1
        features[.merchantIsNew] = FeatureVector.unknown
        features[.channelIsNew] = FeatureVector.unknown
        if features[.accountAgeDays] >= 1 { features[.newUserRank] = 1 }
        observation.forModels = Shared(features)
        observation.token = seen.token
    }

    /// Scams end in transfers too. So only money that has just arrived explains one, and not on a new device.
    func addModelFeatures(
        ofTransfer event: PaymentEvent, _ user: UserProfile?, _ merchant: MerchantProfile?,
        to observation: inout Observation
    ) {
        guard observation.features[.accountDeviceIsNew] != 1,
            let fresh = self[account: event.userKey]?.freshEuros(at: event.occurredAtMicroseconds),
            fresh + Self.receiptRoundingEuros >= observation.features[.amount], fresh > 0
        else { return }
        let usual = payment(like: event, amongUsual: event.amountEuros, user)
        let seen = observeAsSent(usual, user: user, merchant: merchant)
        var features = seen.modelFeatures
        features[.amount] = observation.features[.amount]
        observation.forModels = Shared(features)
        observation.token = seen.token
    }

    /// Returns a payment whose ratio to the customer's usual amount is the event's ratio to `euros`. It is never larger
    /// than the event.
    private func payment(like event: PaymentEvent, amongUsual euros: Double, _ user: UserProfile?) -> PaymentEvent {
        let own = user.flatMap { $0.state.habits.count > 0 ? $0.meanEuros : nil }
        let usual = own ?? amounts.median ?? Self.typicalPaymentEuros
        var payment = event.scaled(by: euros > usual ? usual / euros : 1)
        payment.kind = .payment
        return payment
    }
}
