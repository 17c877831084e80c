import Basics
import Detection
import Glibc

/// The first weeks of a business with its customers, attacks and look-alikes. Its size, prices and habits are drawn.
public struct GeneratedBusiness {
    public enum Kind: String, CaseIterable, Sendable {
        /// One merchant, and many customers who come once.
        case shop
        case marketplace
        /// Card holders who pay almost every day.
        case issuer
        /// People who pay each other, often somebody whom nobody has paid before.
        case transfers
    }

    private struct Person {
        let number: Int
        let logEuros: Double
        var devices: [Int]
        let favourites: [Int]
        let isGuest: Bool
        var card: Int
    }

    /// What payments say of devices.
    public enum Devices: Sendable {
        case none, ids
        /// Only the kind of phone, which many customers share.
        case models
    }

    public let kind: Kind
    public var devices: Devices
    public var hasAddresses: Bool
    public var hasCountries: Bool
    /// Whether payments have a card, an e-mail address and a delivery address.
    public var hasDetails: Bool {
        get { stage.hasDetails }
        set { stage.hasDetails = newValue }
    }
    /// Multiplies how often cards are tested and accounts taken over.
    var attackFactor = 1.0
    /// Multiplies how often a stolen card pays again within minutes.
    var quickRepeatFactor = 1.0
    var stage: Stage
    private var random: SeededRandom
    private let perDay, newShare, logEuros, betweenPeople, withinPerson: Double
    private let strayShare, newPayeeShare, newDeviceShare, abroadShare, repeatShare, outlierShare: Double
    private let guestShare: Double
    private let merchants: Int
    /// Every payment gets its label after this time. Nil: as `labelDelay` has it.
    private let labelTime: Int64?
    private var people: [Person] = []
    /// Merchants in the hands of thieves, and the time until which.
    private var takenOver: [Int: Int64] = [:]

    public init(_ kind: Kind, seed: UInt64, visitsPerDay: Double? = nil) {
        var random = SeededRandom(seed: seed, stream: 0xB0)
        let isBank = kind == .issuer || kind == .transfers
        self.kind = kind
        devices = random.element(of: [.ids, .ids, .ids, .ids, .none, .none, .models])
        (hasAddresses, hasCountries) = (random.chance(devices == .ids ? 0.8 : 0.3), random.chance(0.65))
        stage = Stage(seed: seed, firstNumber: 1 << 24 + Int(random.next() >> 32) << 24)
        stage.carrierShare = random.element(of: [0, 0.1, 0.3, 0.6])
        stage.roamingShare = random.uniform(0.05...0.6)
        perDay = visitsPerDay ?? random.wide(100...900)
        newShare = random.wide(isBank ? 0.002...0.03 : 0.1...0.9)
        (logEuros, betweenPeople) = (random.normal(3.7, 0.8), random.uniform(0.3...0.9))
        withinPerson = random.wide(kind == .transfers ? 0.6...1.4 : 0.35...1.1)
        (strayShare, newPayeeShare) = (random.wide(0.05...1), kind == .transfers ? random.wide(0.02...0.3) : 0)
        (newDeviceShare, abroadShare) = (random.wide(0.005...0.06), random.wide(0.002...0.03))
        repeatShare = random.wide(isBank ? 0.005...0.3 : 0.005...0.08)
        outlierShare = random.wide(0.002...0.1)
        merchants = kind == .shop ? 1 : Int(perDay * random.wide(0.1...2))
        labelTime = random.chance(0.35) ? hours(24 * random.uniform(2.0...10)) : nil
        stage.hasDetails = !isBank && random.chance(0.7)
        guestShare = !isBank && random.chance(0.4) ? random.uniform(0.05...0.6) : 0
        let customers = Int(perDay / random.wide(isBank ? 0.3...5 : 0.03...0.3))
        self.random = random
        for _ in 0..<customers { addPerson() }
    }

