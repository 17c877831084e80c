import Detection
package import Ledger
package import Security

/// Completes a `RecallStep` with the rows that were read for it.
extension RecallStep {
    /// - Parameter rows: by falling id. A row beyond the limit is where the next step begins.
    package mutating func add(_ rows: [RecalledPayment], limit: Int) {
        payments = Array(rows.prefix(limit))
        next = rows.count > limit ? .payments(through: rows[limit].id) : .keys(from: IdempotencyKey(digest: 0))
    }

    /// - Parameter rows: likewise, by rising key.
    package mutating func add(_ rows: [RecalledKey], limit: Int) {
        keys = Array(rows.prefix(limit))
        next = rows.count > limit ? .keys(from: rows[limit].key) : .profiles(from: .min)
    }

    /// - Parameter last: the end of the stretch.
    package mutating func add(_ rows: [RecalledCustomer], through last: Int64) {
        customers = rows
        next = last < .max ? .profiles(from: last + 1) : nil
    }
}

extension [SettledPayment] {
    /// Makes the profiles of the customers who have more payments here than their profiles know. The payments must be
    /// in the order of the log.
    ///
    /// - Parameter known: see `Profiles.paymentCounts`. Other customers are left out.
    package func customers(beyond known: [UInt64: Int64], _ sealer: Sealer) throws(LedgerError) -> [RecalledCustomer] {
        let byUser = Dictionary(grouping: self) { Int64(bitPattern: $0.userKey) }
        var customers: [RecalledCustomer] = []
        for (_, payments) in byUser.sorted(by: { $0.key < $1.key }) {
            guard let count = known[payments[0].userKey], count < payments.count else { continue }
            let recalled = try payments.profile(sealer)
            // Only a body shows whether its row is a payment.
            guard count < recalled.profile.count else { continue }
            let facts = payments.map {
                RecalledCustomer.Facts(id: $0.id, verdict: $0.verdict, hasOutcome: $0.outcome != nil)
            }
            customers.append(RecalledCustomer(recalled, knownPayments: count, facts: facts))
        }
        return customers
    }

    /// For the payments of one customer.
    private func profile(_ sealer: Sealer) throws(LedgerError) -> RecalledProfile {
        var recalled = RecalledProfile(userKey: self[0].userKey)
        var bodies = BodyReader(sealer: sealer)
        for payment in self {
            // An imported payment is stored with its own time, and did not arrive before those that it follows.
            bodies.arrival = Swift.max(bodies.arrival ?? 0, payment.acceptedAtMicroseconds)
            let event = try bodies.event(payment.id, payment.userKey, payment.body, group: 0).with(payment.outcome)
            recalled.add(PaymentFacts(event, payment.ruling, verdict: payment.verdict))
        }
        return recalled
    }
}
