import API
import Basics
import Conversion
import Detection
package import Ledger
package import LedgerStore
import Logging
import Postgres
package import Raft
import RaftLog
package import Security
import Synchronization

/// What a restore has produced.
package struct RestoreReport: Codable, Equatable, Sendable {
    /// The cluster that made the backup.
    package let cluster: String
    package let timeline: String
    package let index: UInt64
    package let time: String
    package let transactions: Int
    /// Of what was restored, before later erasures were repeated.
    package let digest: String
    /// Where the digest was compared with that of the old cluster. The chain of hashes vouches for later entries.
    package let provenIndex: UInt64
    /// The erasures after that entry, which were repeated.
    package let erasures: Int
    package let warnings: [String]
    /// The second node that had the full backup's digest, if one has answered.
    package let confirmedBy: UInt64?
    /// What became of the legal holds, the retention and the revocations that came after that entry.
    package var later: [String] = []
}

/// Fills a database and the replicated state from a backup, through the code that a node uses for snapshots and entries.
/// Blocks.
package final class Restore {
    /// A database that is away for so long is given up.
    private static let patienceSeconds = 30

    private let plan: RestorePlan
    private let database: RestoredDatabase
    private let sealer: Sealer
    private let store: LedgerStore
    private let pending = PendingEntries()
    private var position: ChainPosition
    /// Where the chain was before the file that was read last.
    private var positionBefore: ChainPosition
    /// Read from the backup, and not applied yet.
    private var entries: ArraySlice<LogEntry> = []
    private var state: LedgerState
    private var term: Term

    /// Replaces all that the database holds. Throws if the digest is not the one that the old cluster had.
    package static func run(
        _ plan: RestorePlan, into database: RestoredDatabase, keys: KeyRing, isTest: Bool = false,
        progress: (String) -> Void
    ) throws -> (report: RestoreReport, state: LedgerState, term: Term) {
        progress("Installing the full backup of entry \(plan.full.index), with \(plan.full.transactions) payments")
        if plan.full.pieceTags == nil { try database.prepareForBackupWithoutPieces() }
        let restore = try Restore(plan, database, keys)
        defer { restore.store.close() }
        try restore.replay(through: plan.recorded.index, progress)
        progress("Comparing the digest at entry \(plan.recorded.index)")
        var digest = try restore.digest()
        guard restore.isProven(digest, by: plan.recorded.digest) else {
            let index = plan.recorded.index
            let advice = ". `redoubt backup verify` shows if the backup has forked; try a --to before \(index)"
            throw BackupError.damage(
                "the digest at entry \(index) is \(digest), and the old cluster had \(plan.recorded.digest)"
                    + (plan.full.timeline == nil ? advice : ""))
        }
        if plan.last > plan.recorded.index {
            try restore.replay(through: plan.last, progress)
            digest = try restore.digest()
        }
        let later = isTest ? nil : LaterProtections(after: restore.state.privacy, at: restore.positionBefore, plan)
        let erasures = try LaterErasures(after: restore.state.control, plan, later, keys: keys)
        let revocations =
            isTest ? nil : LaterRevocations(after: restore.state.control.revocations, at: restore.positionBefore, plan)
        let time = restore.state.timeMicroseconds
        var warnings = plan.warnings + erasures.warnings + (later?.warnings ?? [])
        warnings += revocations?.warnings ?? []
        if restore.needsConversion {
            warnings += Conversion.notices(for: restore.state)
            try restore.convert(progress)
            warnings.append(
                "the full backup is from before the conversion. Only the tables' digest was compared; profiles and "
                    + "counters were computed again from the stored payments")
        }
        try restore.repeatErasures(erasures.all)
        var report = RestoreReport(
            cluster: plan.archive.clusterID, timeline: "\(plan.timeline.id)", index: plan.last.rawValue,
            time: RFC3339.text(time),
            transactions: restore.store.progress.transactions, digest: digest,
            provenIndex: plan.recorded.index.rawValue, erasures: erasures.all.count,
            warnings: warnings, confirmedBy: plan.full.confirmedBy)
        if let later { report.later = try restore.repeatHolds(later) }
        if let revocations { report.later += try restore.repeatRevocations(revocations) }
        return (report, restore.state, restore.term)
    }

    /// Restores into a database that holds no node's content, and empties it again.
    package static func test(
        _ archive: Archive, to goal: RestoreGoal, scratch connectionString: String, keys: KeyRing,
        snapshotPath: String, progress: (String) -> Void
    ) throws -> RestoreReport {
        let database = try scratchDatabase(connectionString)
        defer { try? FileSystem.remove(snapshotPath) }
        // A test must read the backup, and not what an earlier one has left.
        let pieces = PieceFolder(ofSnapshot: snapshotPath)
        pieces.remove()
        defer { pieces.remove() }
        defer { RestoredState.removeLeftovers(ofSnapshot: snapshotPath) }
        let plan = try RestorePlan(archive, to: goal, snapshotPath: snapshotPath, progress: progress) {
            try $0.check(keys)
        }
        defer { try? database.empty() }
        return try run(plan, into: database, keys: keys, isTest: true, progress: progress).report
    }

    /// Throws if it can't be reached, or holds a node's content.
    package static func scratchDatabase(_ connectionString: String) throws -> RestoredDatabase {
        // No cluster can have this name.
        let owner = LedgerStoreIdentity(clusterID: "test of a backup", nodeID: NodeID(1))
        let database = RestoredDatabase(connectionString: connectionString, owner: owner)
        try database.checkIsFree(orOwn: true)
        return database
    }

    private init(_ plan: RestorePlan, _ database: RestoredDatabase, _ keys: KeyRing) throws {
        self.plan = plan
        self.database = database
        position = plan.full.log
        positionBefore = position
        sealer = Sealer(keys)
        var options = LedgerStoreOptions(connectionString: database.connectionString)
        options.firstSnapshotPath = plan.snapshotPath
        options.snapshotClusterID = plan.archive.clusterID
        options.gatherMilliseconds = 0
        let store = try LedgerStore(
            identity: database.owner, options: options, sealer: sealer, blindIndex: BlindIndex(keys),
            logger: Logger(label: "redoubt.restore") { _ in SwiftLogNoOpLogHandler() }
        ) { [pending] from, through, _ in try pending.entries(from: from, through: through) }
        self.store = store
        do {
            state = plan.state.handOver()
            term = try LedgerSnapshot.header(path: plan.snapshotPath, clusterID: plan.archive.clusterID).term
            try state.control.checkKeys(of: sealer)
        } catch {
            store.close()
            throw error
        }
    }

    /// The database applies the entries of a file while they are applied to the state here.
    private func replay(through last: LogIndex, _ progress: (String) -> Void) throws {
        try waitForDatabase(progress)
        if state.applied < last { progress("Replaying the log through entry \(last)") }
        while state.applied < last {
            if entries.isEmpty {
                let file = try plan.archive.logFile(after: position)
                positionBefore = exchange(&position, with: file.end)
                entries = file.entries.drop { $0.index <= state.applied }
                continue
            }
            let next = entries.prefix { $0.index <= last }
            entries.removeFirst(next.count)
            try apply(next)
        }
        try waitForDatabase()
    }

    private func apply(_ next: ArraySlice<LogEntry>) throws {
        try waitForDatabase()
        pending.replace(by: next)
        store.commitAdvanced(to: state.applied.advanced(by: next.count))
        for entry in next {
            try state.applyConverting(entry, sealer: sealer, plan.state.storage)
            term = entry.term
        }
    }

    private var needsConversion: Bool { state.isBeingConverted || !state.control.isCurrent }

    /// As an entry after the restored one.
    private func convert(_ progress: (String) -> Void) throws {
        let entry = Conversion.command(after: state, nowMicroseconds: state.timeMicroseconds).encode()
        try apply([LogEntry(index: state.applied.next, term: term, kind: .command, payload: entry)])
        try waitForDatabase()
        var rebuild = StateRebuild(for: state, storage: plan.state.storage, sealer: sealer)
        state = try rebuild.run(on: store.openHistory(interrupter: PostgresInterrupter()), progress: progress)
    }

    /// As entries after the restored one.
    private func repeatErasures(_ erasures: [RepeatedErasure]) throws {
        for erasure in erasures {
            let command = Command.change(
                timeMicroseconds: max(state.timeMicroseconds, erasure.time), author: erasure.author,
                PrivacyChange.erase(
                    request: erasure.request, userKeys: erasure.userKeys, payments: erasure.payments,
                    unread: []))
            try apply([LogEntry(index: state.applied.next, term: term, kind: .command, payload: command.encode())])
        }
        try waitForDatabase()
    }

    /// Returns the notes for the operator.
    private func repeatHolds(_ later: LaterProtections) throws -> [String] {
        try state.rotation?.activate(in: sealer)
        let resealer = try Resealer(sealer, to: sealer.keyID, from: sealer.ring.keyIDs)
        for hold in later.holds {
            let sealedUser = resealer.text(hold.sealedUser, key: hold.userKeys[0])
            let command = Command.change(
                timeMicroseconds: max(state.timeMicroseconds, hold.time), author: hold.author,
                PrivacyChange.hold(userKeys: hold.userKeys, sealedUser: sealedUser, reason: hold.reason))
            try apply([LogEntry(index: state.applied.next, term: term, kind: .command, payload: command.encode())])
        }
        try waitForDatabase()
        return later.notes(beside: state.privacy)
    }

    /// Returns the notes for the operator.
    private func repeatRevocations(_ later: LaterRevocations) throws -> [String] {
        for revocation in later.all {
            let command = Command.change(
                timeMicroseconds: state.timeMicroseconds, author: revocation.author, AccessChange.revoke(revocation))
            try apply([LogEntry(index: state.applied.next, term: term, kind: .command, payload: command.encode())])
        }
        try waitForDatabase()
        return later.notes
    }

    private func waitForDatabase(_ progress: (String) -> Void = { _ in }) throws {
        var (seconds, secondsAway) = (0, 0)
        while true {
            do {
                return try blockUntilDone { [store, index = state.applied] in
                    try await store.waitUntilApplied(index, deadline: .now + .seconds(1))
                }
            } catch LedgerStoreError.notAppliedInTime {
                seconds += 1
                if seconds.isMultiple(of: 5), let text = store.progress.installation { progress(text) }
                switch store.state {
                case .connecting(_, let reason?), .lost(_, let reason):
                    secondsAway += 1
                    if secondsAway > Self.patienceSeconds { throw BackupError("PostgreSQL can't be used: \(reason)") }
                default: break
                }
            }
        }
    }

    /// Without the state's part if that is to be converted: no program can compute the old cluster's any more.
    private func digest() throws -> String {
        let tables = try database.digest(at: state.applied)
        return needsConversion ? "\(tables.sha256)" : tables.text(with: state.digest())
    }

    private func isProven(_ digest: String, by recorded: String) -> Bool {
        needsConversion ? recorded.hasPrefix(digest + "-") : recorded == digest
    }
}

/// The entries that the database is to apply next.
private final class PendingEntries: Sendable {
    private let entries = Mutex<[LogEntry]>([])

    /// A verification changes nothing, and would make the store read all tables.
    func replace(by next: ArraySlice<LogEntry>) {
        let plain = next.map {
            $0.isVerification ? LogEntry(index: $0.index, term: $0.term, kind: .noop, payload: []) : $0
        }
        entries.withLock { $0 = plain }
    }

    func entries(from: LogIndex, through: LogIndex) throws -> [LogEntry] {
        let found = entries.withLock { Array($0.drop { $0.index < from }.prefix { $0.index <= through }) }
        guard found.first?.index == from else { throw BackupError("PostgreSQL has crashed meanwhile: restore again") }
        return found
    }
}
