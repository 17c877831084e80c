import Basics
import Detection
import Ledger
import LedgerFixture
import Security
import TestSupport
import Testing

/// Money, lists and later facts, on a leader and a follower.
@Suite struct RuleLanguageTests {
    private static func showing(_ expression: String, _ counter: String = "sum: amount, in: JPY") -> String {
        """
        version: 2
        lists: {shops: merchant}
        counters: {c: {by: user, within: 90d, \(counter)}}
        rules: [{id: shown, when: "true", points: 0, reason: "is {\(expression)}."}]
        """
    }

    private static func rates(_ yen: Double) -> RegistryChange {
        .putRates(OwnRates([CurrencyTag("JPY")!: yen, CurrencyTag("USD")!: 1.25]))
    }

    @Test(arguments: [
        ("10_000 EUR", "currency=SEK amount=1", "110,000.00 SEK"), ("10_000 EUR", "kind=login", "10,000.00 EUR"),
        ("2 * 5 USD + 1 EUR", "1x", "9.00 EUR"), ("amount / 1 EUR", "currency=USD amount=50", "40"),
        ("100 EUR - amount", "currency=USD amount=25", "100.00 USD"), ("4 EUR|number", "currency=USD amount=1", "5"),
        ("counters.c", "currency=JPY amount=500; amount=10", "2,500 JPY"),
        ("counters.c", "amount=10; currency=JPY amount=500; kind=login", "2,500 JPY"),
        ("amount + counters.c", "amount=10", "4,000 JPY"), ("counters.c - 1 EUR", "1x; kind=login", "3,800 JPY"),
        ("sum_1h|money", "2x currency=USD amount=50", "80.00 EUR"),
        ("sum_24h|money", "currency=USD amount=50; currency=JPY amount=400", "42.00 EUR"),
        ("device_users|number", "15x user_id=u# device_id=d", "12"),
        ("local_hour('Europe/Berlin')", "1x", "1"), ("local_hour('Europe/Berlin')", "+180d", "2"),
        ("local_hour('America/St_Johns')", "+31m", "21"), ("local_hour('Asia/Kolkata')", "+31m", "6"),
    ])
    func values(expression: String, story: String, value: String) throws {
        let business = try Business(Self.showing(expression))
        try business.change(Self.rates(200))
        business.follower = try LedgerState(decoding: business.follower.encode(), configuration: LedgerConfiguration())
        let reasons = try business.tell(story).reasons
        #expect(reasons.contains("is \(value)."))
        #expect(business.agrees)
    }

    @Test func aCounterBeginsAgainOnlyWhenWhatItReadsChanges() throws {
        let business = try Business(Self.showing("counters.c", "sum: amount, in: JPY, where: merchant in list shops"))
        let key = business.ledger.blindIndex.merchant(name: "Kiosk")
        let entry = ListedValue(key: key, keys: [key], sealed: [])
        try business.change(RegistryChange.putList(name: "shops", kind: .merchant, description: "", values: [entry]))
        try business.tell("merchant=Kiosk merchant_id=7 amount=1")
        try business.list("others", .merchant, ["x"])
        #expect(try business.tell("1x").reasons.contains("is 170 JPY."))
        #expect(business.agrees)
        try business.change(Self.rates(100))
        #expect(business.follower.profiles.counters.nextFill == nil)
        try business.change(RegistryChange.deleteList(name: "shops"))
        #expect(business.follower.profiles.counters.nextFill?.filling.revision == business.leader.registry.revision)
    }

    @Test(arguments: seeds(4) as [UInt64])
    func laterFactsGiveTheSameCountsInAnyOrder(seed: UInt64) throws {
        let open = "where: not known(outcome) or outcome == authorised"
        let definitions = [
            "since: first, \(open)", "since: last, \(open)", "since: last, where: label == fraud",
            "sum: amount, in: SEK, \(open)", "sum: amount / 7 EUR, \(open)", "distinct: merchant, \(open)",
            "sum: amount, in: USD, reset: outcome == authorised", "sum: amount, in: EUR, where: label == fraud",
        ]
        let counters = definitions.enumerated().map { "c\($0): {by: user, within: 1h, \($1)}" }.joined(separator: ", ")
        var results: [[UInt64]] = []
        for order in 1...3 as ClosedRange<UInt64> {
            var random = SeededRandom(seed: seed)
            let business = try Business("version: 2\ncounters: {\(counters)}\nrules: []")
            var records: [ProposedRecord] = []
            for _ in 0..<60 {
                business.now += 1_000 * Int64(random.below([1, 900, 20_000, 900_000][random.below(4)]))
                records.append(
                    business.record(
                        try business.transaction("merchant=m\(random.below(9)) amount=\(random.below(9_999))e-2")))
            }
            try business.post(records)
            let isBad = records.map { _ in random.below(2) == 0 }
            var shuffle = SeededRandom(seed: order)
            for index in records.indices.shuffled(using: &shuffle) {
                if shuffle.below(2) == 0 { try business.label(isBad[index] ? .legitimate : .fraud, records[index].id) }
                try business.report(isBad[index] ? .declined : .authorised, of: records[index].id)
                try business.label(isBad[index] ? .fraud : .legitimate, records[index].id)
            }
            #expect(business.agrees)
            let profiles = try LedgerState(decoding: business.follower.encode(), configuration: LedgerConfiguration())
                .profiles
            let times = records.map(\.occurredAtMicroseconds)
            var all: [UInt64] = []
            for time in times + times.map({ $0 + 3_600_001_000 }) {
                let values = profiles.counters.entries.indices.map {
                    profiles.value(ofCounter: $0, for: records[0].userKey, at: time)
                }
                let seen = times.indices.filter { 0...3_600_000_000 ~= time - times[$0] }
                let wanted = [seen.first { !isBad[$0] }, seen.last { !isBad[$0] }, seen.last { isBad[$0] }]
                let seconds = wanted.map { $0.map { Double((time - times[$0]) / 1_000) / 1_000 } }
                try #require(values.prefix(3).map { $0.isNaN ? nil : $0 } == seconds)
                all += values.map(\.bitPattern)
            }
            results.append(all)
        }
        #expect(Set(results).count == 1)
    }
}
