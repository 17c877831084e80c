import Basics
import Detection
import Testing

@Suite("Cards, addresses and refunds")
struct SharedDetailTests {
    private var profiles = Profiles()

    private func order(_ user: Int64, at seconds: Int64) -> PaymentEvent {
        event(user: UInt64(user + 1), device: UInt64(user + 1), atSeconds: seconds).with(address: 5)
    }

    @Test(arguments: [(Int64(600), true), (2 * Span.day, false)])
    mutating func `accounts that come together are a surge, and don't make a value public`(gap: Int64, isRing: Bool)
        throws
    {
        let orders = (1...30).map { order($0, at: $0 * gap) }
        for order in orders { profiles.apply(order) }
        profiles.apply(label(orders[20], .fraud))
        profiles = try Profiles(withRecords: profiles.encoded)
        let features = profiles.observe(order(31, at: 31 * gap)).features
        #expect(features[.addressUsers] == 31)
        #expect((features[.addressSurge] > 10) == isRing)
        #expect((features[.addressFraudShare] >= 0.125) == isRing)
    }

    @Test mutating func `old customers are no surge, and a dismissal ends one`() {
        for user in Int64(1)...20 { profiles.apply(event(user: UInt64(user + 1), device: UInt64(user + 1))) }
        for user in Int64(1)...20 { profiles.apply(order(user, at: 8 * Span.day)) }
        #expect(profiles[.addressSurge, of: order(21, at: 8 * Span.day)] == 1)
        for user in Int64(21)...30 { profiles.review(order(user, at: 8 * Span.day)) }
        #expect(profiles[.addressSurge, of: order(31, at: 8 * Span.day)] == 11)
        profiles.judge(order(30, at: 8 * Span.day), as: .legitimate)
        #expect(profiles[.addressSurge, of: order(31, at: 8 * Span.day)] == 0)
    }

    @Test mutating func `a customer's cards count for a week, also those that come with the outcome`() throws {
        for day in Int64(0)..<9 {
            let payment = event(atSeconds: day * Span.day)
            profiles.apply(payment)
            let paid = payment.with(card: UInt64(1 + day)).with(.authorised, code: nil)
            profiles.apply(OutcomeEvent(PaymentFacts(payment), becomes: paid))
        }
        profiles = try Profiles(withRecords: profiles.encoded)
        #expect(profiles[.userCards7d, of: event(atSeconds: 8 * Span.day + 9).with(card: 9)] == 7)
        #expect(profiles[.userCards7d, of: event(atSeconds: 12 * Span.day + 9).with(card: 99)] == 4)
    }

    private func refund(_ amount: Int64, user: UInt64 = 1) -> PaymentEvent {
        var refund = event(user: user, amount: amount, atSeconds: 99)
        refund.kind = .refund
        return refund
    }

    @Test mutating func `a refund is measured against what went through`() throws {
        profiles.apply(event(amount: 90_00))
        profiles.apply(event(amount: 500_00, atSeconds: 1).declined)
        #expect(profiles.take(refund(60_00))[.refundExcess] == 0)
        profiles = try Profiles(withRecords: profiles.encoded)
        #expect(profiles[.refundExcess, of: refund(50_00)] == 20)
        profiles.apply(OutcomeEvent(PaymentFacts(refund(60_00)), becomes: refund(60_00).declined))
        #expect(profiles[.refundExcess, of: refund(90_00)] == 0)
        #expect(profiles[.refundExcess, of: refund(90_00, user: 2)] == 90)
    }

    @Test mutating func `also beyond the last 32 payments, and a guest's is unknown if an account has used the card`() {
        for second in Int64(0)..<50 { profiles.apply(event(amount: 10_00, atSeconds: second).with(card: 3)) }
        #expect(profiles[.refundExcess, of: refund(500_00)] == 0)
        #expect(profiles[.refundExcess, of: refund(600_00)] == 100)
        #expect(profiles[.refundExcess, of: refund(90_00, user: 0).with(card: 3)] == FeatureVector.unknown)
        #expect(profiles[.refundExcess, of: refund(90_00, user: 0).with(card: 4)] == 90)
    }

    @Test mutating func `a guest's card and e-mail address keep the balance`() throws {
        let payment = event(user: 0, amount: 20_00).with(email: 5)
        profiles.apply(payment)
        profiles.apply(OutcomeEvent(PaymentFacts(payment), becomes: payment.with(card: 3, email: 5).authorised))
        profiles.apply(event(user: 0, amount: 900_00).with(card: 3, email: 5), nil, .block)
        profiles = try Profiles(withRecords: profiles.encoded)
        #expect(profiles[.refundExcess, of: refund(90_00, user: 0).with(card: 3)] == 70)
        #expect(profiles.take(refund(20_00, user: 0).with(card: 4, email: 5))[.refundExcess] == 0)
        #expect(profiles[.refundExcess, of: refund(20_00, user: 0).with(card: 6, email: 5)] == 20)
    }

    @Test(
        arguments: [
            ("Ann+shop@Example.org", "ann@example.org"), ("a.n.n+1+2@googlemail.com", "ann@gmail.com"),
            ("a.lee@example.org", "a.lee@example.org"), ("+ann@example.org", "+ann@example.org"), ("a+b", "a+b"),
        ])
    func `an address has one mailbox`(address: String, mailbox: String) {
        #expect(Mailbox.name(of: address) == mailbox)
    }

    @Test func `a mailbox is its own, whatever the text`() {
        var random = SeededRandom(1)
        let pieces = ["a", "B", ".", "+", "@", "é", "@gmail.com", "@googlemail.com"]
        for _ in 0..<5_000 {
            let text = (0..<random.below(8)).map { _ in pieces[random.below(pieces.count)] }.joined()
            let mailbox = Mailbox.name(of: text)
            #expect(Mailbox.name(of: mailbox) == mailbox && mailbox.utf8.count <= text.utf8.count, "\(text)")
        }
    }

    @Test mutating func `spellings share their frauds`() {
        func order(_ user: UInt64, spelling: UInt64) -> PaymentEvent {
            var order = event(user: user, atSeconds: Int64(user)).with(email: spelling)
            order.mailboxKey = 50
            return order
        }
        profiles.apply(order(2, spelling: 2))
        profiles.apply(label(order(2, spelling: 2), .fraud))
        #expect(profiles[.emailFrauds, of: order(3, spelling: 3)] == 1)
        #expect(profiles[.emailFrauds, of: order(3, spelling: 2)] == 1)
        #expect(profiles[.emailFrauds, of: event(user: 3, atSeconds: 3).with(email: 50)] == 1)
    }
}
