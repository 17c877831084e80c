import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Logging

/// Brings the records of a snapshot onto this node's disk, before anything else of the node changes.
///
/// They are assembled in a working copy with a small cache, which ends with the attempt. The result is saved as the folder
/// of the snapshot's checkpoint, so after a crash the checkpoint's file is all that is left to write.
struct RecordReceiver: TransferPart {
    let context: TransferContext
    let checkpoint: LedgerCheckpoint
    let storage: StateStorage

    /// Fetches only what differs from this node's newest checkpoint, unless that turns out to be damaged.
    func fetch(from leader: any SnapshotSource) async throws -> LedgerState {
        defer { store.showInstallation(nil) }
        @Sendable func fill(_ assembly: inout StateAssembly) throws {
            try assembly.fetch(
                progress: { store.showInstallation("of the state it has fetched \($0)") }, ask: leader.requestRecords)
        }
        if let own = try await coordinator.checkpoints.newest(openedIn: storage.secondary)?.state?.records {
            do {
                return try await assemble(from: own, fill)
            } catch FileError.damaged(_, let reason) {
                logger.warning("all records of the snapshot are fetched", metadata: ["reason": "\(reason)"])
            }
        }
        return try await assemble(from: nil, fill)
    }

    private func assemble(
        from own: Records?, _ fill: @escaping @Sendable (inout StateAssembly) throws -> Void
    ) async throws -> LedgerState {
        try await coordinator.checkpoints.removeStaged()
        let records = try await onOwnThread("records") {
            let head = try LedgerState.Head(decoding: checkpoint.state, configuration: storage.configuration)
            var assembly = StateAssembly(head, from: own ?? Records(in: storage.secondary.makeRecordStorage()))
            try fill(&assembly)
            return try assembly.finish().records.stored
        }
        return try await coordinator.checkpoints.stage(records, of: checkpoint, in: storage)
    }
}
