import Basics
import Detection
import Ledger
import Testing

/// `Business.tell` explains the stories.
@Suite struct AccountTests {
    private static let toMule = "channel=transfer merchant_id=mule"

    @Test(arguments: [
        (
            "failed_logins_1h == 1 and failed_logins_24h == 3",
            "2x kind=login declined; +2h kind=login outcome=declined; 1x"
        ),
        ("hours_since_change == 3", "kind=account_change; +1h kind=account_change declined; +2h kind=payout"),
        ("account_device_hours == 96", "kind=login device_id=a; +4d kind=payout device_id=a"),
        ("account_device_is_new", "device_id=a; +1d kind=login device_id=b declined; +9d kind=payout device_id=b"),
        ("payee_is_new and payouts_24h == 2", "3x kind=payout"),
        ("count_1h == 1 and user_payments == 0 and account_age_days > 0", "kind=payout; kind=incoming; 1x"),
        ("received_frauds == 1", "\(toMule) fraud; user_id=mule kind=incoming fraud; user_id=mule"),
        ("counterparty_received_fraud_share == 0.25", "3x \(toMule); \(toMule) fraud; \(toMule)"),
        ("counterparty_payments == 2 and counterparty_frauds == 1", "2x user_id=mule; user_id=mule fraud; \(toMule)"),
        ("counterparty.events == 3 and counters.events == 1", "3x user_id=mule kind=login; \(toMule)"),
        ("not known(counterparty.events) and not known(counterparty_payments)", "user_id=mule; merchant_id=mule"),
        ("card_users == 3 and card_frauds == 0", "3x user_id=u# .card_fingerprint=c"),
        ("device_frauds == 1", "kind=payout device_id=d fraud; user_id=other device_id=d"),
    ])
    func `rules read`(condition: String, story: String) throws {
        let business = try Business(
            "counters: {events: {by: user, within: 1d}}\nrules: [{id: it, when: \(condition), decision: review}]")
        #expect(try business.tell(story).decision == .review)
        #expect(business.agrees)
    }

    /// The story has the first part of each `<a|b>` for the attack, and the second for what looks like it.
    @Test(arguments: [
        ("mule_sends_money", "<3|90>x user_id=p# \(toMule); \(toMule) fraud; user_id=mule kind=payout"),
        ("mule_sends_money", "channel=<transfer|online> merchant_id=17 fraud; user_id=17 kind=payout"),
        ("transfer_to_mule", "<1|30>x user_id=p# \(toMule); 2x user_id=v# \(toMule) fraud; \(toMule)"),
        (
            "payout_from_new_device",
            "kind=payout device_id=a merchant=own; +9d kind=payout device_id=b merchant=<new|own>"
        ),
        ("payout_after_change", "device_id=a; +9d kind=account_change; kind=payout <|device_id=a>"),
        ("login_guessing", "kind=login device_id=a; +2d 10x kind=login declined; kind=login device_id=<b|a>"),
        ("login_stuffing_device", "9x kind=login user_id=u# device_id=d outcome=<declined|authorised>"),
        (
            "login_stuffing_network",
            "<1|60>x kind=login user_id=c# ip=192.0.2.1; 20x kind=login user_id=u# ip=192.0.2.# declined; kind=login ip=192.0.2.9"
        ),
        (
            "fraud_on_card",
            "user_id=a device_id=own; +2d user_id=a .card=c device_id=thief fraud; user_id=<b|a> .card=c device_id=own"
        ),
        ("fraud_on_email", "user_id= .email=Eve@a.example fraud; user_id= .email=<eve|ada>@a.example"),
        (
            "fraud_on_address",
            "40x user_id=c#; +9d <2|40>x user_id=c# .shipping_address=X; user_id=a .shipping_address=X fraud; .shipping_address=x"
        ),
        ("fraud_on_payee", "kind=payout merchant=thief fraud; kind=payout merchant=<thief|own>"),
        (
            "fraud_on_payee",
            "40x user_id=c#; +9d <1|40>x user_id=c# kind=payout; user_id=a kind=payout fraud; kind=payout"
        ),
    ])
    func `a standard rule stops the attack and spares its look-alike`(rule: String, story: String) throws {
        let attacked = try Business()
        let attack = try attacked.tell(story.replacing(/<(.*?)\|.*?>/) { $0.1 })
        #expect(attack.decision != .approve && attack.reasons.contains(rule), "\(attack)")
        #expect(attacked.agrees)
        let honest = try Business().tell(story.replacing(/<.*?\|(.*?)>/) { $0.1 })
        #expect(honest.decision == .approve, "\(honest)")
    }

