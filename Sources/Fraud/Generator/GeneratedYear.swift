import Basics
import Detection

/// A year of a generated business, for measuring how a cluster learns. The model that ships is not trained on it.
///
/// Beside the attacks that every business has, there are two schemes that only this one has: thieves who favour a product
/// and a way to pay. One comes in waves from the start, and the other begins in mid-year. Honest customers choose the
/// same, only less often. Card tests and loud takeovers pause from month 4 to month 10. One order in ten is declined.
/// Chargebacks take 20 to 120 days, and 15 % of the victims never ask for one.
public struct GeneratedYear {
    private struct Scheme {
        let pattern: FraudPattern
        let order: GeneratedOrder
        let usesNewAccounts: Bool
        /// The amount as a multiple of the usual one.
        let factor: Double
    }

    public static let days = 360
    public static let paymentsPerDay = 350.0
    private static let pause = 90..<300

    private var business: GeneratedBusiness
    private var random: SeededRandom
    private var schemes: [Scheme] = []

    public init(_ kind: GeneratedBusiness.Kind, seed: UInt64) {
        random = SeededRandom(seed: seed, stream: UInt64(GeneratedBusiness.Kind.allCases.firstIndex(of: kind)!))
        business = GeneratedBusiness(kind, seed: random.next(), visitsPerDay: Self.paymentsPerDay)
        business.devices = .ids
        business.hasAddresses = true
        for pattern in [FraudPattern.ownScheme, .newScheme] {
            schemes.append(
                Scheme(
                    pattern: pattern, order: GeneratedOrder(uncommon: &random), usesNewAccounts: random.chance(0.5),
                    factor: random.wide(1.5...4)))
        }
    }

    /// Every attempt in the order of time, with what happens if nobody stops it.
    public consuming func payments(days: Int = Self.days) -> [GeneratedPayment] {
        let start = GeneratorOptions(seed: 0).startMicroseconds
        var attempts: [GeneratedPayment] = []
        for day in 0..<days {
            var delays: [Int: Int64?] = [:]
            let midnight = start + hours(24 * Double(day))
            // The same attacks come early and late, to show whether the cluster still stops them.
            for var payment in orders(day: day, midnight: midnight, hasBlatantAttacks: day == 20 || day == days - 10) {
                payment.ruling = .approve
                payment.order = payment.order ?? order(for: payment)
                payment.labelledAtMicroseconds = nil
                if payment.isFraud {
                    // A victim disputes all payments of a theft together.
                    let delay = delays[payment.user] ?? chargebackDelay()
                    delays[payment.user] = .some(delay)
                    payment.labelledAtMicroseconds = delay.map { payment.occurredAtMicroseconds + $0 }
                }
                let isDeclined = random.chance(payment.pattern == .cardTesting ? 0.8 : payment.isFraud ? 0.2 : 0.1)
                attempts += isDeclined && payment.mayBeDeclined ? business.stage.decline(payment) : [payment]
            }
        }
        return attempts.filter { $0.occurredAtMicroseconds < start + hours(24 * Double(days)) }
            .sorted { $0.occurredAtMicroseconds < $1.occurredAtMicroseconds }
    }

    private mutating func orders(day: Int, midnight: Int64, hasBlatantAttacks: Bool) -> [GeneratedPayment] {
        var payments = business.day(from: midnight)
        // A `GeneratedBusiness` has over 2 % of frauds, so that a training sees enough of each kind.
        let present = Set(FraudPattern.ofPayments.filter { _ in random.chance(1.0 / 3) })
        payments.removeAll { $0.pattern.map(present.contains) == false }
        if Self.pause ~= day { payments.removeAll { $0.pattern?.isCardTest == true || $0.pattern == .loudTakeover } }
        if hasBlatantAttacks { payments += business.stage.playBlatantAttacks(on: midnight) }
        if day % 80 < 60 { payments += play(schemes[0], on: midnight) }
        if day >= Self.days / 2 { payments += play(schemes[1], on: midnight) }
        return payments
    }

    private mutating func play(_ scheme: Scheme, on midnight: Int64) -> [GeneratedPayment] {
        for _ in 0..<random.poisson(0.004 * Self.paymentsPerDay) {
            var thief = scheme.usesNewAccounts ? business.stage.newcomer() : business.stage.regular()
            if random.chance(0.7) { thief.payment.device = business.stage.newNumber() }
            thief.payment.order = GeneratedOrder(&random, like: scheme.order, loyalty: 0.9)
            business.stage.pay(thief, scheme.factor, at: midnight + hours(random.uniform(0.0...24)))
        }
        return business.stage.frauds(scheme.pattern)
    }

    /// Other thieves too have some preference for what they can sell on.
    private mutating func order(for payment: GeneratedPayment) -> GeneratedOrder {
        GeneratedOrder(&random, like: schemes[0].order, loyalty: payment.isFraud ? 0.3 : 0)
    }

    private mutating func chargebackDelay() -> Int64? {
        random.chance(0.15) ? nil : hours(24 * random.uniform(20.0...120))
    }
}
