import Basics
import Events

/// What the engine makes of the features, whatever the model.
extension Observation {
    /// Whether the payment has something of which a verdict can clear its customer.
    var isClearable: Bool {
        let ofCustomer = features[.userOwnFrauds] > 0 || features[.userCards7d] >= 3
        let ofDevice = features[.deviceLinkedFrauds] > 0 || features[.deviceSurge] >= 2.5
        return ofCustomer || ofDevice || Origin.allCases.contains { features[$0[.fraudShare]] >= 0.03 }
            || SharedDetail.allCases.contains { features[$0.frauds] > 0 || features[$0.surge] >= 2.5 }
    }

    /// More orders within an hour than a complaint explains.
    var isInSpree: Bool { features[.count1h] - features[.declines1h] - Float(stoppedInHour) > 6 }

    /// Whether it is a newcomer's ordinary payment, in a crowd on one network that mostly goes through.
    var isInOrdinaryCrowd: Bool {
        guard features[.networkSurge] >= 2.5, features[.userPayments] == 0 else { return false }
        let isCheapOffer = features[.merchantNewcomerAuthorisedShare] >= 0.6
        return (0.02...0.9 ~= features[.amountRank] || isCheapOffer) && features[.networkDeclineShare] < 0.6
            && features[.merchantNewcomerDeclineShare] < 0.55 && !isClearable
    }
}
