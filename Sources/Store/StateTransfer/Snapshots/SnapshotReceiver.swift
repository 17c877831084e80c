import Basics
import Coordinator
import Ledger
import LedgerStore
package import Raft
import Replica
import Synchronization

/// Chooses how a snapshot is installed, and removes what an installation leaves behind.
package struct SnapshotReceiver: TransferPart {
    let context: TransferContext
    let pieces: PieceTransfer

    /// The node must not lead. Throws the errors of `LedgerStore.installSnapshot`, `InvalidLedgerState` if the nodes are
    /// configured differently, `FileError`, or `SequencerError.leads`.
    package func install(_ outline: SnapshotOutline, path: String) async throws {
        // An installation from before a restart may still need its note and its pieces.
        while store.isInstalling { try await Task.sleep(for: .milliseconds(100)) }
        let header = try LedgerSnapshot.header(path: path, clusterID: coordinator.checkpoints.clusterID)
        var snapshot = ReceivedSnapshot(context: context, outline: outline, path: path, header: header)
        let method = try await prepare(&snapshot)
        try await method.install(snapshot)
    }

    /// Stages the state's records, and returns the way in which the rows follow.
    private func prepare(_ snapshot: inout ReceivedSnapshot) async throws -> any InstallMethod {
        let content = try await onOwnThread("pieces") { [snapshot] in
            try LedgerSnapshot.load(path: snapshot.path, clusterID: snapshot.header.clusterID, pace: store.pace)
        }
        let storage = content.checkpoint.hasRecords ? coordinator.options.storage : nil
        let records = storage.map { RecordReceiver(context: context, checkpoint: content.checkpoint, storage: $0) }
        guard let listed = content.pieces else {
            snapshot.staged = try await records?.read(path: snapshot.path)
            return WholeInstall()
        }
        let leader = try pieces.source(of: listed, snapshot: snapshot.header.id)
        snapshot.staged = try await records?.fetch(from: leader)
        try installation.setUncomparedSource(replica.overview.status.leader?.number ?? 0)
        if await hasNothingToLose() { return StreamedInstall(content: content, leader: leader) }
        return GatheredInstall(content: content, pieces: listed, leader: leader, transfer: pieces)
    }

    /// Whether neither the log nor the database has an entry.
    private func hasNothingToLose() async -> Bool {
        guard replica.lastIndex == .zero else { return false }
        // The node may just have started.
        return (try? await store.waitUntilReady(deadline: .now + .seconds(5))) != nil && store.appliedIndex == .zero
    }

    /// Removes the files of snapshots once this node follows the log, because they may hold what is erased later. To be
    /// called about once a second.
    package func removeLeftovers() {
        installation.noteProgress(of: store, lastIndex: replica.lastIndex)
        let overview = replica.overview.current
        guard overview.incomingSnapshot == nil, overview.isInTouch, let committed = overview.clusterCommit,
            committed > .zero, overview.last >= max(committed, pieces.gatheredIndex.withLock({ $0 }))
        else { return }
        installation.removePieces(in: PieceFolder(receivedIn: context.snapshotDirectory))
    }
}
