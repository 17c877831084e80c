import Basics
import Detection
import Ledger
import LedgerFixture
import Security
import Testing

@Suite struct `A verdict that is taken back` {
    private let id = TransactionID(rawValue: 1)

    @Test(arguments: Verdict.allCases, [20, 900])
    func `leaves the profiles as the decision had left them`(verdict: Verdict, amount: Int) throws {
        let business = try Business("rules: [{id: large, when: amount > 500, decision: block}]")
        try business.tell("user_id=eve merchant_id=m device_id=d amount=\(amount)")
        func counts() throws -> [Int] {
            let (profiles, index) = (business.follower.profiles, business.ledger.blindIndex)
            let user = try #require(profiles[user: index.index("eve", in: .user)])
            let merchant = try #require(profiles[merchant: index.merchant(id: "m")])
            return [user.knownFrauds, user.deviceCount, merchant.knownFrauds, merchant.labelledCount]
        }
        let before = try counts()
        try business.label(verdict, id, source: "review:ada")
        #expect(try counts() != before)
        try business.label(nil, id, source: "review:bob")
        #expect(try counts() == before)
        #expect(business.agrees)
    }

    @Test(arguments: ["review:ada fraud", "bank fraud,review:ada legitimate", "review:ada fraud,bank fraud"])
    func `leaves a chargeback to count`(story: String) throws {
        let business = try Business(
            """
            counters: {bad: {by: user, where: label == fraud, within: 1d}}
            rules: [{id: known, when: counters.bad > 0, decision: block}]
            """)
        try business.tell("amount=20")
        for words in story.split(separator: ",").map({ $0.split(separator: " ") }) {
            try business.label(Verdict(name: words[1]), id, source: String(words[0]))
        }
        try business.label(nil, id, source: "review:ada")
        #expect(try business.tell("amount=20").decision == (story.contains("bank") ? .block : .approve))
        try business.label(nil, id, source: "bank")
        #expect(try business.tell("amount=20").decision == .approve)
        #expect(business.agrees)
    }
}
