import Basics
import Detection
import Glibc

/// Watches the customers of any generated business, so that attacks and their look-alikes can be added to it.
struct Stage {
    /// Somebody who is about to pay.
    struct Actor {
        var payment: GeneratedPayment
        var usualEuros: Double
        var payments = 1
    }

    var random: SeededRandom
    /// The shares of payments from a mobile carrier's few addresses, and from one that is never seen again.
    var carrierShare = 0.15
    var roamingShare = 0.2
    private var nextNumber: Int
    private var actors: [Int: Actor] = [:]
    private var regulars: [Int] = []
    /// The genuine ones of the latest day.
    private var latest: [GeneratedPayment] = []
    /// Scenes that need own fields happen only with them.
    var hasDetails = false
    /// Those of the scene that is being played.
    var scene: [GeneratedPayment] = []
    private var sceneCount = 0

    /// - Parameter firstNumber: new users, devices and merchants get numbers above it.
    init(seed: UInt64, firstNumber: Int) {
        (random, nextNumber) = (SeededRandom(seed: seed, stream: 0x57A6), firstNumber)
    }

    var isReady: Bool { !latest.isEmpty }

    /// Gets to know the users, and gives their payments IP addresses.
    mutating func watch(_ payments: inout [GeneratedPayment]) {
        for place in payments.indices where payments[place].address == nil && payments[place].channel != .cardPresent {
            payments[place].address = address(of: payments[place].user)
        }
        latest = payments.filter { !$0.isFraud && $0.lookAlike == nil && !$0.isGuest }
        for payment in latest {
            let euros = payment.event.amountEuros
            var actor = actors[payment.user] ?? Actor(payment: payment, usualEuros: euros, payments: 0)
            actor.payments += 1
            actor.usualEuros *= pow(euros / actor.usualEuros, 1 / Double(actor.payments))
            if actor.payment.device == nil { actor.payment = payment }
            if actor.payments == 3 { regulars.append(payment.user) }
            actors[payment.user] = actor
        }
    }

    // MARK: Casting

    mutating func newNumber() -> Int {
        nextNumber += 1
        return nextNumber
    }

    mutating func newAddress() -> Int { random.next(below: 1 << 24) }
    mutating func merchant() -> Int { random.element(of: latest).merchant }

    mutating func address(of user: Int) -> Int {
        if random.chance(carrierShare) { return (user % 3) << 8 | random.skewed(below: 1 + user % 3 * 40) }
        var home = SeededRandom(seed: UInt64(user), stream: 6)
        return random.chance(roamingShare) ? newAddress() : home.next(below: 1 << 24)
    }

    /// A customer with a history if there is one, on their own device.
    mutating func regular() -> Actor {
        var actor = actors[regulars.isEmpty ? random.element(of: latest).user : random.element(of: regulars)]!
        actor.payment.address = address(of: actor.payment.user)
        if actor.payment.channel == .cardPresent { actor.payment.channel = .online }
        return actor
    }

    mutating func newcomer() -> Actor {
        var actor = regular()
        (actor.payment.user, actor.payment.device) = (newNumber(), newNumber())
        actor.payment.address = address(of: actor.payment.user)
        actor.payment.details = details(of: actor.payment.user)
        return actor
    }

    /// A customer's own card and addresses; nil if the business sends none.
    func details(of user: Int) -> GeneratedPayment.Details? {
        hasDetails ? GeneratedPayment.Details(card: user, email: user, address: user) : nil
    }

    mutating func moveAbroad(_ actor: inout Actor) {
        let countries = GeneratedCountry.all.count
        actor.payment.country = (actor.payment.country + random.uniform(1...countries - 1)) % countries
        (actor.payment.town, actor.payment.address) = (0, newAddress())
    }

    // MARK: Paying

    /// About so many times the usual amount.
    mutating func pay(_ actor: Actor, _ factor: Double, to merchant: Int? = nil, at time: Int64) {
        pay(actor, euros: actor.usualEuros * factor * exp(random.normal(0, 0.4)), to: merchant, at: time)
    }

    mutating func pay(_ actor: Actor, euros: Double, to merchant: Int? = nil, at time: Int64) {
        var payment = actor.payment
        payment.amountMinor = max(1, Int64(euros / payment.event.amountEuros * Double(payment.amountMinor)))
        (payment.merchant, payment.occurredAtMicroseconds) = (merchant ?? self.merchant(), time)
        payment.labelledAtMicroseconds = nil
        scene.append(payment)
    }

    /// So many times from `start` on, with about so many minutes between them.
    mutating func times(_ count: ClosedRange<Int>, every gap: ClosedRange<Double>, from start: Int64) -> [Int64] {
        var time = start
        let usual = random.wide(gap)
        return (0..<Int(random.wide(Double(count.lowerBound)...Double(count.upperBound + 1)))).map { _ in
            defer { time += minutes(usual * random.uniform(0.3...1.7)) }
            return time
        }
    }

    /// Ends the scene.
    mutating func frauds(_ pattern: FraudPattern, reported: Double = 1) -> [GeneratedPayment] {
        sceneCount += 1
        return exchange(&scene, with: []).map { payment in
            var payment = payment
            payment.pattern = pattern
            payment.scene = sceneCount
            guard random.chance(reported) else { return payment }
            payment.labelledAtMicroseconds = random.labelDelay(isFraud: true).map {
                payment.occurredAtMicroseconds + $0
            }
            return payment
        }
    }
}
