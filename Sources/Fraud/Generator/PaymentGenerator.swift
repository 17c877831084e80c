import Basics
import Detection
import Glibc

/// The size, start and fraud rate of the simulation.
public struct GeneratorOptions: Sendable, Equatable {
    /// Equal options give equal payments.
    public var seed: UInt64
    /// 10...10,000,000. Each user takes about 400 bytes of memory.
    public var users: Int
    /// At least 100.
    public var merchants: Int
    /// The start of the first day, midnight UTC: microseconds since 1970, a multiple of a day.
    public var startMicroseconds: Int64
    /// Episodes of fraud per thousand users and day. An episode is a handful of payments.
    public var episodesPerThousandUsers: Double
    /// Also frauds that don't show in the order of payments: `FraudPattern` has them last.
    public var hasLastingFrauds = false
    /// The share of payments at shops that are new to the user, on top of what each user is like.
    public var roaming = 0.0
    /// Multiplies how many payments users make, and how much their amounts differ.
    public var activity = 1.0
    public var spread = 1.0
    /// Each happens once a day from `Attack.firstDay` on. Payments then have IP addresses.
    public var attacks: [Attack] = []

    /// By default there is one merchant for eight users, and about one payment in a hundred is a fraud.
    public init(
        seed: UInt64, users: Int = 2000, merchants: Int? = nil, startMicroseconds: Int64 = 1_735_689_600_000_000,
        episodesPerThousandUsers: Double = 2.2
    ) {
        precondition(10...10_000_000 ~= users, "a world has 10 to 10,000,000 users")
        precondition(startMicroseconds.isMultiple(of: 86_400_000_000), "a world begins at midnight")
        self.seed = seed
        self.users = users
        self.merchants = max(100, merchants ?? users / 8)
        self.startMicroseconds = startMicroseconds
        self.episodesPerThousandUsers = episodesPerThousandUsers
    }
}

/// Simulates payments day by day, in time order: users with habits, devices, journeys and slowly drifting spending,
/// merchants, and frauds that show in the order and pace of payments.
///
/// No recorded payments are used. Equal options give equal payments. Memory use depends on the number of users, not of
/// days.
public struct PaymentGenerator: Sendable {
    public let options: GeneratorOptions
    private let market: Market
    private var customers: [Customer] = []
    private var random: SeededRandom
    private var stage: Stage
    private var nextDevice = 0
    private var day = 0
    private var number = 0
    /// Payments of outings that continued after midnight.
    private var carried: [GeneratedPayment] = []
    /// Merchants whose customers are charged a second time, and the day on which that ends.
    private var compromised: [Int: Int] = [:]
    /// Users whose card is stolen, and merchants that are taken over, with the day on which that ends.
    private var stolen: [Int: Int] = [:]
    private var takenOver: [Int: Int] = [:]

    public init(options: GeneratorOptions) {
        self.options = options
        random = SeededRandom(seed: options.seed, stream: 0x6E6E)
        stage = Stage(seed: options.seed, firstNumber: 1_000_000_000)
        market = Market(count: options.merchants, random: &random)
        customers.reserveCapacity(options.users)
        for number in 0..<options.users {
            var customer = Customer(number: number, market: market, device: number, random: &random)
            customer.curiosity = max(customer.curiosity, options.roaming)
            customer.outingsPerDay *= options.activity
            customer.logDeviation *= options.spread
            customers.append(customer)
        }
        nextDevice = options.users
    }

    /// The next day's labelled payments in time order.
    public mutating func nextDay() -> [GeneratedPayment] {
        let midnight = options.startMicroseconds + Int64(day) * hours(24)
        breakIntoMerchants()
        if options.hasLastingFrauds { beginLastingFrauds() }
        var payments = carried
        for position in customers.indices {
            customers[position].wake(at: midnight, market: market, nextDevice: &nextDevice, random: &random)
            payments += genuine(of: customers[position], midnight)
        }
        payments += frauds(midnight)
        if !options.attacks.isEmpty {
            stage.watch(&payments)
            for attack in options.attacks where day >= Attack.firstDay { payments += stage.play(attack, on: midnight) }
        }
        let end = midnight + hours(24)
        carried = payments.filter { $0.occurredAtMicroseconds >= end }
        payments.removeAll { $0.occurredAtMicroseconds >= end }
        payments.sort { ($0.occurredAtMicroseconds, $0.user) < ($1.occurredAtMicroseconds, $1.user) }
        for position in payments.indices {
            payments[position].number = number
            number += 1
        }
        day += 1
        return payments
    }

    /// The payments that the user makes from `start` on during `steps`.
    private mutating func payments(
        of customer: Customer, from start: Int64, _ steps: (inout Walk) -> Void
    ) -> [GeneratedPayment] {
        var walk = Walk(customer: customer, market: market, time: start, random: random)
        steps(&walk)
        random = walk.random
        return walk.payments
    }

    /// Microseconds after midnight, less than a day. Payments peak in the morning, at noon and in the evening.
    private mutating func timeOfDay(shiftedBy shift: Double) -> Int64 {
        var hour = random.normal(random.element(of: [9.0, 12.5, 17.5, 18.5, 20.5]) + shift, 1.6)
        while hour < 0 { hour += 24 }
        while hour >= 24 { hour -= 24 }
        return min(hours(hour), hours(24) - 1_000_000)
    }

    // MARK: - Genuine payments and compromised merchants

