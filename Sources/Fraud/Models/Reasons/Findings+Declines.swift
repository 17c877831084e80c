import Events

extension Findings {
    var declines: Finding? {
        if let orders = self[.declinedOrders24h], orders >= 1 {
            return Finding(
                topic: .declines, strength: min(0.5 * Float(orders), 3),
                text: "\(Words.plural(Int64(orders), "other order")) of this customer declined within 24 hours")
        }
        for origin in Origin.allCases {
            guard let attempts = self[origin[.payments]], attempts >= 3 else { continue }
            guard let share = self[origin.declineShare], share >= 0.5 else { continue }
            let declined = Words.decimal((share * attempts).rounded())
            return Finding(
                topic: .declines, strength: 2 * Float(share),
                text: "\(declined) of \(Words.decimal(attempts)) earlier attempts from this \(origin.noun) declined")
        }
        return nil
    }
}

extension FeatureVector {
    /// Whether the payment is one of many attempts, as in a test of cards. For `Observation.modelFeatures`.
    package var showsAttack: Bool {
        if self[.declines1h] >= Limits.retriedDeclines || self[.declinedOrders24h] >= 5 { return true }
        func isAttacked(_ origin: Origin, fromSurge surge: Float) -> Bool {
            let isSlowTest = self[origin[.strangersOfDay]] >= 5 && self[origin.declineShare] >= 0.75
            return self[origin[.surge]] >= surge || isSlowTest
        }
        return isAttacked(.device, fromSurge: 2.5) || isAttacked(.ip, fromSurge: 4)
            || isAttacked(.network, fromSurge: 4)
    }
}
