import Basics
import Detection
import Ledger
import LedgerFixture
import Security
import Testing

@Suite struct `A block` {
    private static let day: Int64 = 86_400_000_000

    @discardableResult
    private func block(_ name: String, _ value: String, days: Int64 = 7, _ business: Business) throws -> RegistryOutcome
    {
        let kind = try #require(BlockKind(name: name))
        let key = try #require(kind.key(of: value, business.ledger.blindIndex))
        let keys = kind == .merchant ? [key, business.ledger.blindIndex.merchant(name: value)] : [key]
        return try business.change(
            RegistryChange.addToList(
                name: kind.list, values: [ListedValue(key: key, keys: keys, sealed: [])],
                details: ListEntryDetails(until: newYear + days * Self.day)))
    }

    @Test(arguments: [
        ("user", "eve", "user_id=eve"), ("device", "d1", "device_id=d1"), ("ip", "2001:DB8:0::1", "ip=2001:db8::1"),
        ("fields.Mail", "Eve@example.org", ".Mail=eve@EXAMPLE.org"),
        ("network", "198.51.100.0/24", "kind=login ip=198.51.100.9"), ("network", "2001:db8::1", "ip=2001:db8::7:2"),
        ("merchant", "m-17", "kind=payout merchant_id=m-17"), ("merchant", "Mule", "merchant=Mule merchant_id=m-17"),
    ])
    func `outranks rules that know nothing of it, until its end`(kind: String, value: String, words: String) throws {
        let business = try Business("rules: [{id: fine, when: amount > 0, decision: approve, priority: 1000}]")
        try block(kind, value, business)
        business.leader = try LedgerState(
            decoding: business.leader.encode(), configuration: business.leader.configuration)
        let (decision, reasons) = try business.tell(words)
        #expect(decision == .block && reasons.contains("blocked_by_hand") && !reasons.contains(value))
        #expect(try business.tell("device_id=d2 ip=192.0.2.1 .other=eve@example.org").decision == .approve)
        #expect(business.ledger.judge.hits.keys.map(\.rule) == ["fine"])
        #expect(business.leader.registry.listNames.isEmpty)
        try business.change(try #require(business.leader.registry.removalOfEnded(at: newYear + 7 * Self.day)))
        #expect(try business.tell(words).decision == .approve)
        #expect(business.agrees && business.leader.registry.blockedKinds.isEmpty)
    }

    @Test func `of a payee lets money come back`() throws {
        let business = try Business("rules: [{id: large, when: amount > 500, decision: review}]")
        try block("merchant", "m-17", business)
        for kind in ["refund", "incoming"] {
            #expect(try business.tell("kind=\(kind) merchant_id=m-17").decision == .approve)
        }
    }

    @Test func `of a network takes no other range`() {
        #expect(BlockKind.networkName(of: "::ffff:192.0.2.7") == "192.0.2.0/24")
        for text in ["192.0.0.0/16", "192.0.2.0/25", "2001:db8::/48", "office", ""] {
            #expect(BlockKind.networkName(of: text) == nil)
        }
    }

    @Test func `can only get longer`() throws {
        let business = try Business()
        let effects = try ([7, 1, 7, 8] as [Int64]).map { try block("device", "d1", days: $0, business).effect }
        #expect(effects == [.changed, .unchanged, .unchanged, .changed])
        #expect(try business.change(RegistryChange.deleteList(name: BlockKind.device.list)).effect == .unchanged)
    }

    @Test func `is refused for a field too many`() throws {
        let business = try Business()
        for number in 1...16 { try block("fields.f\(number)", "a", business) }
        #expect(try block("fields.more", "a", business) == .refused(.tooManyBlockedFields(limit: 16)))
        #expect(try block("fields.f1", "b", business).effect == .changed)
    }
}
