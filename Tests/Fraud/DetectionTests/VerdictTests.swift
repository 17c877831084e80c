import Basics
import Detection
import Testing

@Suite("What a verdict does to later payments")
struct VerdictTests {
    private var profiles = Profiles()

    private mutating func defraud(_ payment: PaymentEvent) {
        profiles.apply(payment)
        profiles.apply(label(payment, .fraud))
    }

    @Test(arguments: [1, 0] as [UInt64])
    mutating func `legitimate clears this customer of others' frauds, until it is taken back`(owner: UInt64) throws {
        defraud(event(user: 9, device: 9).with(card: 30, email: 5))
        let order = event(user: owner, device: 1, atSeconds: 10).with(card: 31, email: 5)
        let next = event(user: owner, device: 1, atSeconds: 20).with(card: 31, email: 5)
        profiles.review(order)
        #expect(profiles[.emailFrauds, of: next] == 1)
        profiles.judge(order, as: .legitimate)
        profiles = try Profiles(withRecords: profiles.encoded)
        #expect(profiles[.emailFrauds, of: next] == 0)
        #expect(profiles[.cardFrauds, of: next.with(card: 30, email: 5)] == 1, "another stolen card")
        #expect(profiles[.emailFrauds, of: event(user: owner * 3, device: 3, atSeconds: 20).with(email: 5)] == 1)
        profiles.judge(order, as: nil, previous: .legitimate)
        #expect(profiles[.emailFrauds, of: next] == 1)
    }

    @Test mutating func `a guest is cleared on other devices too, with the same card`() {
        defraud(event(user: 0, device: 9).with(card: 30, email: 5))
        let order = event(user: 0, device: 11, atSeconds: 10).with(card: 31, email: 5)
        profiles.review(order)
        let next = event(user: 0, device: 12, atSeconds: 20)
        #expect(profiles[.emailFrauds, of: next.with(card: 31, email: 5)] == 1)
        profiles.judge(order, as: .legitimate)
        #expect(profiles[.emailFrauds, of: next.with(card: 31, email: 5)] == 0)
        #expect(profiles[.emailFrauds, of: next.with(card: 32, email: 5)] == 1)
    }

    @Test mutating func `and of the frauds on a device, also when others come between`() {
        defraud(event(user: 9, device: 1))
        let order = event(device: 1, atSeconds: 10)
        profiles.review(order)
        profiles.judge(order, as: .legitimate)
        for user in [4, 1, 3] as [UInt64] { profiles.apply(event(user: user, device: 1, atSeconds: 20)) }
        #expect(profiles[.deviceFrauds, of: event(device: 1, atSeconds: 30)] == 0)
        #expect(profiles[.deviceFrauds, of: event(user: 4, device: 1, atSeconds: 30)] == 1)
    }

    @Test mutating func `a verdict from before the report clears nobody`() {
        let order = event(device: 1).with(address: 5)
        profiles.apply(order, nil, .review)
        profiles.apply(LabelEvent(payment: order, verdict: .legitimate, labelledAtMicroseconds: 0, ruling: .review))
        defraud(event(user: 9, atSeconds: 10).with(address: 5))
        #expect(profiles[.addressFrauds, of: event(device: 1, atSeconds: 20).with(address: 5)] == 1)
    }

    @Test(arguments: [(Int64(8), Float(0)), (2, 1)])
    mutating func `the old owner of an e-mail address needs none`(days: Int64, frauds: Float) {
        profiles.apply(event(device: 1).with(email: 5))
        defraud(event(user: 9, atSeconds: days * Span.day).with(email: 5))
        #expect(profiles[.emailFrauds, of: event(device: 1, atSeconds: 9 * Span.day).with(email: 5)] == frauds)
        #expect(profiles[.emailFrauds, of: event(device: 2, atSeconds: 9 * Span.day).with(email: 5)] == 1)
    }

    @Test(
        arguments: [
            (1, 1, 100, 1, 1), (1, 1, 200, 3, 1), (5, 1, 100, 1, 1),
            // An old customer at another merchant, the victim of a takeover, and its thief.
            (5, 1, 200, 1, 0), (5, 2, 100, 1, 0), (5, 2, 100, 3, 0), (5, 2, 200, 2, 1),
        ] as [(Int64, UInt64, UInt64, UInt64, Float)])
    mutating func `fraud counts against the account, unless it has been taken over`(
        earlier: Int64, deviceOfFraud: UInt64, merchant: UInt64, device: UInt64, counted: Float
    ) {
        for day in 0..<earlier { profiles.apply(event(device: 1, atSeconds: day * Span.day)) }
        defraud(event(device: deviceOfFraud, atSeconds: 10 * Span.day))
        let next = event(merchant: merchant, device: device, atSeconds: 200 * Span.day)
        #expect(profiles[.userOwnFrauds, of: next] == counted)
    }

    @Test mutating func `until a later alert is dismissed`() throws {
        defraud(event(device: 1))
        let order = event(device: 1, atSeconds: 10)
        profiles.review(order)
        profiles.judge(order, as: .legitimate)
        profiles = try Profiles(withRecords: profiles.encoded)
        #expect(profiles[.userOwnFrauds, of: event(device: 1, atSeconds: 20)] == 0)
        defraud(event(device: 1, atSeconds: 30))
        #expect(profiles[.userOwnFrauds, of: event(device: 1, atSeconds: 40)] == 1)
    }
}
