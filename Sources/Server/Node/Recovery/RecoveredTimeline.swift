import Basics
import Coordinator
import Detection
import Foundation
import Identity
import Ledger
import LedgerStore
import Logging
import Raft
import RaftLog
import Security

/// The second half of a recovery: the survivor begins a new `Timeline`, at its next start and before it takes a request.
///
/// The lost members may have given out more indexes than the survivor has, in the backup, in positions of alerts and in
/// answers. So the survivor applies its whole log, and goes on at a far higher index with an empty one. Every other node
/// then needs a snapshot, and so keeps nothing of the old timeline either.
///
/// `redoubt recover` leaves this value in the data directory, because PostgreSQL need not run for that command. The
/// database, the checkpoint and the log move one after the other, and each step can be repeated after a crash.
struct RecoveredTimeline: Codable {
    /// The entry that makes the survivor the only voter.
    private let entry: UInt64
    private let term: UInt64
    /// The new log begins after this index.
    private let base: UInt64
    private let id: TimelineID

    init(_ plan: QuorumRecovery.Plan) {
        entry = plan.index.rawValue
        term = plan.term.rawValue
        base = plan.index.baseOfNewTimeline.rawValue
        id = .random()
    }

    func announce(in directory: DataDirectory) throws {
        try FileSystem.replace(directory.recovered, by: Array(try JSONEncoder().encode(self)))
    }

    /// Does nothing unless a recovery has come before this start. Waits for PostgreSQL as long as it takes.
    static func beginIfAnnounced(
        _ configuration: NodeConfiguration, in directory: DataDirectory, keys: KeyRing, logger: Logger
    ) async throws {
        guard let bytes = try FileSystem.contents(of: directory.recovered) else { return }
        guard let announced = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else {
            throw FileError.damaged(path: directory.recovered, reason: "it describes no recovery")
        }
        guard let identity = try NodeIdentity.read(path: directory.identity) else {
            throw NodeFault.identityMissing(path: directory.identity)
        }
        try await announced.begin(as: identity, configuration, directory, keys, logger)
        try FileSystem.removeDurably(directory.recovered)
    }

    private func begin(
        as identity: NodeIdentity, _ configuration: NodeConfiguration, _ directory: DataDirectory, _ keys: KeyRing,
        _ logger: Logger
    ) async throws {
        let options = RaftLogOptions(
            directory: directory.log, identity: LogIdentity(clusterID: identity.clusterID, nodeID: identity.node))
        let end = ProcessEnd(directory: directory, logger: logger)
        let (log, found) = try RaftLog.open(options, onDurable: { _ in }, onFailure: { end.fail($0) })
        defer { log.close() }
        // Otherwise all steps are done, or `recover` has failed before it wrote the entry.
        guard found.lastIndex == LogIndex(entry), found.outlines.last?.term == Term(term),
            let membership = found.outlines.last?.membership
        else { return }

        guard try !directory.needsConversion(log, clusterID: identity.clusterID) else {
            throw NodeFault.recoveryBeforeConversion
        }
        let recovery = StateRecovery(configuration, end: end)
        guard let newest = try recovery.newestState(founding: identity.founding, logBase: found.baseIndex) else {
            throw NodeFault.checkpointMissing(logStartsAfter: found.baseIndex)
        }
        if newest.index < LogIndex(base) {
            try NodeCore.check(found, against: newest.index, logger)
            var state = newest.state
            try foldRest(of: log, into: &state, sealer: Sealer(keys))
            try await moveDatabase(of: configuration, log, state.timeline, keys, logger)
            state.beginRecovery(after: LogIndex(base), timeline: id)
            try LedgerCheckpoint(
                savingRecordsOf: &state, in: directory.checkpoints, clusterID: identity.clusterID, term: Term(term),
                membership: membership
            ).write(in: directory.checkpoints)
        }
        try LedgerCheckpoint.removeOld(in: directory.checkpoints, keeping: 1)
        try directory.setMembers(membership, index: LogIndex(base))
        log.reset(ticket: PersistTicket(1), hardState: found.hardState, baseIndex: LogIndex(base), baseTerm: Term(term))
        logger.notice(
            "the recovered cluster begins a new timeline", metadata: ["last": "\(entry)", "index": "\(base)"])
    }

    /// Without the entry of the recovery, which is not part of the old timeline.
    private func foldRest(of log: RaftLog, into state: inout LedgerState, sealer: Sealer) throws {
        let last = LogIndex(entry).previous
        while state.applied < last {
            for next in try log.entries(from: state.applied.next, through: last, maxBytes: 8 << 20) {
                try state.apply(next.kind, next.payload, at: next.index, sealer: sealer)
                try state.records.flushIfFull()
            }
        }
    }

    private func moveDatabase(
        of configuration: NodeConfiguration, _ log: RaftLog, _ timeline: Timeline?, _ keys: KeyRing, _ logger: Logger
    ) async throws {
        let database = configuration.ownDatabase
        let last = LogIndex(entry)
        let store = try LedgerStore(
            identity: database.owner, options: LedgerStoreOptions(connectionString: database.connectionString),
            sealer: Sealer(keys), blindIndex: BlindIndex(keys), logger: logger
        ) { from, through, maxBytes in try log.entries(from: from, through: through, maxBytes: maxBytes) }
        do {
            defer { store.close() }
            store.follow(timeline, at: LogIndex(base))
            store.commitAdvanced(to: last)
            while store.appliedIndex < last {
                do {
                    try await store.waitUntilApplied(last, deadline: .now + .seconds(10))
                } catch LedgerStoreError.notAppliedInTime(_, let applied) {
                    logger.warning(
                        "the recovery waits for PostgreSQL", metadata: ["applied": "\(applied)", "last": "\(last)"])
                    // No repair can be asked for yet. This cures an index, and ends the node for a page with rows.
                    if store.progress.hasBadPage { try await store.salvage(mayLoseRows: false) }
                }
            }
        }
        if store.appliedIndex == LogIndex(base) { return }
        // A database that is ahead has the lost members' entry of this index.
        guard try database.lastEntry() == (last, Term(term)) else {
            throw QuorumRecoveryError.tablesAhead(applied: store.appliedIndex, log: last.previous)
        }
        try database.skip(from: last, to: LogIndex(base))
    }
}

extension LogIndex {
    /// No cluster writes an entry each microsecond. So the clock is beyond every index that this timeline has given out,
    /// and any other that was restored or recovered from it.
    var baseOfNewTimeline: LogIndex { max(LogIndex(UInt64(wallClockMicroseconds())), advanced(by: 1 << 32)) }
}

extension NodeConfiguration {
    var ownDatabase: RestoredDatabase {
        RestoredDatabase(connectionString: postgres, owner: LedgerStoreIdentity(clusterID: clusterID, nodeID: nodeID))
    }
}
