import Detection
import Testing

/// What is said of a payment in each situation.
@Suite struct FindingsTests {
    private static let day: Int64 = 86_400

    /// A payment at noon after 30 days of one payment a day, plus `seconds`.
    private static func now(
        merchant: UInt64 = 0, amount: Int64 = 20_00, currency: String = "EUR", country: String = "DE",
        device: UInt64 = 7, channel: PaymentChannel = .online, _ seconds: Int64 = 0
    ) -> PaymentEvent {
        event(
            merchant: merchant, amount: amount, currency: currency, country: country, device: device,
            channel: channel.rawValue, atSeconds: 30 * day + day / 2 + seconds)
    }

    /// 30 payments of 20 euros at three merchants.
    private static let usual: [PaymentEvent] = steps(30) { now(merchant: UInt64($0 % 3), ($0 - 30) * day) }

    private static func steps(_ count: Int64, _ payment: (Int64) -> PaymentEvent) -> [PaymentEvent] {
        (0..<count).map(payment)
    }

    private static let abroadAndHome = [now(merchant: 1, country: "FR"), now(device: 99, 540)]
    private static let tested: [PaymentEvent] =
        steps(3) { now(merchant: 10 + UInt64($0), amount: 1_00, 120 * $0) } + [now(merchant: 13, amount: 60_00, 600)]
    private static let rising: [PaymentEvent] = steps(4) {
        now(merchant: UInt64($0 % 3), amount: [15_00, 20_00, 27_00, 36_00][Int($0)], 300 * $0)
    }
    private static let chargedTwice = [now(merchant: 1), now(merchant: 1, amount: 21_00, 2400)]
    private static let transfers: [PaymentEvent] = steps(3) {
        now(merchant: UInt64($0), amount: 150_00 - 10_00 * $0, channel: .transfer, 1200 * $0)
    }
    private static let currencies = [
        now(currency: "USD"), now(merchant: 1, 600), now(merchant: 2, currency: "USD", 1200),
    ]

    /// The findings of the last payment.
    private func findings(_ events: [PaymentEvent], labels: [LabelEvent] = [], said: Set<Feature> = []) -> Findings {
        var profiles = Profiles()
        for event in events.dropLast() { profiles.take(event) }
        for label in labels { profiles.apply(label) }
        let last = events[events.count - 1]
        return Findings(
            last, profiles.observe(last), history: profiles[user: last.userKey]?.sequence ?? TokenSequence(), said: said
        )
    }

    private static let situations: [(payments: [PaymentEvent], sentences: [String])] = [
        ([now()], []),
        ([now(amount: 2_00)], []),
        ([now(amount: 280_00)], ["280.00 EUR, 14 times this customer's usual amount and the largest of 31 payments"]),
        (abroadAndHome, ["first payment from this device, 9 minutes after one from another country"]),
        (
            [now(merchant: 9, currency: "CHF", country: "CH", channel: .transfer)],
            [
                "first payment by transfer, from CH, in CHF and to this merchant",
                "to a merchant that nobody has paid before",
            ]
        ),
        (
            tested,
            [
                "3 small payments within 15 minutes before this one, as when a stolen card is tested",
                "60.00 EUR, 3.3 times this customer's usual amount and the largest of 34 payments",
                "first payment to this merchant, the 4th to a new one within 24 hours",
                "to a merchant that nobody has paid before",
            ]
        ),
        (
            rising,
            [
                "4 payments within 20 minutes, each larger than the one before",
                "36.00 EUR, 1.8 times this customer's usual amount and the largest of 34 payments",
            ]
        ),
        (chargedTwice, ["2nd payment to this merchant within 40 minutes, of a similar amount"]),
        (
            transfers,
            [
                "130.00 EUR, 5.9 times this customer's usual amount",
                "3rd unusually high payment within 1 day",
                "3 transfers within 45 minutes, all of similar amounts",
            ]
        ),
        (currencies, ["3 payments within 25 minutes, with 2 changes of currency"]),
        ([now(-30_000)], ["at 03:40 UTC, a time of day with hardly any of this customer's payments"]),
        ([now(73 * day)], ["first payment after a pause of 74 days"]),
    ]

    @Test(arguments: situations.indices)
    func aSituationHasItsSentences(index: Int) {
        let situation = Self.situations[index]
        #expect(findings(Self.usual + situation.payments).all.map(\.text) == situation.sentences)
    }

    @Test func aNewCustomerIsKnownByTheMerchant() {
        let first = event(user: 2, merchant: 1, amount: 612_00, atSeconds: 30 * Self.day)
        #expect(
            findings(Self.usual + [first]).all.map(\.text)
                == [
                    "first payment of this customer, 612.00 EUR to a merchant with 10 earlier payments and no known recent fraud"
                ])
        let second = event(user: 2, merchant: 1, amount: 612_00, atSeconds: 30 * Self.day + 7200)
        #expect(
            findings(Self.usual + [first, second]).all.map(\.text) == [
                "2nd payment of this customer, 2 hours after the first"
            ])
    }

    @Test func knownFraudsCountAgainstMerchantAndCustomer() {
        let frauds = [22, 25, 28].map { label(Self.usual[$0], .fraud) }
        #expect(
            findings(Self.usual + [Self.now(merchant: 1)], labels: frauds).all.map(\.text) == [
                "3 known frauds at this merchant within 5 weeks, 30 % of its payments",
                "3 known frauds from this device",
                "3 known frauds against this customer within 28 days",
            ])
    }

    @Test func whatNeedsNoMentionIsLeftOut() {
        let payment = Self.now(merchant: 9, amount: 280_00, device: 99)
        #expect(findings(Self.usual + [payment]).all.count == 3)
        #expect(
            findings(Self.usual + [payment], said: [.ratioToMean, .merchantIsNew, .newPayeeRank]).all.map(\.text)
                == ["first payment from this device"])
    }

    @Test func anOrdinaryPaymentIsDescribedByItsMerchant() {
        #expect(
            findings(Self.usual + [Self.now()]).ordinary.text
                == "20.00 EUR to a merchant with 10 earlier payments and no known recent fraud")
    }
}
