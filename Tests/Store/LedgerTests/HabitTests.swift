import Basics
import Detection
import Ledger
import Testing

@Suite("Only what went through teaches what is usual") struct HabitTests {
    private static let habits = "10x amount=45 device_id=own"
    private static let theft = "amount=900 device_id=thief location=Lagos,~NG merchant=Gifts"

    /// Its rule fires while nothing of the theft is familiar.
    private func business(deciding decision: String, version: ClusterVersion = .latest) throws -> Business {
        let strange =
            "device_is_new and country_is_new and merchant_is_new and ratio_to_max == 20 and ratio_to_mean > 19"
        let business = try Business("rules: [{id: strange, when: \(strange), decision: \(decision)}]", version: version)
        try business.tell(Self.habits)
        return business
    }

    @Test(arguments: [
        ("block", "", true), ("challenge", "", true), ("challenge", "authorised", false),
        ("challenge", "outcome=authorised", false), ("review", "", false),
        ("review", "outcome=declined", true), ("review", "declined", true), ("review", "fraud", true),
    ])
    func `a second try`(decision: String, fate: String, isStrange: Bool) throws {
        let business = try business(deciding: decision)
        #expect(try business.tell("\(Self.theft) \(fate)").decision.name == decision)
        #expect(try business.tell("+1m \(Self.theft)").reasons.contains("strange") == isStrange)
        #expect(business.agrees)
    }

    @Test func `within one request, and after a long history`() throws {
        let (blocking, reviewing) = try (business(deciding: "block"), business(deciding: "review"))
        #expect(try blocking.tell("3x \(Self.theft)").decision == .block)
        try reviewing.tell("40x amount=45 device_id=own; \(Self.theft) fraud")
        #expect(try reviewing.tell(Self.theft).decision == .review)
        #expect(blocking.agrees && reviewing.agrees)
    }

    @Test func `a blocked payment teaches once it is labelled as legitimate`() throws {
        let business = try business(deciding: "block")
        let record = business.record(try business.transaction(Self.theft))
        try business.post([record])
        try business.label(.legitimate, record.id)
        #expect(try business.tell(Self.theft).decision == .approve)
        #expect(business.agrees)
    }

    @Test func `a blocked payment does not make its payee known`() throws {
        let business = try Business("rules: [{id: unpaid, when: merchant_payments == 0, decision: block}]")
        #expect(try business.tell("3x user_id=u# merchant=Mule").decision == .block)
        #expect(business.agrees)
    }

    @Test(arguments: [
        ("merchant_payments == 0", "merchant=Mule declined; merchant=Mule"),
        ("user_payments == 25", "25x amount=45; 31x outcome=declined; amount=900 fraud; amount=45"),
        ("country_is_new", "location=Lagos,~NG fraud; amount=5; location=Lagos,~NG"),
    ])
    func `later news takes back no more and no less`(condition: String, story: String) throws {
        let business = try Business("rules: [{id: it, when: \(condition), decision: review}]")
        #expect(try business.tell(story).decision == .review)
        #expect(business.agrees)
    }
}
