import Basics
import Detection
import Ledger
import LedgerFixture
import Testing

@Suite struct `A change of the rates` {
    private static let rules = """
        version: 2
        counters: {spent: {by: user, sum: amount, in: EUR, where: label != fraud or not known(label), within: 30d}}
        rules: [{id: shown, when: "true", points: 0.1, reason: "spent {counters.spent}."}]
        """

    private func setYen(_ units: Double, _ business: Business) throws {
        business.now += 1_000_000
        try business.change(RegistryChange.putRates(OwnRates([CurrencyTag("JPY")!: units])))
        business.follower = try LedgerState(decoding: business.follower.encode(), configuration: LedgerConfiguration())
    }

    @Test(arguments: [ClusterVersion.v0_5, .v0_6])
    func `empties no counter, and each payment keeps the rate of its time`(foundedIn version: ClusterVersion) throws {
        let business = try Business(Self.rules, version: version)
        try setYen(100, business)
        business.now += 1_000_000
        let first = business.record(try business.transaction("currency=JPY amount=1000"))
        try business.post([first])
        try business.change(VersionChange(to: .v0_6))
        try setYen(200, business)
        #expect(business.follower.profiles.counters.nextFill == nil)
        #expect(try business.tell("currency=JPY amount=1000; amount=1").reasons.contains("spent 16.00 EUR."))
        try business.label(.fraud, first.id)
        #expect(try business.tell("amount=1").reasons.contains("spent 7.00 EUR."))
        #expect(business.agrees)
    }

    @Test func `before the first payment holds for the past too`() throws {
        let business = try Business(Self.rules)
        try setYen(100, business)
        #expect(try business.tell("late=9d currency=JPY amount=1000; amount=1").reasons.contains("spent 11.00 EUR."))
        #expect(business.agrees)
    }

    @Test func `is forgotten once no window reaches it`() throws {
        let business = try Business(Self.rules)
        try business.tell("1x")
        for month in 1...12 {
            business.now += 30 * 86_400_000_000
            try setYen(100 + Double(month), business)
        }
        let history = business.follower.registry.valueLists.rateHistory
        #expect(history.periods.map { $0.rates.unitsPerEuro(CurrencyTag("JPY")!) } == [108, 109, 110, 111, 112])
    }
}
