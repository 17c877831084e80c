import Basics
import Detection
import Ledger
import LedgerFixture
import TestSupport
import Testing

@Suite struct RecordSweepTests {
    private static let rules = """
        fields: {coupon: id}
        counters:
          cards: {by: user, distinct: fields.coupon, within: 1d}
          uses: {by: fields.coupon, within: 1h}
          tries: {by: device, reset: outcome == authorised, within: 1d}
        rules: [{id: shown, when: "true", points: 0, reason: "{counters.cards} {counters.uses} {counters.tries}"}]
        """
    static let policy = RetentionPolicy(days: 30, fraudDays: 120, legitimateDays: 30)!
    private let business: Business

    init() throws { business = try Business(Self.rules) }

    private func pay(_ words: String) throws -> ProposedRecord {
        let record = business.record(try business.transaction(words))
        try business.post([record])
        return record
    }

    private func has(_ user: String) -> Bool { business.follower.profiles[user: business.key(ofUser: user)] != nil }

    @Test(arguments: seeds(2) as [UInt64]) func `changes no value, and counts the cells that it removes`(seed: UInt64)
        throws
    {
        var random = SeededRandom(seed: seed)
        let unswept = try Business(Self.rules)
        for step in 0..<60 {
            let time = "+\(random.below(30))h late=\([0, 0, random.below(200)][random.below(3)])h"
            let story =
                "\(time) \(step % 25 == 0 ? 140 : 2)x user_id=u\(random.below(4)) .coupon=c# device_id=d\(random.below(4))"
            try #require(try business.tell(story).reasons == unswept.tell(story).reasons)
            if step % 3 == 0 { try business.sweep() }
        }
        #expect(business.leader.profiles.cellCount < unswept.leader.profiles.cellCount)
        for one in [business, unswept] {
            try one.tell("+7d user_id=")
            try one.sweep()
            #expect(try one.recordCounts(.value, .cells) == [0, 0])
            #expect(one.leader.profiles.cellCount == 0 && one.agrees)
        }
        #expect(business.leader.records.summaries == unswept.leader.records.summaries)
    }

    @Test func `removes the cells of a counter that has ended`() throws {
        try business.tell("3x .coupon=c#")
        try business.put("rules: []")
        #expect(try business.recordCounts(.value) == [3])
        try business.sweep()
        #expect(try business.recordCounts(.value, .user) == [0, 1])
    }

    @Test(arguments: [ClusterVersion.previous, .latest])
    func `leaves no key or mark of an erased customer`(start: ClusterVersion) throws {
        let business = try Business(Self.rules, version: start)
        try business.tell("user_id=ada .coupon=old device_id=shared ip=192.0.2.1 fraud")
        try business.change(VersionChange(to: .latest))
        try business.tell("120x user_id=ada .coupon=c# .card=k# reference=r#; user_id=bo device_id=shared reference=bo")
        // The mark is the lower half of the key.
        let mark = business.key(ofUser: "ada").encoded.prefix(4)
        func hasMark() -> Bool {
            var writer = ByteWriter()
            business.follower.records.encode(into: &writer)
            return writer.bytes.contains(mark)
        }
        try business.erase("ada")
        #expect(hasMark() && business.leader.possiblePurge < business.leader.purges.due)

        let before = business.leader.encode()
        let lost = business.leader.propose(try business.search(), author: "", nowMicroseconds: business.now)
        business.leader.undo(try #require(lost.undo))
        #expect(business.leader.encode() == before)

        try business.sweep()
        #expect(!hasMark() && business.leader.privacy.unswept.isEmpty)
        #expect(business.leader.possiblePurge == business.leader.purges.due)
        #expect(try business.recordCounts(.user, .device, .key, .ip, .network, .defrauded) == [1, 1, 121, 0, 0, 0])
        #expect(business.agrees)
    }

    @Test func `restarts few shards for an erased customer with many payments`() throws {
        let business = try Business("rules: []")
        try business.tell("60x user_id=ada reference=r#")
        try business.erase("ada")
        try business.sweep()
        let restarted = business.follower.records.summaries.count { $0.erasures > 0 }
        #expect(restarted < 5)
        #expect(try business.recordCounts(.key) == [60] && business.agrees)
    }

    @Test func `keeps an erased id for ever, and an Idempotency-Key for a day`() throws {
        let record = business.record(try business.transaction("user_id=ada"))
        _ = try business.commit(business.ledger.propose([business.ledger.group([record], key: 7)], &business.leader))
        try business.erase("ada")
        try business.sweep()
        try business.tell("+23h")
        try business.sweep()
        #expect(try business.post([record]) == .accepted([.erased]))
        #expect(try business.recordCounts(.id, .key) == [2, 1])
        try business.tell("+1h")
        try business.sweep()
        #expect(try business.recordCounts(.id, .key) == [3, 0])
        #expect(try business.post([record]) == .accepted([.erased]))
    }

    @Test func `spares a payment that was imported again after the search`() throws {
        let record = try pay("user_id=ada reference=r")
        try business.change(PrivacyChange.setRetention(Self.policy))
        try business.tell("+31d")
        let end = Expiry.Position(occurredAtMicroseconds: newYear + 1, id: record.id)
        let expiry = Expiry(policy: Self.policy, heldUsers: [], scope: .rows(after: .start, through: end, count: 1))
        try business.change(PrivacyChange.expire(expiry))
        let found = try business.search()
        #expect(found.deleted.count == 2)
        let update = try business.leader.proposeImport(
            ProposedImport(records: [record], labels: []), deleted: [record.id], stored: KnownPayments(),
            nowMicroseconds: business.now, sealer: business.ledger.sealer, judge: business.ledger.judge)
        #expect(try business.commit(update).payments == 1)
        try business.change(found)
        #expect(try business.recordCounts(.id, .key) == [2, 1])
    }

    @Test(arguments: [policy, nil])
    func `follows the database in what retention has deleted`(laterPolicy: RetentionPolicy?) throws {
        _ = try pay("reference=deleted")
        let labelled = try pay("reference=labelled")
        try business.change(PrivacyChange.setRetention(Self.policy))
        try business.tell("+31d reference=young")
        let end = Expiry.Position(occurredAtMicroseconds: newYear + 1, id: labelled.id)
        let expiry = Expiry(policy: Self.policy, heldUsers: [], scope: .rows(after: .start, through: end, count: 1))
        #expect(try business.change(PrivacyChange.expire(expiry)) == .changed)
        try business.change(PrivacyChange.setRetention(laterPolicy))
        try business.sweep(keeping: [labelled.id])
        #expect(try business.recordCounts(.id, .key) == [2, 2])
        #expect(try business.post([labelled]) == .accepted([.duplicate]))
    }

    @Test func `ends unused profiles by retention, unless they are held or used again`() throws {
        try business.tell("3x user_id=u# ip=192.0.2.1; +2d user_id=young; +119d user_id= merchant=checker amount=0")
        try business.sweep()
        #expect(has("u1"))
        try business.change(PrivacyChange.setRetention(Self.policy))
        let found = try business.search()
        try business.change(PrivacyChange.setRetention(nil))
        #expect(try business.change(found) == .refused)

        try business.change(PrivacyChange.setRetention(Self.policy))
        try business.change(
            PrivacyChange.hold(userKeys: [business.key(ofUser: "u2")], sealedUser: [], reason: "a case"))
        try business.tell("user_id=u3")
        try business.change(found)
        #expect(["u1", "u2", "u3", "young"].map(has) == [false, true, true, true])
        #expect(try business.recordCounts(.merchant, .ip) == [2, 0])
        #expect(business.agrees)
    }
}
