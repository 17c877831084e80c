import Basics
import Detection
import Testing

extension PaymentEvent {
    var declined: PaymentEvent { with(.declined, code: nil) }
    var authorised: PaymentEvent { with(.authorised, code: nil) }
}

extension Profiles {
    mutating func report(_ outcome: PaymentOutcome, of payment: PaymentEvent, _ ruling: Ruling = .approve) {
        apply(OutcomeEvent(PaymentFacts(payment, ruling), becomes: payment.with(outcome, code: nil)))
    }

    mutating func confirm(_ payment: PaymentEvent, _ ruling: Ruling = .approve) {
        apply(LabelEvent(payment: payment, verdict: .fraud, labelledAtMicroseconds: newYear, ruling: ruling))
    }
}

@Suite("What became of a payment")
struct CourseTests {
    private static let day: Int64 = 86_400

    /// A customer who has paid 10 EUR from device 1 in Germany on ten days.
    private func regular() -> Profiles {
        var profiles = Profiles()
        for day in Int64(-10)..<0 { profiles.apply(event(country: "DE", device: 1, atSeconds: day * Self.day)) }
        return profiles
    }

    @Test(
        arguments: [
            (Ruling.approve, nil, Course.wentThrough), (.review, nil, .wentThrough), (.block, nil, .stopped),
            (.challenge, nil, .waiting), (.block, .authorised, .wentThrough), (.challenge, .authorised, .wentThrough),
            (.approve, .declined, .declined), (.block, .declined, .declined),
            (.block.with(.observed), nil, .wentThrough),
            (.challenge.with(.imported), nil, .wentThrough), (.block.with(.imported), .declined, .declined),
            (.approve.with(.importedStopped), nil, .stopped), (.block.with(.importedWaiting), nil, .waiting),
            (.approve.with(.importedStopped), .authorised, .wentThrough),
        ] as [(Ruling, PaymentOutcome?, Course)])
    func `only a payment that went through teaches`(ruling: Ruling, outcome: PaymentOutcome?, course: Course) {
        var profiles = regular()
        let payment = event(merchant: 7, amount: 21_00, country: "FR", device: 2)
        profiles.apply(payment, nil, ruling)
        if let outcome { profiles.report(outcome, of: payment, ruling) }
        let next = profiles.observe(event(merchant: 7, country: "FR", device: 2, atSeconds: 60)).features
        let taught: Float = course == .wentThrough ? 1 : 0
        #expect(Course(ruling, outcome) == course)
        #expect([next[.deviceIsNew], next[.countryIsNew], next[.merchantIsNew]].allSatisfy { $0 == 1 - taught })
        #expect(next[.usualAmount] == 10 + taught)
        #expect(next[.merchantPayments] == taught)
        #expect(next[.count1h] == 2)
    }

    @Test(arguments: [3, 40] as [Int64])
    func `a late decline leaves what later payments have taught`(later: Int64) {
        var profiles = regular()
        let payments = (0...later).map { event(country: "FR", device: 2, atSeconds: 3_600 * $0) }
        for payment in payments { profiles.apply(payment) }
        profiles.report(.declined, of: payments[0])
        let next = profiles.observe(event(country: "FR", device: 2, atSeconds: 5 * Self.day)).features
        #expect(next[.deviceIsNew] == 0 && next[.countryIsNew] == 0)
    }

    @Test func `a merchant's share of fraud is that of the payments that went through`() {
        var profiles = Profiles()
        for number in UInt64(1)...100 {
            let payment = event(user: number, atSeconds: Int64(number))
            let ruling: Ruling = number > 60 ? .block : .approve
            let sent = 21...60 ~= number ? payment.declined : payment
            profiles.apply(sent, nil, ruling)
            if number > 18 { profiles.confirm(sent, ruling) }
        }
        let next = profiles.observe(event(atSeconds: Self.day)).features
        #expect(next[.merchantPayments] == 20)
        #expect(next[.merchantFrauds28d] == 2)
        #expect(next[.merchantFraudShare7d] == 0.1)
        #expect(profiles[user: 100]?.knownFrauds == 1)
    }

    // MARK: Retries

    @Test(arguments: [0, 1, 2] as [UInt64])
    func `a model sees a retry as it saw the first attempt, of a guest, a regular and a newcomer`(user: UInt64) {
        var profiles = regular()
        let attempts = (0..<5).map { event(user: user, amount: 90_00, country: "DE", device: 2, atSeconds: 60 * $0) }
        let first = profiles.observe(attempts[0])
        for attempt in attempts.dropLast() {
            profiles.apply(attempt)
            profiles.report(.declined, of: attempt)
        }
        let last = profiles.observe(attempts[4])
        let same: [Feature] = [
            .count1h, .sum24h, .repeats1h, .highCount1d, .lastAmount, .ratioToMean, .deviceIsNew, .quickRepeatRank,
            .devicePayments, .deviceSurge, .deviceDeclineShare,
        ]
        for feature in same { #expect(last.modelFeatures[feature] == first.features[feature], "\(feature)") }
        #expect(last.token[TokenField.gap.rawValue] == first.token[TokenField.gap.rawValue])
        #expect(last.features[.devicePayments] == 4 && last.features[.deviceDeclineShare] == 1)
        guard user != 0 else { return }
        #expect([last.features[.count1h], last.features[.retries], last.features[.declines1h]] == [5, 4, 4])
    }

    @Test func `other amounts, other merchants and blocked attempts are no retries`() {
        var profiles = regular()
        profiles.apply(event(amount: 900_00).declined)
        profiles.apply(event(merchant: 7, amount: 200_00, atSeconds: 60).declined)
        profiles.apply(event(amount: 200_00, atSeconds: 120), nil, .block)
        let next = profiles.observe(event(amount: 200_00, atSeconds: 180)).modelFeatures
        #expect([next[.count1h], next[.retries], next[.declinedOrders24h]] == [4, 0, 2])
    }

    @Test(arguments: [(11, 1), (12, 13)] as [(Int64, Float)])
    func `endless retries all count`(declines: Int64, seen: Float) {
        var profiles = regular()
        for second in 0..<declines { profiles.apply(event(atSeconds: second).declined) }
        #expect(profiles.observe(event(atSeconds: 60)).modelFeatures[.count1h] == seen)
    }
}
