import Basics
import Detection
import Testing

@Suite("Who is a stranger")
struct StrangerTests {
    private var profiles = Profiles()

    /// The strangers that the last of these payments meets on its network.
    private mutating func strangers(after payments: [PaymentEvent]) -> Float {
        payments.map { profiles.take($0)[.networkStrangers] }.last!.rounded()
    }

    @Test mutating func `a guest with one card and device is one`() {
        let orders = (1...4).map { event(user: 0, amount: 10_00 * $0, device: 7, atSeconds: $0).from(ip: 9) }
        #expect(strangers(after: orders.map { $0.with(card: 3) }) == 1)
    }

    @Test mutating func `a guest with ever new cards is many`() {
        let orders = (1...6).map { event(user: 0, amount: 10_00 * $0, device: 7, atSeconds: $0).from(ip: 9) }
        #expect(strangers(after: orders.map { $0.with(card: UInt64($0.amountMinor), email: 5) }) == 6)
    }

    @Test(arguments: [(false, Float(1)), (true, 7)])
    mutating func `without a card the e-mail address counts, until the declines`(areDeclined: Bool, expected: Float) {
        let orders = (1...10).map { event(user: 0, amount: 10_00 * $0, device: 7, atSeconds: $0).from(ip: 9) }
        #expect(strangers(after: orders.map { (areDeclined ? $0.declined : $0).with(email: 5) }) == expected)
    }

    @Test(
        arguments: [
            (14_99, 14_99, 20, 0, true), (14_99, 21_50, 30, 0, true), (0, 14_99, 3, 0, true),
            (14_99, 14_99, 30, 8, true), (0, 14_99, 3, 8, true),
            (14_99, 21_50, 20, 0, false), (14_99, 15_09, 20, 8, false), (14_99, 21_50, 30, 8, true),
            (14_99, 14_99, 0, 0, false),
        ] as [(Int64, Int64, Int64, UInt64, Bool)])
    mutating func `a customer who pays as before is none`(
        first: Int64, second: Int64, days: Int64, device: UInt64, isRenewal: Bool
    ) {
        let users = UInt64(2)...21
        for user in users { profiles.apply(event(user: user, amount: first, device: 100 + user)) }
        let later = users.map {
            event(user: $0, amount: second, device: device, atSeconds: days * Span.day + 9).from(ip: 9)
        }
        #expect(profiles[.isRenewal, of: later[0]] == (isRenewal ? 1 : 0))
        #expect(strangers(after: later) == (isRenewal ? 0 : 20))
    }

    @Test mutating func `nor are customers whom one device charges the same on no usual day`() {
        let users = UInt64(2)...21
        for user in users { profiles.apply(event(user: user, amount: 14_99, device: 100 + user)) }
        let later = users.map { event(user: $0, amount: 14_99, device: 8, atSeconds: 42 * Span.day).from(ip: 9) }
        #expect(profiles[.isRenewal, of: later[0]] == 0, "it may be one thief")
        #expect(strangers(after: later) == 1)
    }

    @Test mutating func `a declined payment is not renewed`() {
        profiles.apply(event(device: 7).declined)
        #expect(profiles[.isRenewal, of: event(atSeconds: 30 * Span.day).from(ip: 9)] == 0)
    }

    @Test mutating func `the merchant's server is no origin`() {
        profiles.apply(event(device: 7))
        let channel = PaymentChannel.merchantInitiated.rawValue
        let features = profiles.take(event(device: 8, channel: channel, atSeconds: 5).from(ip: 9))
        for feature in [Feature.networkStrangers, .deviceStrangers, .deviceIsNew, .merchantNewcomers] {
            #expect(features[feature] == FeatureVector.unknown, "\(feature)")
        }
        #expect(features[.isRenewal] == 1)
        #expect(profiles[.ipPayments, of: event(user: 2, atSeconds: 6).from(ip: 9)] == 0)
        #expect(profiles[.deviceIsNew, of: event(device: 8, atSeconds: 6)] == 1)
    }
}
