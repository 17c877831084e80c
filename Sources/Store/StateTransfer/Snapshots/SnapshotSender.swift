import Coordinator
import Ledger
import LedgerStore
import Raft
package import Replica

/// Thrown while there is nothing that a snapshot could hold.
package struct NothingToSnapshot: Error, Equatable, CustomStringConvertible {
    package var description: String { "nothing is committed yet that a snapshot could hold" }
}

/// Makes snapshots for members that need entries which the log has dropped.
///
/// A snapshot has the newest checkpoint, and the tables as they are now. Its receiver continues with the log after that
/// checkpoint, so that part of the log is kept for as long as the `SnapshotFile` exists.
package struct SnapshotSender: TransferPart {
    let context: TransferContext
    let pieces: PieceTransfer

    /// Writes a file that lists the pieces. Rows and records stay where they are until a member asks for them.
    ///
    /// Throws `NothingToSnapshot`, `FileError`, and what `LedgerStore.lendSnapshot` throws.
    package func lendSnapshot() async throws -> SnapshotFile {
        let draft = try await draft(in: context.snapshotDirectory)
        let lent = try await store.lendSnapshot(to: draft.path, checkpoint: draft.checkpoint, id: draft.id)
        if let records = draft.records { pieces.lend(records, ofSnapshot: draft.id) }
        return draft.file(of: lent.snapshot, loan: (lent.loan, draft.records))
    }

    /// A snapshot whose file is not written yet.
    private struct Draft {
        let id = UInt64.random(in: 1...(.max))
        let directory: String
        let checkpoint: LedgerCheckpoint
        /// A working copy. No purge ends while it exists, because the log is held for as long.
        let records: RecordSource?
        let logHold: LogHold

        var path: String { "\(directory)/\(LedgerSnapshot.fileName(index: checkpoint.index, id: id))" }

        func file(of snapshot: LedgerSnapshot, loan: any Sendable) -> SnapshotFile {
            let outline = SnapshotOutline(
                id: id, index: checkpoint.index, term: checkpoint.term, membership: checkpoint.membership,
                byteCount: snapshot.byteCount)
            return SnapshotFile(outline: outline, path: path, hold: (logHold, loan))
        }
    }

    private func draft(in directory: String) async throws -> Draft {
        try coordinator.checkTables()
        while true {
            let (checkpoint, state) = try await newestCheckpoint()
            // There is no hold if the log was compacted up to a newer checkpoint meanwhile.
            if let hold = coordinator.retention.hold(after: checkpoint.index) {
                let records = state.map { RecordSource($0) }
                return Draft(directory: directory, checkpoint: checkpoint, records: records, logHold: hold)
            }
        }
    }

    /// Writes a checkpoint if there is no sound one.
    private func newestCheckpoint() async throws -> (checkpoint: LedgerCheckpoint, state: LedgerState?) {
        let checkpoints = coordinator.checkpoints
        let storage = coordinator.options.storage.map { own in
            var storage = own.secondary
            // The copy shares its files with the node's store, so the node must repair any damage in them.
            storage.onFailure = own.onFailure
            return storage
        }
        if let newest = try await checkpoints.newest(openedIn: storage) { return newest }
        try await coordinator.writeCheckpoint()
        guard let newest = try await checkpoints.newest(openedIn: storage) else { throw NothingToSnapshot() }
        return newest
    }
}
