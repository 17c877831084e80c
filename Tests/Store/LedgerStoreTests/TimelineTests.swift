import Backup
import Basics
import Ledger
import LedgerStore
import Postgres
import PostgresFixture
import Raft
import TestSupport
import Testing

@Suite(.serialized) struct TimelineTests {
    @Test(arguments: [ClusterVersion.v0_3, .v0_4])
    func `a second founding hides no backup and prunes none`(version: ClusterVersion) async throws {
        let old = try BackedUpCluster(version: version)
        try await old.backUp(paying: 5)
        if version == .v0_4 { try old.erase(1) }
        try old.archive.checkIsOwn()
        #expect(throws: BackupError.self) { try BackedUpCluster(beside: old, timeline: 2).archive.checkIsOwn() }

        let new = try BackedUpCluster(beside: old, version: version, timeline: 2)
        for _ in 0..<3 { try await new.backUp(paying: 1) }
        #expect(new.refusal().contains(/different timelines.*\(5 payments.*\(3 payments/))
        #expect(try new.faults().count == 1)
        #expect(throws: BackupError.self) { try new.archive.prune(BackupRetention(), nowMicroseconds: 2 * new.now) }
        let id = try #require(TimelineID(try ArchiveListing(old.archive).fullBackups[0].timeline))
        #expect(try new.plan(timeline: id.rawValue).full.transactions == 5)

        try TimelineRemoval(new.archive, timeline: id).run()
        try new.archive.prune(BackupRetention(), nowMicroseconds: 2 * new.now)
        #expect(try new.plan().full.transactions == 3 && new.files("full").count == 2 && new.faults().isEmpty)
        #expect(try new.files("erasures").isEmpty)
    }

    @Test func `an upgraded cluster keeps its backups, across a gap too`() async throws {
        let cluster = try BackedUpCluster(version: .v0_3)
        try await cluster.backUp(paying: 1)
        let early = cluster.last
        try cluster.history.make(VersionChange(to: .v0_4))
        try cluster.pay()
        try cluster.ship()
        #expect(try await cluster.restore(cluster.plan()).report.transactions == 2)
        try cluster.archive.checkIsOwn()
        cluster.position = nil
        try await cluster.backUp(paying: 2)
        #expect(try cluster.plan().last == cluster.last && cluster.plan(.entry(early)).last == early)
        try cluster.archive.prune(BackupRetention(), nowMicroseconds: cluster.now)
    }

    @Test func `a restore to before the upgrade brings back no erased payee`() async throws {
        let cluster = try BackedUpCluster(version: .v0_4)
        try await cluster.backUp(paying: 2)
        let early = cluster.last
        let payee = cluster.history.blindIndex.merchant(name: "m1")
        #expect(try await cluster.hasMerchant(payee, afterRestoring: cluster.plan()))
        try cluster.history.make(VersionChange(to: .v0_5))
        try cluster.erase(1, payee: payee)
        try cluster.ship()
        #expect(try await !cluster.hasMerchant(payee, afterRestoring: cluster.plan(.entry(early))))
    }

    @Test func `a restore takes the recovered timeline, without what only the lost members did`() async throws {
        let lost = try BackedUpCluster()
        try await lost.backUp(paying: 3)
        try lost.erase(1)
        try await lost.backUp(paying: 6)
        let survivor = try BackedUpCluster(beside: lost)
        try survivor.pay(3)
        survivor.history.recover(as: 2)
        try survivor.archive.checkIsOwn()
        try await survivor.backUp(paying: 12)
        try survivor.pay()
        try survivor.ship()
        let report = try await survivor.restore(survivor.plan()).report
        #expect(report.transactions == 16 && report.erasures == 0 && report.warnings.isEmpty)

        // This erasure has the number of the lost one.
        try survivor.erase(2)
        #expect(try await survivor.restore(survivor.plan(timeline: 1)).report.transactions == 7)
        #expect(try survivor.plan(.entry(lost.last)).warnings.joined().contains("lost in a recovery"))
    }

    @Test func `a fork of version 0_3 is not continued, and not restored in silence`() async throws {
        let lost = try BackedUpCluster(version: .v0_3)
        try await lost.backUp(paying: 1)
        let survivor = try BackedUpCluster(beside: lost, version: .v0_3)
        survivor.position = lost.position
        survivor.term = Term(3)
        try lost.pay(4)
        try lost.ship()
        try survivor.pay(2)
        #expect(#expect(throws: BackupError.self) { try survivor.ship() }?.isDamage == true)

        // What version 0.3 did instead.
        survivor.position = lost.position
        await #expect(throws: BackupError.self) { try await survivor.backUp() }
        try survivor.pay(6)
        try survivor.ship()
        #expect(survivor.refusal().contains(/forked.*at most 7:/))
        #expect(try survivor.faults().joined().contains("forked"))
        #expect(try survivor.plan(.entry(lost.last)).warnings.joined().contains(/forked.*only the lost members had/))
        #expect(try survivor.plan(.entry(survivor.last)).warnings.joined().contains("forked"))
    }

    @Test func `a database takes the entries of related timelines only`() async throws {
        let database = try SharedPostgres.get().makeDatabase()
        let log = TestLog()
        let first = Timeline(id: TimelineID(rawValue: 1))
        for timeline in [first, first.branch(TimelineID(rawValue: 2), after: 1)] {
            let store = try openStore(database, log)
            defer { store.close() }
            store.follow(timeline, at: log.appendNoop())
            try await store.applyAll(log)
            #expect(try connect(database).query("SELECT id FROM timeline").text(0, 0) == "\(timeline.id)")
        }
        let store = try openStore(database, log)
        defer { store.close() }
        store.commitAdvanced(to: log.appendNoop())
        try await store.waitUntilReady(deadline: .now + .seconds(60))
        await #expect(throws: LedgerStoreError.self) {
            try await store.waitUntilApplied(log.last, deadline: .now + .milliseconds(300))
        }
        store.follow(Timeline(id: TimelineID(rawValue: 3)), at: log.last)
        let error = await #expect(throws: LedgerStoreError.self) { try await store.applyAll(log) }
        #expect("\(String(describing: error))".contains("of an earlier cluster") && store.appliedIndex == LogIndex(2))
    }
}
