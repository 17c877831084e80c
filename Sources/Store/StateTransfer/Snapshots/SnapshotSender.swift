import Coordinator
import Ledger
import LedgerStore
package import Raft
package import Replica

/// Thrown while there is nothing that a snapshot could hold.
package struct NothingToSnapshot: Error, Equatable, CustomStringConvertible {
    package var description: String { "nothing is committed yet that a snapshot could hold" }
}

/// Makes snapshots: for operators, and for members that need entries which the log has dropped.
///
/// A snapshot has the newest checkpoint, and the tables as they are now. Its receiver continues with the log after that
/// checkpoint, so that part of the log is kept for as long as the `SnapshotFile` exists.
package struct SnapshotSender: TransferPart {
    let context: TransferContext

    /// Writes a file that has all rows. `appliedIndex` is the last entry that they include.
    ///
    /// Throws `NothingToSnapshot`, `FileError`, and what `LedgerStore.exportSnapshot` throws.
    package func makeSnapshot(in directory: String) async throws -> (file: SnapshotFile, appliedIndex: LogIndex) {
        let draft = try await draft(in: directory)
        let snapshot = try await store.exportSnapshot(to: draft.path, checkpoint: draft.checkpoint, id: draft.id)
        return (draft.file(of: snapshot, loan: nil), snapshot.appliedIndex)
    }

    /// Writes a file that lists the pieces. Their rows stay in PostgreSQL until a member asks for them.
    func lendSnapshot() async throws -> SnapshotFile {
        let draft = try await draft(in: context.snapshotDirectory)
        let lent = try await store.lendSnapshot(to: draft.path, checkpoint: draft.checkpoint, id: draft.id)
        return draft.file(of: lent.snapshot, loan: lent.loan)
    }

    /// A snapshot whose file is not written yet.
    private struct Draft {
        let id = UInt64.random(in: 1...(.max))
        let directory: String
        let checkpoint: LedgerCheckpoint
        let logHold: LogHold

        var path: String { "\(directory)/\(LedgerSnapshot.fileName(index: checkpoint.index, id: id))" }

        func file(of snapshot: LedgerSnapshot, loan: PieceLoan?) -> SnapshotFile {
            let outline = SnapshotOutline(
                id: id, index: checkpoint.index, term: checkpoint.term, membership: checkpoint.membership,
                byteCount: snapshot.byteCount)
            return SnapshotFile(outline: outline, path: path, hold: (logHold, loan))
        }
    }

    private func draft(in directory: String) async throws -> Draft {
        try coordinator.checkTables()
        while true {
            let checkpoint = try await newestCheckpoint()
            // There is no hold if the log was compacted up to a newer checkpoint meanwhile.
            if let hold = coordinator.retention.hold(after: checkpoint.index) {
                return Draft(directory: directory, checkpoint: checkpoint, logHold: hold)
            }
        }
    }

    /// Writes a checkpoint if there is none.
    private func newestCheckpoint() async throws -> LedgerCheckpoint {
        let checkpoints = coordinator.checkpoints
        if let checkpoint = try await checkpoints.newest() { return checkpoint }
        try await coordinator.writeCheckpoint()
        guard let checkpoint = try await checkpoints.newest() else { throw NothingToSnapshot() }
        return checkpoint
    }
}
