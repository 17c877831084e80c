import Backup
import Basics
import Ledger
import LedgerStore
import PostgresFixture
import Raft
import Testing

import struct Security.KeyRing

extension BackedUpCluster {
    fileprivate func revoke(_ subject: String) throws {
        clock += 1
        try history.make(
            AccessChange.revoke(Revocation(.init(.subject, subject), author: "ada", timeMicroseconds: now)))
    }

    fileprivate func lift(_ subject: String) throws { try history.make(AccessChange.lift(.init(.subject, subject))) }

    fileprivate func restore(to index: LogIndex) async throws -> (report: RestoreReport, revoked: [String: Int64]) {
        let plan = try plan(.entry(index))
        let database = try Restore.scratchDatabase(try SharedPostgres.get().makeDatabase())
        return try await onOwnThread("restore") {
            let (report, state, _) = try Restore.run(plan, into: database, keys: KeyRing(testKey)) { _ in }
            return (report, state.control.revocations.times)
        }
    }
}

extension Revocations {
    fileprivate var times: [String: Int64] {
        Dictionary(uniqueKeysWithValues: all.map { ($0.target.name, $0.timeMicroseconds) })
    }
}

@Suite(.serialized) struct `A restore to before a revocation` {
    @Test(arguments: [ClusterVersion.previous, .latest])
    func `repeats it from a later full backup or from the log`(version: ClusterVersion) async throws {
        let cluster = try BackedUpCluster(version: version)
        try await cluster.backUp(paying: 1)
        for subject in ["unchanged", "revoked again", "lifted"] { try cluster.revoke(subject) }
        try cluster.pay()
        try cluster.ship()
        let goal = cluster.last
        let before = cluster.history.state.control.revocations.times
        for subject in ["in the full backup", "revoked again", "by mistake"] { try cluster.revoke(subject) }
        try cluster.lift("lifted")
        try await cluster.backUp(paying: 1)
        let logBetween = try #require(try cluster.files("log").last)
        try cluster.revoke("in the log")
        try cluster.lift("by mistake")
        try cluster.ship()
        let expected = before.merging(cluster.history.state.control.revocations.times) { _, later in later }
        #expect(expected.count == 5)

        func checkRestore() async throws {
            let (report, revoked) = try await cluster.restore(to: goal)
            #expect(revoked == expected && report.warnings.isEmpty)
            #expect(report.later.contains("Revocations that were made later, and are repeated: 3."))
            #expect(report.later.contains("Revocations that were lifted later, and are in force again: 1."))
        }
        // Either the log or the full backup is enough.
        let laterPart = try #require(try cluster.files("parts").last)
        for lost in [logBetween, laterPart] {
            let bytes = try #require(try FileSystem.contents(of: lost))
            try FileSystem.remove(lost)
            try await checkRestore()
            try TestSnapshots.write(bytes, to: lost)
        }

        for lost in [logBetween, laterPart] { try FileSystem.remove(lost) }
        let (report, revoked) = try await cluster.restore(to: goal)
        #expect(revoked["in the log"] != nil && revoked["in the full backup"] == nil)
        #expect(report.warnings.contains { $0.hasPrefix("later revocations may be missing") })
    }
}
