import Basics
import Detection
import Testing

@Suite("A merchant's first-time customers")
struct NewcomerTests {
    private static let start = 20 * Span.day
    private var profiles = Profiles()
    private var reviews = 0

    /// One newcomer an hour, for twenty days.
    init() {
        for hour in 0..<Int64(480) {
            profiles.apply(event(user: UInt64(1 + hour), amount: 40_00, atSeconds: hour * Span.hour))
        }
    }

    private func newcomer(_ number: Int64, amount: Int64 = 1_00) -> PaymentEvent {
        event(user: UInt64(1_000 + number), amount: amount, atSeconds: Self.start + 5 * number)
    }

    private func outcome(of payment: PaymentEvent) -> RuleOutcome {
        let rules = RuleProgram.standard
        return rules.outcome(rules.context(for: payment, profiles.observe(payment), lists: ValueLists()).context)
    }

    /// Judges by the standard rules, and reports the outcome of what they don't block. Returns the blocked numbers.
    private mutating func blocked(of numbers: Range<Int64>, isDeclined: (Int64) -> Bool) -> [Int64] {
        numbers.filter { number in
            let payment = newcomer(number)
            let outcome = outcome(of: payment)
            let isBlocked = outcome.blocks
            if outcome.reviews, !isBlocked { reviews += 1 }
            profiles.apply(payment, nil, isBlocked ? .block : .approve)
            if !isBlocked, isDeclined(number) {
                profiles.apply(OutcomeEvent(PaymentFacts(payment), becomes: payment.declined))
            }
            return isBlocked
        }
    }

    @Test mutating func `a test is blocked, although blocked attempts get no outcome`() {
        #expect(blocked(of: 0..<300) { $0 % 5 != 0 }.count >= 250)
        #expect(
            profiles[.merchantNewcomerDeclineShare, of: newcomer(301, amount: 40_00)] == 0, "other amounts are apart")
        #expect(
            profiles[.merchantNewcomerSurge, of: event(user: 1, atSeconds: Self.start + 1_600)] == FeatureVector.unknown
        )
    }

    @Test mutating func `and reviewed while its blocks lower the share of declines`() {
        let blocks = blocked(of: 0..<300) { $0 % 5 >= 2 }.count
        #expect(blocks < 240)
        #expect(blocks + reviews >= 240)
    }

    @Test(arguments: [(Int64(11_00), false), (8_00, true)])
    mutating func `cheap tickets on one network pass, down to 10 EUR`(cents: Int64, isSuspect: Bool) {
        for number in Int64(0)..<7 { profiles.apply(newcomer(number, amount: cents).from(ip: 9)) }
        let reasons = outcome(of: newcomer(7, amount: cents).from(ip: 9)).reasons
        #expect(reasons.contains { $0.code == "crowd_on_network" } == isSuspect)
    }

    @Test(arguments: [
        (Int64(3_00), PaymentOutcome?.some(.authorised), false), (3_00, nil, true), (1_00, .authorised, true),
    ])
    mutating func `cheaper ones pass if they are reported as authorised`(
        cents: Int64, reported: PaymentOutcome?, isTest: Bool
    ) {
        for number in Int64(0)..<30 {
            var payment = newcomer(number, amount: cents).from(ip: 9)
            profiles.apply(payment)
            let before = PaymentFacts(payment)
            payment.outcome = reported
            profiles.apply(OutcomeEvent(before, becomes: payment))
        }
        let last = outcome(of: newcomer(30, amount: cents).from(ip: 9))
        #expect(last.blocks == isTest)
        #expect(last.reasons.isEmpty != isTest)
    }

    @Test func `an authorisation counts the same with its payment and later`() {
        var payment = newcomer(0, amount: 3_00)
        var later = profiles
        later.apply(payment)
        let before = PaymentFacts(payment)
        payment.outcome = .authorised
        later.apply(OutcomeEvent(before, becomes: payment))
        var atOnce = profiles
        atOnce.apply(payment)
        for each in [later, atOnce] {
            #expect(each[.merchantNewcomerAuthorisedShare, of: newcomer(1, amount: 3_00)] == 0.5)
        }
    }

    @Test mutating func `a sale is not blocked`() {
        #expect(blocked(of: 0..<300) { $0 % 3 == 0 }.isEmpty)
        #expect(profiles[.merchantNewcomerSurge, of: newcomer(301)] > 100)
    }

    @Test mutating func `a wrong block ends by itself`() {
        #expect(1...60 ~= blocked(of: 0..<300) { $0 < 6 }.count + 1)
        #expect(blocked(of: 300..<400) { _ in false }.isEmpty)
    }

    @Test mutating func `nor is a sale during an outage`() {
        for user in UInt64(1)...3 { profiles.apply(event(user: user, amount: 40_00, atSeconds: Self.start).declined) }
        #expect(blocked(of: 0..<50) { _ in true }.isEmpty)
    }

    @Test(arguments: [true, false])
    mutating func `guests who try the same card again show an outage too`(isSameCard: Bool) {
        for attempt in UInt64(0)..<60 {
            let guest = 1 + attempt / 3
            let order = event(user: 0, amount: 1_00, device: guest, atSeconds: Self.start + Int64(attempt))
            profiles.apply(order.with(card: isSameCard ? guest : 1 + attempt).declined)
        }
        #expect((profiles[.merchantNewcomerDeclineShare, of: newcomer(20)] == 0) == isSameCard)
    }

    @Test(arguments: [(UInt64(3), Int64(1_00), true), (10, 1_00, false), (3, 40_00, false)])
    mutating func `one in five is enough for that, among their own amounts`(every: UInt64, cents: Int64, isOutage: Bool)
    {
        for guest in UInt64(1)...40 {
            let time = Self.start + 2 * Int64(guest)
            profiles.apply(event(user: 0, amount: 1_00, device: 100 + guest, atSeconds: time).declined)
            guard guest.isMultiple(of: every) else { continue }
            for second: Int64 in 0...1 {
                let order = event(user: 0, amount: cents, device: guest, atSeconds: time + second)
                profiles.apply(order.with(card: guest).declined)
            }
        }
        #expect((profiles[.merchantNewcomerDeclineShare, of: newcomer(20)] == 0) == isOutage)
    }

    @Test mutating func `a guest's retries are one newcomer`() {
        for second in 0..<Int64(6) {
            profiles.apply(event(user: 0, amount: 1_00, device: 7, atSeconds: Self.start + second).declined)
        }
        #expect(profiles[.merchantNewcomers, of: newcomer(9)] == 2)
    }
}
