import Basics
import Detection
import Ledger
import Testing

@Suite("Devices, IP addresses and networks") struct OriginTests {
    private static let ordinary = "200x user_id=c# device_id=d# amount=4#"

    @Test(arguments: [
        ("device_payments == 3 and device_users == 4 and device_strangers == 4", "4x user_id=u# device_id=d"),
        ("device_users == 1 and device_strangers == 1 and device_pace == 4", "4x device_id=d"),
        ("device_users == 1 and device_strangers == 4", "4x user_id= device_id=d"),
        ("ip_users == 1 and network_users == 3", "ip=192.0.3.1; 3x user_id=u# ip=192.0.2.#"),
        ("ip_payments == 1 and network_payments == 2", "ip=2001:db8::1; ip=2001:db8::2; ip=2001:DB8:0::1"),
        ("abs(ip_pace - 4.68) < 0.01 and ip_known_hours == 1", "10x ip=192.0.2.1; +1h ip=192.0.2.1"),
        ("ip_strangers == 0 and ip_users == 9", "9x user_id=u# device_id=d#; 9x user_id=u# device_id=d# ip=192.0.2.1"),
        ("device_frauds == 2 and device_fraud_share == 1", "2x user_id=u# device_id=d fraud; device_id=d"),
        ("device_frauds == 0", "user_id=u device_id=d fraud; +91d device_id=d"),
        ("ip_frauds == 0 and ip_linked_frauds == 1", "user_id=u ip=192.0.2.1; user_id=u fraud; ip=192.0.2.1"),
        ("user_linked_frauds == 1", "device_id=d; user_id=u device_id=d fraud; device_id=e"),
        ("not known(ip_pace) and not known(device_users)", "amount=5"),
    ])
    func `have profiles`(condition: String, story: String) throws {
        let business = try Business("rules: [{id: it, when: \(condition), decision: review}]")
        #expect(try business.tell(story).decision == .review)
        #expect(business.agrees)
    }

    @Test(arguments: [
        ("card_test", "25x user_id=t# device_id=t# ip=192.0.2.1 amount=1"),
        ("card_test", "14x user_id=t# device_id=t# ip=192.0.2.# declined; user_id=v device_id=v ip=192.0.2.99"),
        (
            "crowd_on_merchant",
            "12x user_id=t# device_id=t# ip=192.0.2.# declined; 25x user_id=v# device_id=v# ip=192.0.2.#"
        ),
        ("crowd_on_device", "9x user_id=c# device_id=bot"),
        ("crowd_on_network", "9x user_id=t# device_id=t# ip=192.0.2.# amount=1"),
        ("ring_on_device", "4x user_id=r# device_id=r; +1d 2x user_id=s# device_id=r fraud; user_id=r1 device_id=r"),
        ("device_had_fraud", "user_id=c1 device_id=thief fraud; user_id=c2 device_id=thief"),
    ])
    func `let the standard rules stop an attack without a model`(rule: String, story: String) throws {
        let (decision, reasons) = try Business().tell("\(Self.ordinary); +2d amount=40; \(story)")
        #expect(decision == (rule == "crowd_on_merchant" ? .review : .block) && reasons.contains(rule), "\(reasons)")
    }

    @Test func `know what is usual for a mobile carrier`() throws {
        let business = try Business("rules: [{id: crowd, when: ip_surge >= 8, decision: review}]")
        let hours = (0..<24).map { "+1h 10x user_id=\($0)-# ip=192.0.2.1" }
        #expect(try hours.map { try business.tell($0).decision }.suffix(18).allSatisfy { $0 == .approve })
        #expect(try business.tell("10x user_id=t# ip=198.51.100.1").decision == .review)
    }

    @Test func `get used to a till's rush hour, and never to card tests`() throws {
        let (canteen, shop) = try (Business(), Business())
        let days = try (0..<4).map { _ in try canteen.tell("+1d 60x user_id= device_id=till amount=2").decision }
        #expect(days.suffix(2) == [.approve, .approve])
        try shop.tell(Self.ordinary)
        for hour in 0..<12 {
            #expect(try shop.tell("+1h 30x user_id=\(hour)-# device_id=bot amount=1").decision == .block)
        }
    }

    @Test func `let a victim use their own phone`() throws {
        let business = try Business()
        #expect(try business.tell("device_id=own fraud; kind=login device_id=own").decision == .approve)
    }
}
