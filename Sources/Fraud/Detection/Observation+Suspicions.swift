import Basics
import Events

/// The values of features at which the detector treats a payment differently, whatever the model says.
private enum Threshold {
    /// A surge is the number of strangers divided by the usual number. From this factor on they are a crowd.
    static var crowdSurge: Float { 2.5 }
    /// So many cards of one customer within a week are suspicious.
    static var manyCards: Float { 3 }
    /// An origin, such as an IP address, is suspicious from this share of known frauds on.
    static var fraudShare: Float { 0.03 }
    /// A complaint explains at most so many orders within an hour.
    static var ordersPerHour: Float { 6 }
    /// An amount is ordinary if it is neither among the largest 2 % nor among the smallest 10 % of all payments.
    static var ordinaryAmountRanks: ClosedRange<Float> { 0.02...0.9 }
    /// Small amounts are a cheap offer, and no test of cards, if at least this share of them is authorised.
    static var offerAuthorisedShare: Float { 0.6 }
    /// A crowd is honest only while less than this share of its network's attempts is declined.
    static var networkDeclineShare: Float { 0.6 }
    /// A crowd is honest only while less than this share of the attempts of the merchant's newcomers is declined.
    static var newcomerDeclineShare: Float { 0.55 }
}

/// What the detector concludes from the features, whatever the model.
extension Observation {
    /// Whether the payment is suspicious for a reason of which the verdict "legitimate" clears its customer.
    var isClearable: Bool {
        let isCustomerSuspicious = features[.userOwnFrauds] > 0 || features[.userCards7d] >= Threshold.manyCards
        let isDeviceSuspicious = features[.deviceLinkedFrauds] > 0 || features[.deviceSurge] >= Threshold.crowdSurge
        return isCustomerSuspicious || isDeviceSuspicious
            || Origin.allCases.contains { features[$0[.fraudShare]] >= Threshold.fraudShare }
            || SharedDetail.allCases.contains { features[$0.frauds] > 0 || features[$0.surge] >= Threshold.crowdSurge }
    }

    /// Whether the customer has more orders within an hour than a complaint explains. Declined and blocked attempts
    /// don't count.
    var isInSpree: Bool {
        features[.count1h] - features[.declines1h] - Float(stoppedInHour) > Threshold.ordersPerHour
    }

    /// Whether this is a newcomer's ordinary payment, in a crowd on one network whose payments mostly go through.
    var isInOrdinaryCrowd: Bool {
        guard features[.networkSurge] >= Threshold.crowdSurge, features[.userPayments] == 0 else { return false }
        let isCheapOffer = features[.merchantNewcomerAuthorisedShare] >= Threshold.offerAuthorisedShare
        return (Threshold.ordinaryAmountRanks ~= features[.amountRank] || isCheapOffer)
            && features[.networkDeclineShare] < Threshold.networkDeclineShare
            && features[.merchantNewcomerDeclineShare] < Threshold.newcomerDeclineShare && !isClearable
    }
}