    private mutating func genuine(of customer: Customer, _ midnight: Int64) -> [GeneratedPayment] {
        var made: [GeneratedPayment] = []
        let isWeekend = (day + 3) % 7 >= 5
        let outings = random.poisson(customer.outingsPerDay * (isWeekend ? 1.15 : 0.95))
        for _ in 0..<outings {
            let start = midnight + timeOfDay(shiftedBy: customer.hourShift)
            guard start >= customer.isTravellingUntil else { continue }
            let outing = Outing.draw(for: customer, &random)
            made += payments(of: customer, from: start) { $0.make(outing) }
        }
        if !compromised.isEmpty {
            for payment in made where compromised[payment.merchant] != nil && random.chance(0.35) {
                made.append(again(payment))
            }
        }
        if options.hasLastingFrauds { spoil(&made) }
        return made.map { labelled($0) }
    }

    private mutating func beginLastingFrauds() {
        let day = day
        stolen = stolen.filter { $0.value > day }
        takenOver = takenOver.filter { $0.value > day }
        for _ in 0..<random.poisson(Double(options.users) / 2000) {
            stolen[random.next(below: options.users)] = day + random.uniform(5...20)
        }
        for _ in 0..<random.poisson(Double(options.merchants) / 4000) {
            takenOver[random.next(below: options.merchants)] = day + random.uniform(7...35)
        }
    }

    /// Turns genuine payments into frauds where a card is stolen or a merchant taken over.
    private mutating func spoil(_ payments: inout [GeneratedPayment]) {
        for position in payments.indices where payments[position].pattern == nil {
            if takenOver[payments[position].merchant] != nil, random.chance(0.85) {
                payments[position].pattern = .merchantTakeover
            } else if stolen[payments[position].user] != nil, random.chance(0.35) {
                payments[position].pattern = .stolenCard
                payments[position].amountMinor = Int64(
                    Double(payments[position].amountMinor) * random.uniform(2.5...8))
            }
        }
    }

    /// A second charge of about the same amount by the same merchant.
    private mutating func again(_ payment: GeneratedPayment) -> GeneratedPayment {
        var again = payment
        again.amountMinor = max(10, Int64(Double(payment.amountMinor) * random.uniform(0.7...1.6)))
        again.occurredAtMicroseconds += minutes(random.uniform(3.0...240.0)) / 1_000_000 * 1_000_000
        again.pattern = .merchantCompromise
        return again
    }

    private mutating func breakIntoMerchants() {
        compromised = compromised.filter { $0.value > day }
        let expected = Double(options.users) / 2000 * options.episodesPerThousandUsers * 0.04
        for _ in 0..<random.poisson(expected) {
            let country = random.skewed(below: GeneratedCountry.all.count)
            compromised[market.merchant(in: country, &random)] = day + random.uniform(5...14)
        }
    }

    // MARK: - Frauds against users

    private static let episodes: [FraudPattern] = [
        .testThenBurst, .accountTakeover, .impossibleTravel, .newMerchantRun, .currencySwitch, .muleChain,
    ]

    private mutating func frauds(_ midnight: Int64) -> [GeneratedPayment] {
        var frauds: [GeneratedPayment] = []
        for _ in 0..<random.poisson(Double(options.users) / 1000 * options.episodesPerThousandUsers) {
            let victim = customers[random.next(below: customers.count)]
            let pattern = random.element(of: Self.episodes)
            // A travelling user is no plausible victim of this pattern.
            guard pattern != .impossibleTravel || victim.journey == nil else { continue }
            let shift = victim.hourShift + (random.chance(0.25) ? 6 : 0)
            let start = midnight + timeOfDay(shiftedBy: shift)
            if pattern == .accountTakeover { nextDevice += 1 }
            let newDevice = nextDevice - 1
            frauds += reportedTogether(payments(of: victim, from: start) { $0.commit(pattern, newDevice: newDevice) })
        }
        if options.hasLastingFrauds {
            for _ in 0..<random.poisson(Double(options.users) / 600) {
                let victim = customers[random.next(below: customers.count)]
                let start = midnight + timeOfDay(shiftedBy: victim.hourShift)
                frauds += reportedTogether(payments(of: victim, from: start) { $0.commit(.largeAmount, newDevice: 0) })
            }
        }
        return frauds
    }

    // MARK: - Labels

    private mutating func labelled(_ payment: GeneratedPayment) -> GeneratedPayment {
        var payment = payment
        payment.labelledAtMicroseconds = random.labelDelay(isFraud: payment.isFraud)
            .map { payment.occurredAtMicroseconds + $0 / 1_000_000 * 1_000_000 }
        return payment
    }

    /// Reports all frauds of an episode together, with a delay from the last one, because users find them on the same
    /// statement. Small ones are sometimes overlooked.
    private mutating func reportedTogether(_ payments: [GeneratedPayment]) -> [GeneratedPayment] {
        guard let last = payments.last?.occurredAtMicroseconds else { return [] }
        let delay = random.labelDelay(isFraud: true)
        return payments.map { payment in
            guard payment.isFraud else { return labelled(payment) }
            var payment = payment
            let isOverlooked = payment.amountMinor < 600 && random.chance(0.15)
            payment.labelledAtMicroseconds = isOverlooked ? nil : delay.map { last + $0 / 1_000_000 * 1_000_000 }
            return payment
        }
    }
}
