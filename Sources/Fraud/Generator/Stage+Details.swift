import Basics
import Detection

/// Frauds that show in cards, addresses and refunds, and the honest customers who resemble them.
extension Stage {
    static let patternsWithDetails: [FraudPattern] = [
        .sharedCard, .dropAddress, .cardCollector, .repeatOffender, .refundAbuse,
    ]

    /// - Parameter pattern: one of `patternsWithDetails`.
    mutating func play(_ pattern: FraudPattern, on midnight: Int64) -> [GeneratedPayment] {
        let start = midnight + hours(random.uniform(0.0...24))
        switch pattern {
        case .sharedCard, .dropAddress: runRing(sharingCard: pattern == .sharedCard, from: start)
        case .cardCollector: collectCards(from: start)
        case .repeatOffender: return offendAgain(from: start)
        default: return abuseRefunds(from: start)
        }
        return frauds(pattern, reported: random.wide(0.1...1))
    }

    /// New accounts with nothing in common but one stolen card, or one delivery address.
    private mutating func runRing(sharingCard: Bool, from start: Int64) {
        let shared = newNumber()
        for time in times(10...40, every: sharingCard ? 1...100 : 5...600, from: start) {
            var member = newcomer()
            if sharingCard { member.payment.details?.card = shared } else { member.payment.details?.address = shared }
            pay(member, 1.1, at: time)
        }
    }

    /// One account has another card for each order.
    private mutating func collectCards(from start: Int64) {
        var thief = newcomer()
        for time in times(5...14, every: 30...700, from: start) {
            thief.payment.details?.card = newNumber()
            pay(thief, 1.1, at: time)
        }
    }

    /// An account orders again after its own chargeback.
    private mutating func offendAgain(from start: Int64) -> [GeneratedPayment] {
        let thief = newcomer()
        pay(thief, 1.1, at: start)
        let report = start + hours(random.uniform(12.0...96))
        for time in times(2...5, every: 600...4_000, from: report + hours(1)) { pay(thief, 1.1, at: time) }
        var payments = frauds(.repeatOffender)
        payments[0].labelledAtMicroseconds = report
        return payments
    }

    /// Somebody gets one order back several times, or one that was never paid.
    private mutating func abuseRefunds(from start: Int64) -> [GeneratedPayment] {
        let thief = newcomer()
        let euros = thief.usualEuros * random.wide(1...20)
        if random.chance(0.5) {
            pay(thief, euros: thief.usualEuros, at: start - hours(2))
            scene.append(scene[0])
            scene[1].kind = .refund
            scene[1].occurredAtMicroseconds += hours(1)
        }
        let honest = exchange(&scene, with: [])
        for time in times(1...6, every: 2...600, from: start) { pay(thief, euros: euros, at: time) }
        for index in scene.indices { scene[index].kind = .refund }
        return honest + frauds(.refundAbuse)
    }

    /// Up to four new accounts with one card and one delivery address, perhaps on one evening.
    mutating func shareCardAndAddress(from start: Int64) {
        let shared = newNumber()
        for joined in times(2...4, every: 10...3_000, from: start) {
            var member = newcomer()
            member.payment.details?.card = shared
            member.payment.details?.address = shared
            for time in times(1...3, every: 1_500...9_000, from: joined) { pay(member, 1, at: time) }
        }
    }

    /// Colleagues hear of the shop, and have their first orders sent to the office.
    mutating func deliverToWorkplace(from start: Int64) {
        let office = newNumber()
        for time in times(3...9, every: 10...600, from: start) {
            var colleague = newcomer()
            colleague.payment.details?.address = office
            pay(colleague, 1, at: time)
        }
    }

    /// Customers old and new use a parcel locker for weeks.
    mutating func deliverToLocker(from start: Int64) {
        let locker = newNumber()
        let newShare = random.uniform(0.2...0.9)
        for time in times(30...120, every: 200...1_200, from: start) {
            var customer = random.chance(newShare) ? newcomer() : regular()
            customer.payment.details?.address = locker
            pay(customer, 1, at: time)
        }
    }

    /// A thief orders with a customer's e-mail address, which is reported. The owner goes on.
    mutating func misuseEmail(from start: Int64) {
        let owner = regular()
        var thief = newcomer()
        thief.payment.details?.email = owner.payment.user
        pay(thief, 1.5, at: start)
        scene[0].pattern = .largeAmount
        scene[0].labelledAtMicroseconds = start + hours(random.uniform(6.0...48))
        for time in times(4...12, every: 1_000...3_000, from: start + hours(48)) { pay(owner, 1, at: time) }
    }

    /// An order comes back, whole or in two parts.
    mutating func refundOrder(from start: Int64) {
        pay(random.chance(0.5) ? newcomer() : regular(), 1, at: start)
        var refund = scene[0]
        refund.kind = .refund
        let parts = random.element(of: [1, 1, 2])
        refund.amountMinor = max(refund.amountMinor / Int64(parts), 1)
        for _ in 0..<parts {
            refund.occurredAtMicroseconds += hours(random.uniform(20.0...200))
            scene.append(refund)
        }
    }
}