    @Test func `blocked logins, which get no outcome, do not end the block`() throws {
        let story = "7x kind=login user_id=a# device_id=d declined; 100x kind=login user_id=b# device_id=d"
        #expect(try Business().tell(story).decision == .block)
    }

    @Test func `new accounts do not make a defrauded address look common, but dismissed alerts do`() throws {
        let start = "user_id=a .shipping_address=X fraud; 30x user_id=r# .shipping_address=X"
        let business = try Business()
        #expect(try business.tell(start).reasons.contains("fraud_on_address"))
        try business.tell("16x user_id=c#; user_id=d; user_id=e")
        try business.tell(
            "+9d 9x user_id=c1 .shipping_address=X legitimate; 7x user_id=c# .shipping_address=X legitimate")
        #expect(try business.tell("user_id=d .shipping_address=X legitimate").decision == .review)
        #expect(try business.tell("user_id=e .shipping_address=X").decision == .approve)
        #expect(business.agrees)
    }

    @Test func `addresses that come with outcomes do not hide a fraud either`() throws {
        let business = try Business()
        try business.tell("user_id=a .shipping_address=X fraud")
        for number in 0..<12 {
            let payment = business.record(try business.transaction("user_id=r\(number)"))
            try business.post([payment])
            let fields = OwnFields([OwnFields.Field("shipping_address", "X")])
            try business.report(.authorised, fields: fields, of: payment.id)
        }
        #expect(try business.tell("user_id=b .shipping_address=X").reasons.contains("fraud_on_address"))
    }

    @Test func `a dismissed payout clears a seller until the next fraud`() throws {
        let business = try Business()
        let payout = "user_id=mule kind=payout"
        #expect(try business.tell("\(Self.toMule) fraud; \(payout) legitimate").decision == .review)
        #expect(try business.tell(payout).decision == .approve)
        #expect(try business.tell("user_id=v \(Self.toMule) fraud; \(payout)").reasons.contains("mule_sends_money"))
        #expect(business.agrees)
    }

    @Test func `dismissing an alert from before the report clears no mule`() throws {
        let business = try Business()
        try business.tell("user_id=mule kind=login device_id=a; +9d kind=login")
        let payout = business.record(try business.transaction("user_id=mule kind=payout device_id=b"))
        try business.post([payout])
        try business.tell("\(Self.toMule) fraud")
        try business.label(.legitimate, payout.id)
        #expect(try business.tell("user_id=mule kind=payout").reasons.contains("mule_sends_money"))
    }

    @Test func `a guest's transfer says that its payee's count may be wrong`() throws {
        let business = try Business()
        try business.tell("user_id=mule")
        let rules = "counters: {n: {by: user, within: 1d}}\nrules: [{id: it, when: counterparty.n > 9, points: 1}]"
        try business.change(RegistryChange.putRules(text: rules, comment: "", restores: nil, expecting: nil))
        #expect(try business.tell("user_id= \(Self.toMule)").reasons.contains("no_exact_count"))
    }

    @Test func `a label that is taken back leaves the account as it was`() throws {
        let business = try Business()
        let transfer = business.record(try business.transaction(Self.toMule))
        let mule = business.record(try business.transaction("user_id=mule")).userKey
        try business.post([transfer])
        let before = try #require(business.leader.profiles[account: mule])
        try business.label(.fraud, transfer.id)
        #expect(business.leader.profiles[account: mule]?.receivedFrauds == 1)
        try business.label(nil, transfer.id)
        #expect(business.leader.profiles[account: mule] == before)
    }

    @Test func `a label does not bring back a payee who was erased`() throws {
        let business = try Business()
        let transfer = business.record(try business.transaction(Self.toMule))
        let mule = business.record(try business.transaction("user_id=mule")).userKey
        try business.post([transfer])
        try business.change(PrivacyChange.erase(request: 1, userKeys: [mule], payments: 0))
        try business.label(.fraud, transfer.id)
        #expect(business.leader.profiles[account: mule] == nil)
    }
}
