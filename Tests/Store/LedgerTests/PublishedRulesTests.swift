import Detection
import Testing

/// Checks that other fraud products offer, written from raw data. `Business.tell` explains the stories.
@Suite struct PublishedRulesTests {
    private static let declarations = """
        version: 2
        fields: {card: id, name: text, email: email, language: text, change: text, zone: text, memo: text, private: boolean}
        lists: {hosting: ip, exchanges: merchant, staff: merchant}
        counters:
          names: {by: fields.card, distinct: fields.name, within: 7d}
          addresses: {by: fields.card, distinct: fields.email, within: 7d}
          in_language: {by: [user, fields.language], within: 90d}
          on_device: {by: [user, device], within: 90d}
          crypto_today: {by: user, sum: amount, in: EUR, where: merchant in list exchanges, within: 1d}
          crypto: {by: user, sum: amount, in: EUR, where: merchant in list exchanges, within: 90d}
          card_here: {by: [merchant, fields.card], sum: amount, in: EUR, within: 1d}
          takings: {by: merchant, sum: amount, in: EUR, within: 2d}
          sales: {by: merchant, within: 2d}
          invoices: {by: user, where: kind == incoming and fields.memo contains "invoice", within: 30d}
        """

    /// A condition holds at the end of its story with the first part of each `<a|b>`, and not with the second.
    private static let checks: [(String, String)] = [
        ("counters.names >= 3", "3x .card=c .name=n<#|>"),
        ("counters.addresses >= 3", "3x .card=c .email=a<#|>@example.org"),
        ("ip in list hosting", "ip=203.0.<113|114>.9"),
        (#"fields.name matches_regex "\d""#, ".name=Ad<4|a>"),
        (#"fields.email matches_regex "[0-9]{5}.*@""#, ".email=ada1984<7|>@12345.example"),
        ("length(fields.email) > 20", ".email=übermaße<n|>@example.org"),
        ("counters.in_language == 1 and user_payments > 0", ".language=sv; .language=<pt|SV>"),
        (
            #"fields.change == "password" and counters.on_device == 1"#,
            "kind=login device_id=a; kind=account_change .change=password device_id=<b|a>"
        ),
        ("local_hour(fields.zone) < 5", ".zone=<Europe/Berlin|Asia/Kolkata>"),
        (
            "counters.crypto_today > 5_000 EUR and counters.crypto_today > 0.9 * counters.crypto",
            "amount=9000 merchant_id=<garage|listed>; +9d 2x amount=3000 merchant_id=listed"
        ),
        ("counters.card_here > 1_000 EUR", "3x amount=400 .card=c merchant=m<|#>"),
        ("merchant_age_days < 7 and counters.takings > 5_000 EUR", "1x; <+3d|+9d> 2x amount=2600"),
        ("fields.private and counters.invoices >= 3", "3x kind=incoming .private=yes .memo=<Invoice|Gift>~#"),
        ("amount >= 10 * (counters.takings - amount) / (counters.sales - 1)", "4x; amount=<200|199>"),
        ("channel == transfer and merchant in list staff", "channel=transfer merchant_id=<listed|other>"),
        ("not (fields.email mentions fields.name)", ".name=Jörg~Müller .email=<kx77|j.mueller>@example.org"),
    ]

    @Test(arguments: checks, [true, false])
    func aCheckFiresInOneStoryAndNotInTheOther(check: (condition: String, story: String), fires: Bool) throws {
        let text = Self.declarations + "\nrules: [{id: checked, when: '\(check.condition)', decision: review}]"
        #expect(try RuleProgram(yaml: text, checksCodes: true).warnings == [])
        let business = try Business(text)
        try business.list("hosting", .ip, ["203.0.113.0/24"])
        for name in ["exchanges", "staff"] { try business.list(name, .merchant, ["listed"]) }
        let story = check.story.replacing(/<(.*?)\|(.*?)>/) { fires ? $0.1 : $0.2 }
        #expect(try business.tell(story).decision == (fires ? .review : .approve))
        #expect(business.agrees)
    }
}
