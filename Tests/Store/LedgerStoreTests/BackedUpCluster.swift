import Backup
import Basics
import Detection
import Ledger
import LedgerStore
import PostgresFixture
import Raft
import RaftLog
import Testing

import struct Security.KeyRing
import struct Security.SealingKey

/// A node that backs up into a folder, which it may share with others of the same cluster id.
final class BackedUpCluster {
    let folder: SnapshotDirectory
    let history: TestHistory
    /// Seconds after `TestCommands.start`. Each step takes one.
    var clock: Int64
    /// The term that its entries are shipped with.
    var term = Term(1)
    var position: ChainPosition?
    private let store: LedgerStore
    private var payments = 0

    init(
        beside other: BackedUpCluster? = nil, version: ClusterVersion = .latest, timeline: UInt64 = 1
    ) throws {
        folder = try other?.folder ?? SnapshotDirectory()
        clock = other?.clock ?? 0
        history = TestHistory(version: version, timeline: timeline)
        // The history begins at time zero, at which the journal can't date the first payment's changes.
        history.changeRecords { $0.clock = 1 }
        store = try openStore(try SharedPostgres.get().makeDatabase(), history.log)
    }

    deinit { store.close() }

    var now: Int64 { TestCommands.start + clock * 1_000_000 }
    var last: LogIndex { history.log.last }

    var archive: Archive {
        var archive = Archive(
            target: FolderTarget(path: folder.path), clusterID: "test", key: SealingKey(bytes: Array(1...32)))
        archive.ownTimeline = { [timeline = history.state.timeline] in timeline }
        return archive
    }

    /// One entry for each payment.
    func pay(_ count: Int = 1) throws {
        for _ in 0..<count {
            clock += 1
            payments += 1
            try history.pay(payments..<payments + 1, afterSeconds: clock)
        }
    }

    func ship() throws {
        let start = position ?? archive.newChain(after: last.previous, replacing: nil, nowMicroseconds: now)
        guard start.last < last.rawValue else { return }
        let entries = try history.log.source(LogIndex(start.last).next, last, .max).map {
            LogEntry(index: $0.index, term: term, kind: $0.kind, payload: $0.payload)
        }
        position = try archive.ship(entries, after: start, nowMicroseconds: now)
    }

    /// Erases the customer of the payment with this number.
    func erase(_ number: Int, payee: UInt64? = nil) throws {
        let keys = [history.blindIndex.index("u\(number)", in: .user)] + [payee].compactMap(\.self)
        try history.make(PrivacyChange.erase(request: UInt64(100 + number), userKeys: keys, payments: 1, unread: []))
        let erasure = try #require(history.state.privacy.erasures.last)
        try archive.record(erasure, keys: KeyRing(testKey))
        try history.make(PrivacyChange.erasuresBackedUp(through: erasure.number))
    }

    @discardableResult
    func backUp(paying count: Int = 0) async throws -> FullBackup {
        try pay(count)
        clock += 1
        try ship()
        try await store.applyAll(history.log)
        let writer = FullBackupWriter(archive, nowMicroseconds: now)
        try writer.add(RecordSource(history.state), pace: .unlimited)
        let made = try await store.exportBackup(atLeast: last, pace: .unlimited, sink: writer.pieces) {
            try writer.append($0)
        } checkpoint: { [state = history.state.encodeHead(), term] in
            LedgerCheckpoint(clusterID: "test", index: $0, term: term, membership: .none, state: state)
        }
        try archive.healErasures(of: history.state.privacy, keys: KeyRing(testKey))
        return try writer.finish(
            made.snapshot, digest: made.digest, log: try #require(position), sealingKeyID: testKey.keyID,
            capacities: history.configuration, privacy: history.state.privacy)
    }

    /// With their paths.
    func files(_ kind: String) throws -> [String] {
        try archive.target.names(in: "test/\(kind)").map { folder.file("test/\(kind)/\($0)") }
    }

    func faults() throws -> [String] { try ArchiveCheck(archive, blocks: nil).faults }

    func plan(_ goal: RestoreGoal = .latest, timeline: UInt64? = nil) throws -> RestorePlan {
        var archive = archive
        archive.chosenTimeline = timeline.map(TimelineID.init(rawValue:))
        return try RestorePlan(archive, to: goal, snapshotPath: folder.file(), progress: { _ in }, accept: { _ in })
    }

    func refusal(_ goal: RestoreGoal = .latest) -> String {
        #expect(throws: BackupError.self) { try plan(goal) }?.description ?? ""
    }

    func hasMerchant(_ key: UInt64, afterRestoring plan: RestorePlan) async throws -> Bool {
        let database = try Restore.scratchDatabase(try SharedPostgres.get().makeDatabase())
        return try await onOwnThread("restore") {
            try Restore.run(plan, into: database, keys: KeyRing(testKey)) { _ in }.1.profiles[merchant: key] != nil
        }
    }

    func restore(_ plan: RestorePlan) async throws -> (report: RestoreReport, holds: [String]) {
        let database = try Restore.scratchDatabase(try SharedPostgres.get().makeDatabase())
        return try await onOwnThread("restore") {
            let (report, state, _) = try Restore.run(plan, into: database, keys: KeyRing(testKey)) { _ in }
            return (report, state.privacy.holds.map(\.reason))
        }
    }
}