    /// In the order of time.
    public consuming func payments(days: Int) -> [GeneratedPayment] {
        let start = GeneratorOptions(seed: 0).startMicroseconds + hours(Double(random.next(below: 24)))
        var all: [GeneratedPayment] = []
        for number in 0..<Int64(days) { all += day(from: start + number * hours(24)) }
        let end = start + hours(24 * Double(days))
        return withDeclines(all).filter { $0.occurredAtMicroseconds < end }.map { reported($0) }
            .sorted { $0.occurredAtMicroseconds < $1.occurredAtMicroseconds }
    }

    /// The orders that begin on this day, in any order and before any decline.
    mutating func day(from midnight: Int64) -> [GeneratedPayment] {
        var day = (0..<random.poisson(perDay)).flatMap { _ in visit(on: midnight) }
        spoil(&day, on: midnight)
        stage.watch(&day)
        return day + scenes(on: midnight)
    }

    // MARK: Customers

    @discardableResult
    private mutating func addPerson() -> Int {
        let number = stage.newNumber()
        people.append(
            Person(
                number: number, logEuros: random.normal(logEuros, betweenPeople),
                devices: (0..<random.element(of: [1, 1, 2])).map { _ in stage.newNumber() },
                favourites: (0..<random.uniform(3...15)).map { _ in random.skewed(below: merchants) },
                isGuest: random.chance(guestShare), card: number))
        return people.count - 1
    }

    private mutating func visit(on midnight: Int64) -> [GeneratedPayment] {
        let place = random.chance(newShare) ? addPerson() : Int(Double(people.count) * pow(random.nextUnit(), 1.3))
        var device = random.element(of: people[place].devices)
        if random.chance(newDeviceShare) {
            device = stage.newNumber()
            if random.chance(0.4) { people[place].devices[0] = device }
        }
        if random.chance(0.04) { people[place].card = stage.newNumber() }
        let (person, country) = (people[place], random.chance(abroadShare) ? random.uniform(1...5) : 0)
        var time = midnight + hours(random.chance(0.2) ? random.uniform(0.0...24) : random.uniform(8.0...22))
        var payments: [GeneratedPayment] = []
        repeat {
            var merchant =
                random.chance(strayShare) ? random.next(below: merchants) : random.element(of: person.favourites)
            if random.chance(newPayeeShare) { merchant = stage.newNumber() }
            if let last = payments.last, random.chance(0.3) { merchant = last.merchant }
            // A coffee, or a sofa.
            let outlier = random.chance(outlierShare) ? random.wide(0.02...15) : 1
            let euros = outlier * exp(random.normal(person.logEuros, withinPerson))
            payments.append(
                GeneratedPayment(
                    user: person.number, merchant: merchant, device: device, country: country, town: 0,
                    currency: GeneratedCountry.all[0].currency, amountMinor: max(1, Int64(euros * 100)),
                    channel: kind == .transfers ? .transfer : .online, occurredAtMicroseconds: time))
            payments[payments.count - 1].isGuest = person.isGuest
            payments[payments.count - 1].details = stage.details(of: person.number)
            payments[payments.count - 1].details?.card = person.card
            time += minutes(random.wide(1...180))
        } while random.chance(repeatShare)
        return payments
    }

    // MARK: Frauds

    /// Frauds that look like any payment: those at a merchant that was taken over, and single ones that prefer large
    /// amounts.
    private mutating func spoil(_ payments: inout [GeneratedPayment], on midnight: Int64) {
        for _ in 0..<random.poisson(kind == .shop ? 0 : Double(merchants) / 6_000) {
            takenOver[random.uniform(merchants / 8...merchants)] = midnight + hours(24 * random.uniform(7.0...35))
        }
        let bySize = payments.indices.sorted { payments[$0].amountMinor > payments[$1].amountMinor }
        for (larger, place) in bySize.enumerated() {
            let rank = (Double(larger) + 0.3) / Double(payments.count)
            if takenOver[payments[place].merchant] ?? 0 > midnight, random.chance(0.9) {
                payments[place].pattern = .merchantTakeover
            } else if random.chance(0.000_4 / rank) {
                payments[place].pattern = .largeAmount
            }
            let time = payments[place].occurredAtMicroseconds
            payments[place].labelledAtMicroseconds = random.labelDelay(isFraud: payments[place].isFraud).map {
                time + $0
            }
        }
    }

