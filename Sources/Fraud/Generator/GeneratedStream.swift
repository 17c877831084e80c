import Basics
public import Detection
import Glibc

/// The first weeks of a simulated cluster. Clusters differ: in what their payments say, how much they are worth, when
/// and where people pay, and which frauds happen.
public struct GeneratedStream: Sendable, Equatable {
    public var options: GeneratorOptions
    public var days: Int
    /// Multiplies all amounts.
    public var priceLevel = 1.0
    /// How many hours later people pay than in the usual stream.
    public var delayHours = 0
    public var hasDevices = true
    /// Countries, currencies and channels. Without them all payments are in euros.
    public var hasPlaces = true
    /// Streams with different numbers have no users, merchants or devices in common.
    public var number: UInt64 = 0

    /// A stream like that of `redoubt simulate`.
    public init(options: GeneratorOptions, days: Int) {
        self.options = options
        self.days = days
    }

    /// Card issuers. The first is a usual one; the kinds of the others are drawn.
    public static func drawn(seed: UInt64, count: Int) -> [GeneratedStream] {
        precondition(count >= 1, "there is at least one stream")
        let usual = GeneratedStream(options: GeneratorOptions(seed: seed, users: 3_500), days: 50)
        return [usual] + (1..<count).map { GeneratedStream(seed: seed, number: UInt64($0)) }
    }

    /// What the model that ships learns from: businesses of every kind, and issuers whose frauds show in the order of
    /// payments.
    public static func allKinds(seed: UInt64) -> [[Payment]] {
        var random = SeededRandom(seed: seed)
        let businesses = repeatElement(GeneratedBusiness.Kind.allCases, count: 14).joined().map { kind in
            var stream = GeneratedStream(options: GeneratorOptions(seed: 0), days: random.uniform(25...50))
            var business = GeneratedBusiness(kind, seed: random.next())
            // These attacks cost more than their amounts, so the model should lean towards stopping them.
            business.attackFactor = 2
            business.quickRepeatFactor = 1.4
            stream.hasPlaces = business.hasCountries
            return stream.payments(business.payments(days: stream.days))
        }
        let wallets = (0..<8).map { _ in
            GeneratedWallet(seed: random.next()).events(days: 30).map {
                Payment(
                    event: $0.event, ruling: $0.ruling, pattern: $0.pattern,
                    labelledAtMicroseconds: $0.labelledAtMicroseconds)
            }
        }
        return businesses + wallets + drawn(seed: seed, count: 5).map { $0.payments() }
    }

    private init(seed: UInt64, number: UInt64) {
        var random = SeededRandom(seed: seed, stream: number)
        let users = random.uniform(300...700)
        options = GeneratorOptions(
            seed: random.next(), users: users, merchants: Int(Double(users) * exp(random.uniform(-2.0...1.5))),
            episodesPerThousandUsers: random.uniform(0.1...2.5))
        options.hasLastingFrauds = random.chance(0.8)
        options.roaming = random.chance(0.4) ? random.uniform(0.5...1.0) : 0
        options.activity = exp(random.uniform(-0.3...0.8))
        options.spread = random.uniform(0.4...1.0)
        days = random.uniform(20...60)
        priceLevel = exp(random.normal(0, 1.2))
        delayHours = random.uniform(0...23)
        hasDevices = random.chance(0.5)
        hasPlaces = random.chance(0.5)
        self.number = number
    }

    public struct Payment: Sendable {
        public let event: PaymentEvent
        public let ruling: Ruling
        public let pattern: FraudPattern?
        /// Nil: never.
        public let labelledAtMicroseconds: Int64?
    }

    /// In the order of time.
    public func payments() -> [Payment] {
        var generator = PaymentGenerator(options: options)
        return payments((0..<days).flatMap { _ in generator.nextDay() })
    }

    private func payments(_ generated: [GeneratedPayment]) -> [Payment] {
        generated.map { payment in
            Payment(
                event: event(of: payment), ruling: payment.ruling, pattern: payment.pattern,
                labelledAtMicroseconds: payment.labelledAtMicroseconds.map { $0 + hours(Double(delayHours)) })
        }
    }

    private func event(of payment: GeneratedPayment) -> PaymentEvent {
        let event = payment.event
        func own(_ key: UInt64) -> UInt64 { key ^ (number &* 0x9E37_79B9_7F4A_7C15) }
        let units = hasPlaces ? 1 : GeneratedCountry.all[payment.country].unitsPerEuro
        var seen = PaymentEvent(
            userKey: event.userKey == 0 ? 0 : own(event.userKey), merchantKey: own(event.merchantKey),
            deviceKey: hasDevices && event.deviceKey != 0 ? max(own(event.deviceKey), 1) : 0,
            amountMinor: max(1, Int64((Double(event.amountMinor) * priceLevel / units).rounded())),
            currency: hasPlaces ? event.currency : GeneratedCountry.all[0].currency, minorUnitExponent: 2,
            country: hasPlaces ? event.country : .unknown,
            channel: hasPlaces || event.isMerchantInitiated ? event.channel : 0,
            occurredAtMicroseconds: event.occurredAtMicroseconds + hours(Double(delayHours)))
        (seen.ipKey, seen.networkKey, seen.outcome) = (event.ipKey, event.networkKey, event.outcome)
        seen.detailKeys = event.detailKeys
        seen.kind = event.kind
        return seen
    }
}
