import Basics
import Detection

/// 2026-01-01 00:00 UTC.
let newYear: Int64 = 1_767_225_600_000_000

func event(
    user: UInt64 = 1, merchant: UInt64 = 100, amount: Int64 = 10_00, currency: String = "EUR", exponent: UInt8 = 2,
    country: String? = nil, device: UInt64 = 0, channel: UInt8 = 0, atSeconds seconds: Int64 = 0
) -> PaymentEvent {
    PaymentEvent(
        userKey: user, merchantKey: merchant, deviceKey: device, amountMinor: amount, currency: CurrencyTag(currency)!,
        minorUnitExponent: exponent, country: country.map { CountryTag($0)! } ?? .unknown, channel: channel,
        occurredAtMicroseconds: newYear + seconds * 1_000_000)
}

/// In seconds.
enum Span {
    static let hour: Int64 = 3_600
    static let day: Int64 = 86_400
}

extension PaymentEvent {
    /// From an IP address, which is its own network.
    func from(ip: UInt64) -> PaymentEvent {
        var event = self
        event.ipKey = ip
        event.networkKey = ip
        return event
    }

    func with(card: UInt64 = 0, email: UInt64 = 0, address: UInt64 = 0) -> PaymentEvent {
        var event = self
        event.detailKeys = [card, email, address]
        return event
    }
}

/// The profile of the user of all `events` after them.
func profile(_ events: [PaymentEvent]) -> UserProfile {
    var profiles = Profiles()
    for event in events { profiles.apply(event) }
    return events.first.flatMap { profiles[user: $0.userKey] } ?? UserProfile()
}

func label(_ payment: PaymentEvent, _ verdict: Verdict, previous: Verdict? = nil) -> LabelEvent {
    LabelEvent(payment: payment, verdict: verdict, previous: previous, labelledAtMicroseconds: newYear)
}

extension Profiles {
    /// Observes the payment and applies it.
    @discardableResult
    mutating func take(_ event: PaymentEvent) -> FeatureVector {
        let observation = observe(event)
        apply(event, observation.token)
        return observation.features
    }

    /// An analyst's verdict on an alert that has shown what speaks against its customer.
    mutating func judge(_ payment: PaymentEvent, as verdict: Verdict?, previous: Verdict? = nil) {
        let ruling = Ruling.review.with(.clearable)
        apply(
            LabelEvent(
                payment: payment, verdict: verdict, previous: previous, labelledAtMicroseconds: 0, ruling: ruling))
    }

    mutating func review(_ payment: PaymentEvent) { apply(payment, nil, Ruling.review.with(.clearable)) }

    subscript(feature: Feature, of event: PaymentEvent) -> Float { observe(event).features[feature] }

    /// With the records.
    var encoded: [UInt8] {
        var writer = ByteWriter()
        encode(into: &writer)
        records.encoded.withUnsafeBytes { writer.writeBlock($0) }
        return writer.bytes
    }

    init(withRecords bytes: [UInt8]) throws {
        self = try bytes.withUnsafeBytes {
            var reader = ByteReader($0)
            var profiles = try Profiles(from: &reader)
            var block = ByteReader(try reader.readBlock())
            try profiles.records.decode(from: &block)
            return profiles
        }
    }
}

extension Records {
    var encoded: [UInt8] {
        var writer = ByteWriter()
        encode(into: &writer)
        return writer.bytes
    }
}

extension SeededRandom {
    init(_ seed: UInt64) { self.init(seed: seed) }

    mutating func below(_ bound: Int) -> Int { next(below: bound) }

    /// About normal, mean 0, deviation 1: twelve draws' sum.
    mutating func nextNormal() -> Float { Float((0..<12).reduce(-6.0) { sum, _ in sum + nextUnit() }) }
}
