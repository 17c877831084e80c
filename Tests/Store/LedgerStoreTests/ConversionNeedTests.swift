import Basics
import Conversion
import Foundation
import Ledger
import LedgerFixture
import Raft
import TestSupport
import Testing

@Suite struct `The need for a conversion` {
    private func state(_ version: ClusterVersion) -> LedgerState {
        var state = LedgerState(version: .initial)
        make(VersionChange(to: version), in: &state)
        return state
    }

    private func make(_ change: some Change, in state: inout LedgerState) {
        _ = state.propose(change, author: "ada", nowMicroseconds: TestCommands.start)
        state.confirm(at: state.applied.next)
    }

    private func checkpoint(of state: LedgerState) -> LedgerCheckpoint {
        LedgerCheckpoint(
            clusterID: "test", index: state.applied, term: Term(1), membership: .none, state: state.encodeHead())
    }

    @Test(arguments: [(ClusterVersion.v0_4, false), (.v0_5, true), (.v0_6, true)])
    func `follows from the checkpoint's version`(version: ClusterVersion, isCurrent: Bool) throws {
        let directory = try TestDirectory()
        #expect(Conversion.isCurrent(checkpoint(of: state(version)), in: directory.path) == isCurrent)
    }

    @Test func `is there for records in RocksDB`() throws {
        let directory = try TestDirectory()
        let checkpoint = checkpoint(of: state(.v0_5))
        let folder = LedgerCheckpoint.recordFolder(index: checkpoint.index, in: directory.path)
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        #expect(Conversion.isCurrent(checkpoint, in: directory.path))
        try FileSystem.replace(folder + "/CURRENT", by: Array("MANIFEST-000005\n".utf8))
        #expect(!Conversion.isCurrent(checkpoint, in: directory.path))
    }

    @Test(arguments: [ClusterVersion.v0_3, .v0_4, .v0_5])
    func `comes with a notice once retention has deleted payments`(version: ClusterVersion) throws {
        var state = state(version)
        let policy = try #require(RetentionPolicy(days: 30, fraudDays: 60, legitimateDays: 40))
        make(PrivacyChange.setRetention(policy), in: &state)
        make(PrivacyChange.erase(request: 1, userKeys: [1], payments: 1, unread: []), in: &state)
        let aboutRules = Conversion.notices(for: state)
        #expect(aboutRules.allSatisfy { $0.hasPrefix("rule blocked_") })
        let payments = TransactionID(rawValue: 1)...TransactionID(rawValue: 9)
        make(PrivacyChange.expire(Expiry(policy: policy, heldUsers: [], scope: .partition(payments))), in: &state)
        let added = Conversion.notices(for: state).filter { !aboutRules.contains($0) }
        #expect(added.map { $0.contains("through release 0.5.0") } == [version < .v0_5])
    }
}
