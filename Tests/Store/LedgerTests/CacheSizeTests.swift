import Basics
import Detection
import Ledger
import ModelFixture
import Raft
import Security
import TestSupport
import Testing

@Suite struct CacheSizeTests {
    /// One of each kind in the cookbook.
    private static let counters = [
        "by: ip, where: kind == payment, within: 1h", "by: ip, distinct: fields.card, within: 1d",
        "by: ip, where: outcome == declined, within: 1h", "by: ip, where: decision == block, within: 1h",
        #"by: "prefix(fields.bin, 6)", within: 6h"#, "by: fields.card, where: label == fraud, within: 90d",
        "by: user, since: last, where: course == went_through, within: 1d",
        "by: user, last: amount, in: EUR, within: 1d",
        "by: [user, merchant], since: first, within: 90d", "by: user, reset: outcome == authorised, within: 7d",
        "by: merchant, sum: amount, in: EUR, within: 30d", "by: merchant, distinct: user, within: 30d",
        "by: device, distinct: user, within: 30d",
    ]
    private static let smallest = LedgerConfiguration(
        transactionIDs: 2, idempotencyKeys: 2, users: 2, merchants: 2, labels: 1_000)

    private let directory: TestDirectory
    private let storage: StateStorage

    init() throws {
        directory = try TestDirectory()
        storage = StateStorage(directory: directory.path, configuration: Self.smallest, cacheBytes: 1)
    }

    /// A business whose rules print every counter in their reasons.
    private func business() throws -> Business {
        var rules = "version: 2\nfields: {card: id, bin: text}\ncounters:\n"
        for (index, counter) in Self.counters.enumerated() { rules += "  c\(index): {\(counter)}\n" }
        rules += "rules:\n  - {id: large, when: amount > 800 EUR, decision: block}\n"
        for first in stride(from: 0, to: Self.counters.count, by: 5) {
            let shown = Self.counters.indices[first...].prefix(5).map { "{counters.c\($0)}" }.joined(separator: " ")
            rules += "  - {id: shown\(first), when: 'true', points: 0, reason: '\(shown)'}\n"
        }
        let business = try Business(rules)
        let model = ModelFixture.model(seed: 1)
        let id = try #require(ModelID(model.header.id))
        try business.change(RegistryChange.putModel(id: id, artifact: model.encode()))
        try business.change(RegistryChange.activateModel(id))
        return business
    }

    private func moveToDisk(_ business: Business) throws {
        business.leader = try LedgerState(
            decoding: business.leader.encode()[...], configuration: Self.smallest,
            records: Records(in: storage.makeRecordStorage()))
    }

    private func restart(_ business: Business) throws {
        let checkpoint = try LedgerCheckpoint(
            savingRecordsOf: &business.leader, in: directory.path, clusterID: "test", term: Term(1), membership: .none)
        business.leader = try checkpoint.open(in: directory.path, storage)
    }

    private func words(_ random: inout SeededRandom) -> String {
        let user = ["", "u0", "u0", "u1", "u\(random.below(40))", "u\(random.below(40))"][random.below(6)]
        return """
            user_id=\(user) merchant=m\(random.below(2)) amount=\(random.below(100_000))e-2 reference=r\(random.next()) \
            device_id=d\(random.below(9)) ip=192.0.\(random.below(2)).\(random.below(3)) .card=c\(random.below(20)) \
            .bin=41111\(random.below(30) + 10) late=\(random.below(5) == 0 ? random.below(200) : 0)h
            """
    }

    @Test(arguments: seeds(2) as [UInt64])
    func `the smallest on disk gives the same scores and digests as none`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let small = try business()
        let unlimited = try business()
        try moveToDisk(small)
        var scores = Set<UInt32>()
        for step in 0..<60 {
            small.now += Int64(random.below([60, 3_600, 100_000][random.below(3)])) * 1_000_000
            unlimited.now = small.now
            let lost = small.ledger.group([
                small.record(try small.transaction(words(&random).replacing("u1 ", with: "u2 ")))
            ])
            small.leader.undo(try #require(try small.ledger.propose([lost], &small.leader, now: small.now).undo))

            let records = try (0...random.below(6)).map { _ in small.record(try small.transaction(words(&random))) }
            let outcome = try small.post(records)
            try #require(try unlimited.post(records) == outcome, "step \(step)")
            if case .accepted(let all) = outcome, case .accepted(let first) = all[0] {
                scores.insert(first.score.bitPattern)
            }
            try small.leader.records.flushIfFull()
            try #require(small.leader.records.cachedBytes == 0)

            // A restart loses the latest facts, and this test has no database to ask for them.
            let ids = records.map(\.id).shuffled(using: &random)
            let report = PaymentOutcome.allCases[random.below(2)]
            let verdict = Verdict.allCases[random.below(2)]
            for one in [small, unlimited] {
                try one.report(report, of: ids[0])
                try one.label(verdict, ids[ids.count - 1])
                if step % 25 == 24 { try one.erase("u1") }
                if step % 10 == 9 { try one.sweep() }
            }
            if step % 20 == 12 { try restart(small) }
            try #require(small.leader.digest() == unlimited.leader.digest(), "step \(step)")
        }
        #expect(scores.count > 3)
        #expect(small.agrees && small.leader.encode() == unlimited.leader.encode())
    }

    @Test(arguments: seeds(2) as [UInt64])
    func `a batch is judged as its payments are one by one`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let together = try business()
        let alone = try business()
        try moveToDisk(together)
        // Only the counter of blocks by IP address links these payments.
        let records = try (0..<150).map { number in
            together.now += 5_000_000
            let words = "user_id=u\(number) merchant=m\(number) amount=\(700 + random.below(200))"
            return together.record(try together.transaction("\(words) ip=192.0.2.\(random.below(12))"))
        }
        alone.now = together.now
        let expected = try records.flatMap { record -> [RecordOutcome] in
            if case .accepted(let own) = try alone.post([record]) { own } else { [] }
        }
        #expect(try together.post(records) == .accepted(expected))
        #expect(together.agrees)
    }

    @Test func `the smallest forgets no id, key, reference or profile`() throws {
        let business = try Business()
        try moveToDisk(business)
        let ledger = business.ledger
        let payment = try business.transaction("user_id=ada reference=first")
        let first = business.record(payment)
        _ = try business.commit(ledger.propose([ledger.group([first], key: 7)], &business.leader))
        try business.tell("50x user_id=u# reference=r#")
        try restart(business)
        let again = [
            ledger.group([first]), ledger.group([business.record(payment)]), ledger.group(ids: [900], key: 7),
            ledger.group(ids: [901], key: 8),
        ]
        #expect(
            try ledger.propose(again, &business.leader).summary == ["duplicate", "duplicate", "key of 1 +1", "new"])
        #expect(business.leader.profiles[user: first.userKey]?.count == 1)
    }
}
