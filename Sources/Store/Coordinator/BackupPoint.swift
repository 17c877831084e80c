package import Basics
import Ledger
package import LedgerStore
package import Raft
import RaftLog
import Replica
import Security
import Synchronization

/// The point in the log at which a full backup is made.
///
/// The state and PostgreSQL's tables apply the log independently, but a backup must show both at the same entry. So it
/// starts from a copy of the committed state and keeps the log after that copy. Once a transaction sees the tables at
/// some entry, the copy applies the log up to the same one.
package final class BackupPoint: Sendable {
    /// Keeps PostgreSQL at the requested entry. If it is nil, the backup is made at whichever entry the tables have
    /// reached.
    fileprivate let hold: ApplyHold?
    /// The index of the state's copy. The copy can only go forward, so the tables must be at this entry or a later one.
    fileprivate let earliestIndex: LogIndex
    /// `committedState(of:at:)` moves these out, so that the log and the copy are released as soon as the checkpoint is
    /// made.
    fileprivate let copy: Mutex<(hold: LogHold?, committed: CommittedState)?>

    fileprivate init(hold: ApplyHold?, log: LogHold?, committed: CommittedState) {
        self.hold = hold
        earliestIndex = committed.index
        copy = Mutex((log, committed))
    }

    /// Waits until the database is at the entry.
    package func reach(within limit: Duration) async throws { try await hold?.reach(within: limit) }
}

extension Coordinator {
    /// The longest time for which a backup keeps PostgreSQL from applying further entries.
    private static let backupHoldLimit = Duration.seconds(4)
    /// A backup reads the log in parts of this size, which bounds its memory.
    private static let backupBytesPerRead = 8 << 20

    /// Throws `ApplyHold.Missed` if this node is beyond the entry.
    package func backupPoint(at index: LogIndex?) async throws -> BackupPoint {
        try checkTables()
        let hold = try index.map { try ApplyHold(store, at: $0, for: Self.backupHoldLimit) }
        let point = BackupPoint(
            hold: hold, log: retention.hold(after: stateIndex), committed: try await sequencer.committedState())
        if let index, point.earliestIndex > index { throw ApplyHold.Missed() }
        return point
    }

    /// Passes a snapshot to `write` whose state is at the same entry as its tables. Returns the snapshot and its
    /// digest.
    ///
    /// - Parameter writeRecords: runs at the same time as the export of the tables, so that neither has to keep its
    ///   view of the data while it waits for the other.
    package func exportBackup(
        of point: BackupPoint, pace: Pace, sink: any PieceSink, write: @escaping @Sendable ([UInt8]) throws -> Void,
        writeRecords: @escaping @Sendable (RecordSource) throws -> Void
    ) async throws -> (snapshot: LedgerSnapshot, digest: String) {
        defer { point.hold?.release() }
        let (sources, handover) = AsyncStream.makeStream(of: RecordSource.self)
        async let recordsWritten: Void = {
            for await source in sources {
                // This also ends the thread if the backup is given up.
                defer { source.release() }
                try await onOwnThread("backup-records") { try writeRecords(source) }
            }
            try Task.checkCancellation()
        }()
        let made = try await store.exportBackup(atLeast: point.earliestIndex, pace: pace, sink: sink, write: write) {
            [self] in
            let committed = try committedState(of: point, at: $0)
            handover.yield(RecordSource(committed.state))
            return committed.checkpoint(clusterID: checkpoints.clusterID, pace: pace)
        }
        handover.finish()
        try await recordsWritten
        return made
    }

    /// The digest that `exportBackup` would give.
    package func digest(of point: BackupPoint, pace: Pace) async throws -> String {
        defer { point.hold?.release() }
        return try await store.backupDigest(pace: pace) { [self] in
            try committedState(of: point, at: $0).checkpoint(clusterID: checkpoints.clusterID, pace: pace)
        }
    }

    /// Advances the point's copy of the state to `applied`, the entry at which a transaction sees the tables. It
    /// consumes the copy, so it must be called only once.
    private func committedState(of point: BackupPoint, at applied: LogIndex) throws -> CommittedState {
        point.hold?.release()
        if let hold = point.hold, hold.index != applied { throw ApplyHold.Missed() }
        let log = point.copy.withLock { $0!.hold }
        defer { withExtendedLifetime(log) {} }
        var committed = point.copy.withLock { $0.take()!.committed }
        while committed.index < applied {
            let entries = try replica.entries(
                from: committed.index.next, through: applied, maxBytes: Self.backupBytesPerRead)
            guard !entries.isEmpty else {
                throw LedgerSnapshotError.interrupted(reason: "the log has yet to catch up with PostgreSQL")
            }
            for entry in entries {
                try committed.state.apply(entry.kind, entry.payload, at: entry.index, sealer: sealer)
                committed.term = entry.term
                committed.membership = entry.outline.membership ?? committed.membership
            }
        }
        return committed
    }
}
