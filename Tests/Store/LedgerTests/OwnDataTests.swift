import Basics
import Detection
import Ledger
import Security
import Testing

/// References, countries, own fields, guests and other kinds of events.
@Suite struct OwnDataTests {
    private static let sections = """
        fields: {a: text, b: text, id: id, mail: email, n: number, yes: boolean, home: country, proxy: ip}
        lists: {nets: ip, names: text, bins: prefix, lands: country, people: user}
        """

    private static func rules(_ condition: String, counter: String = "{by: user, within: 1h}", reason: String = "r")
        -> String
    {
        "\(sections)\ncounters: {c: \(counter)}\nrules:\n  - id: r\n    decision: block\n    reason: '\(reason)'\n    when: '\(condition)'"
    }

    @Test(
        "a condition is true, false or unknown",
        arguments: [
            (#"fields.a == "ÄRGER""#, ".a=ärger", true), (#"fields.id == "A""#, ".id=a", false),
            ("fields.id == 007", ".id=007", true), ("fields.a != fields.b", ".a=x", nil),
            ("fields.a == fields.id", ".a=x .id=X", true),
            ("known(fields.a)", ".a=", false), ("fields.n > -1.5", ".n=-1e0", true), ("fields.n > 0", ".n=0x10", nil),
            ("fields.yes == false", ".yes=No", true), ("fields.yes", "1x", nil),
            ("country == fields.home", ".home=276", true),
            ("fields.home in list lands", ".home=Iran", true), ("user == fields.id", ".id=u1", true),
            ("user in list people", "user_id=", false), ("known(user)", "user_id=", false),
            ("amount < 1", "kind=login", nil),
            ("ip == fields.proxy", "ip=192.0.2.7 .proxy=::ffff:c000:207", true),
            ("network(ip) == network(fields.proxy)", "ip=192.0.2.7 .proxy=192.0.2.200", true),
            (#"ip in ["0.0.0.0/0"]"#, "ip=2001:db8::1", false), ("ip in list nets", "ip=2001:DB8:0:1::9", true),
            ("ip in list nets", "ip=10.0.0.1", true), ("ip in list nets", "ip=10.0.0.2", false),
            ("ip in list nets", "1x", nil),
            (#"domain(fields.mail) == "b.org""#, ".mail=a@B.org", true),
            (#"domain(fields.mail) == "b""#, ".mail=b", nil),
            (#"fields.mail matches "*+*@b.*""#, ".mail=a+1@b.org", true),
            (#"fields.a matches "ab*ba""#, ".a=aba", false),
            (#"suffix(fields.a, 2) == "öü" and prefix(fields.a, 9) == fields.a"#, ".a=äöü", true),
            (#"fields.a contains " inc""#, ".a=zinc", false), ("merchant_name in list names", "1x", true),
            ("merchant in list bins", "merchant_id=LT12", true), ("amount % 1 == 0.99", "amount=19.99", true),
            ("amount % 0 == 0", "1x", nil), ("fields.n % 24 == -4", ".n=-4", true),
            ("abs(distance(52.52, 13.405, 48.8566, 2.3522) - 877.46) < 0.01", "1x", true),
            ("abs(distance(0, 0, 0, 180) - 20015.115) < 0.002", "1x", true), ("distance(91, 0, 0, 0) > 0", "1x", nil),
            ("outcome == authorized and outcome_code == 00", "outcome=authorised outcome_code=00", true),
        ] as [(String, String, Bool?)])
    func conditions(condition: String, story: String, truth: Bool?) throws {
        for (condition, fires) in [(condition, truth == true), ("not (\(condition))", truth == false)] {
            let business = try Business(Self.rules(condition))
            try business.list("nets", .ip, ["2001:db8::/32", "10.0.0.1"])
            try business.list("names", .text, ["CAFÉ"])
            try business.list("bins", .prefix, ["lt*", "411111"])
            try business.list("lands", .country, ["IR"])
            #expect(try (business.tell(story).decision == .block) == fires, "\(condition)")
        }
    }

    @Test(
        "rules that can't work are refused with the cause",
        arguments: [
            (rules("fields.mial == 1"), "did you mean mail?"),
            (rules("counters.other > 1"), "declare it under counters:"),
            (rules("c > 1"), "did you mean counters.c?"), (rules("fields.a == fail"), "a text in quotes"),
            (rules("fields.a > 1"), "has no order"), (rules("ip == 10.0.0.1"), "stands in quotes"),
            (rules("ip in list names"), "give it the kind ip"), (rules("label == fraud"), "a counter may read it"),
            (rules("kind == refnud"), "did you mean refund?"), (rules("true", reason: "{fields.n}"), "not encrypted"),
            (rules("true", counter: "{by: user, sum: fields.n, within: 1h}", reason: "{counters.c}"), "not encrypted"),
            (rules("fields.a matches fields.b"), "a pattern in quotes"),
            (rules("user_frauds_28d > 8"), "user_frauds_28d stops at 8"),
            (rules("device_users > 20"), "{by: device,"), (rules("network_linked_frauds > 20"), "{by: network(ip),"),
            (rules("high_count_14d > 300"), "within: 14d}"),
            (rules("70 < 2 * new_merchants_24h"), "stops at 33"),
            (rules("counters.c > 1", counter: "{by: user, within: 91d}"), "from 1m to 90d"),
            (rules("true", counter: "{by: user, within: 3600}"), "from 1m to 90d"),
            (rules("true", counter: "{within: 1h}"), "has no by"),
            (rules("true", counter: "{by: [user, ip, device], within: 1h}"), "one key or by a pair"),
            (rules("true", counter: "{by: user, sum: fields.a, within: 1h}"), "needs a number"),
            (rules("true", counter: "{by: user, where: count_1h > 1, within: 1h}"), "only the event itself"),
        ])
    func refusals(rules: String, cause: String) {
        let faults = RuleProgram.faults(in: rules, checksCodes: true).map(\.reason)
        #expect(faults.count == 1 && faults[0].contains(cause), "\(faults)")
    }

    @Test(arguments: ["no_exact_count", "no_budget", "blocked_by_hand"])
    func `only a stored rule may have the id of a later reason of the engine`(id: String) {
        let text = "rules: [{id: \(id), when: amount > 1, points: 0.5}]"
        #expect(RuleProgram.faults(in: text).isEmpty)
        #expect(RuleProgram.faults(in: text, checksCodes: true).first?.reason.contains("own reasons") == true)
    }

    @Test(
        "a time is compared only with times within its counter's window",
        arguments: [
            "counters.c > 7d": true, "counters.c >= 1d": true, "2d > counters.c": true,
            "fallback(counters.c, 0) / 1h > 24": true, "counters.c <= 1d": false, "counters.c < 1d": false,
            "counters.c > 23h": false, "fallback(counters.c, 9d) > 1d": false,
        ] as [String: Bool])
    func times(condition: String, isRefused: Bool) {
        for end in ["first", "last"] {
            let rules = Self.rules(condition, counter: "{by: user, since: \(end), within: 1d}")
            let faults = RuleProgram.faults(in: rules, checksCodes: true).map { $0.reason.contains("a longer within") }
            let expected: [Bool] = isRefused ? [true] : []
            #expect(faults == expected)
        }
    }

    @Test("any row of the language's words is refused or runs")
    func anyWords() throws {
        let values =
            #"fields.a fields.id fields.n fields.yes fields.home ip user merchant kind country amount counters.c 7 "x" "10.0.0.0/8" true DE ["a","b"] run_length"#
            .split(separator: " ")
        let signs = [
            "==", "!=", ">", "%", "+", "and", "contains", "matches", "in", "in list nets or", "in list lands or",
        ]
        var (random, compiled) = (SeededRandom(seed: 7), 0)
        func value() -> String {
            guard random.below(5) == 0 else { return String(values[random.below(values.count)]) }
            let name = ["known", "domain", "network", "prefix", "suffix", "fallback", "distance", ""][random.below(8)]
            return "\(name)(\((0...[0, 0, 1, 3][random.below(4)]).map { _ in value() }.joined(separator: ", ")))"
        }
        let business = try Business()
        for _ in 0..<3_000 {
            let rules = Self.rules(
                "\(value()) \(signs[random.below(signs.count)]) \(value())",
                counter: "{by: '\(random.below(3) == 0 ? value() : "user")', within: 1h}")
            guard (try? RuleProgram(yaml: rules, checksCodes: true)) != nil else { continue }
            compiled += 1
            try business.put(rules)
            try business.tell("kind=login user_id=; ip=10.0.0.1 .a=é@x .id=7 .n=7 .yes=1 .home=DE")
        }
        #expect(compiled > 15)
        #expect(business.agrees)
    }

    @Test(
        "a location names its country, or none",
        arguments: [
            "San Francisco, CA": nil, "Chicago, IL": nil, "Wilmington, DE": nil, "Atlanta, Georgia": nil,
            "Austin, TX": nil,
            "1 Main St, Denver, CO": nil, "Adelaide, SA": nil, "Gary, Ind": nil, "Rua Augusta, 40": nil, "": nil,
            "Toronto, CA": "CA", "Guelph, ON, CA": "CA", "CA": "CA", "Kiel, DE": "DE", "Tbilisi, Georgia": "GE",
            "Tehran, IRN": "IR", "Pyongyang, 408": "KP", "Tehran, Iran, Islamic Republic of": "IR",
            "Tehran, Iran (Islamic Republic of)": "IR", "Congo, The Democratic Republic of the": "CD",
            "Korea, Democratic People’s Republic of": "KP", "Vella, AND": "AD", "San Francisco, CA, USA": "US",
        ] as [String: String?])
    func countries(location: String, country: String?) { #expect(Country.ofLocation(location).code == country) }

    @Test("a body gives back all that it was given")
    func body() throws {
        let business = try Business()
        var login = try business.transaction(
            "kind=login user_id= location= reference=r outcome=declined outcome_code=51 .a=é")
        login.country = CountryTag("US")
        for transaction in [login, try business.transaction("ip=::1 .a=1"), try business.transaction("1x")] {
            let bytes = TransactionBody.encode(transaction, business.ledger.blindIndex)
            #expect(try bytes.withUnsafeBytes { try TransactionBody.decode($0) } == transaction)
            #expect(bytes[0] == (transaction.kind == nil && transaction.fields.isEmpty ? 1 : 2))
        }
    }

    @Test("a reference counts once, and a refused request keeps none")
    func references() throws {
        let business = try Business()
        let records = try ["reference=a", "reference=a", "reference=b", "reference=a amount=1", "reference=b amount=1"]
            .map { business.record(try business.transaction($0)) }
        try business.post([records[0]])
        #expect(try business.post([records[1]]) == .accepted([.duplicateOf(records[0].id)]))
        #expect(try business.post([records[2], records[3]]) == .referenceReused([records[3].id]))
        try business.post([records[4]])
        #expect(business.leader.transactionCount == 2 && business.agrees)
    }

    @Test("guests, other events and amounts of 0 make nothing usual")
    func profiles() throws {
        let business = try Business()
        try business.tell(
            "amount=0; 6x; 9x amount=0 device_id=d; 9x kind=login device_id=d location=Lyon,~FR; 3x user_id=")
        #expect(try business.tell("+3h kind=incoming amount=4000 merchant=Employer").decision == .approve)
        let profile = try #require(business.leader.profiles[user: business.ledger.blindIndex.index("u1", in: .user)])
        #expect((profile.count, profile.meanEuros, profile.deviceCount, profile.countries.count) == (16, 20, 0, 1))
        #expect(try business.recordCounts(.user) == [1] && business.agrees)
    }

    @Test("a challenge outranks a review, and gives way to a block")
    func challenge() throws {
        let business = try Business(
            """
            rules:
              - {id: a, when: amount > 25, decision: challenge}
              - {id: b, when: amount == 50, decision: review}
              - {id: c, when: amount == 90, points: 0.9}
            """)
        #expect(
            try [20, 30, 50, 90].map { try business.tell("amount=\($0)").decision } == [
                .approve, .challenge, .challenge, .block,
            ])
        let read = try LedgerState(decoding: business.leader.encode(), configuration: LedgerConfiguration())
        #expect(read.activity?.payments(per: .hour, through: business.now).payments.last?.challenge == 2)
    }
}