    /// The rates are scenes for 10,000 payments. An attack needs the data that can show it.
    private mutating func scenes(on midnight: Int64) -> [GeneratedPayment] {
        let (shown, isShop): (Double, Bool) = (devices == .ids ? 1 : 0, kind == .shop || kind == .marketplace)
        let shop: Double = isShop ? 1 : 0
        let detailed: Double = hasDetails ? 1 : 0
        let crowds = hasAddresses ? 1 : shown / 2
        let attacks: KeyValuePairs<Attack, Double> = [
            .cardTesting: 0.6 * crowds * attackFactor, .ring: 1.4 * crowds,
            .stuffedAccounts: 0.7 * crowds * attackFactor,
            .loudTakeover: 3 * attackFactor,
            .quietTakeover: 4 * shown * attackFactor, .quickRepeats: (isShop ? 10 : 1) * quickRepeatFactor,
            .newPayee: kind == .transfers ? 25 : 0, .cardTestingThroughProxies: isShop ? 0.6 * attackFactor : 0,
        ]
        let lookAlikes: KeyValuePairs<LookAlike, Double> = [
            .sale: 1, .venue: 3, .family: 14, .kiosk: 0.5, .newPhone: 35, .holiday: 10, .afterthought: 15,
            .campus: 0.6 * shop, .ticketDrop: 0.6 * shop, .renewal: 0.8 * shop, .trialEnd: 0.3 * shop,
            .returningGuest: 15 * shop, .refund: 20 * shop,
            .household: 20 * detailed, .workplace: 5 * detailed, .locker: 2 * detailed, .owner: 3 * detailed,
        ]
        var payments: [GeneratedPayment] = []
        func each(_ rate: Double) -> Range<Int> { 0..<random.poisson(rate * perDay / 10_000) }
        for _ in each(kind == .issuer ? 8 : 1) { payments += stage.playSpree(on: midnight) }
        for _ in each(3) { payments += stage.playCashOut(on: midnight) }
        for (attack, rate) in attacks {
            for _ in each(rate) {
                var scene = stage.play(attack, on: midnight)
                if random.chance(0.25) { for place in scene.indices { scene[place].ruling = .block } }
                payments += scene
            }
        }
        for pattern in Stage.patternsWithDetails {
            for _ in each(1.5 * detailed) { payments += stage.play(pattern, on: midnight) }
        }
        for (lookAlike, rate) in lookAlikes { for _ in each(rate) { payments += stage.play(lookAlike, on: midnight) } }
        return payments
    }

    /// Issuers refuse stolen cards more often. Some businesses send only the attempts that went through.
    private mutating func withDeclines(_ payments: [GeneratedPayment]) -> [GeneratedPayment] {
        guard random.chance(0.6) else { return payments }
        let share = random.wide(0.02...0.3)
        let fraudShare = share * random.uniform(1.0...2.5)
        let testShare = random.uniform(0.5...0.95)
        return payments.flatMap { payment -> [GeneratedPayment] in
            guard payment.mayBeDeclined else { return [payment] }
            let chance = payment.pattern == .cardTesting ? testShare : payment.isFraud ? fraudShare : share
            return payment.ruling == .approve && random.chance(chance) ? stage.decline(payment) : [payment]
        }
    }

    /// As this business sends it.
    private mutating func reported(_ payment: GeneratedPayment) -> GeneratedPayment {
        var payment = payment
        if devices != .ids { payment.device = devices == .none ? nil : payment.device.map { $0 % 61 % 23 } }
        if !hasAddresses { payment.address = nil }
        if !hasCountries { payment.country = 0 }
        if let labelTime { payment.labelledAtMicroseconds = payment.occurredAtMicroseconds + labelTime }
        return payment
    }
}

extension GeneratedPayment {
    /// False if its scene has settled that.
    var mayBeDeclined: Bool {
        kind == .payment && !isDeclined && pattern != .cardTestingThroughProxies && lookAlike?.isCrowd != true
            && lookAlike != .trialEnd && lookAlike != .refund
    }
}
