import Basics
import Coordinator
import Ledger
package import LedgerStore
package import Raft
import Replica
import Synchronization

/// Gives what a snapshot's file only lists: the rows of its pieces, and the records of its state.
package protocol SnapshotSource: PieceSource {
    /// Asks for records. The result waits for the answer.
    func requestRecords(_ request: RecordRequest) -> () throws -> RecordAnswer
}

/// Chooses how a snapshot is installed, and removes what an installation leaves behind.
package struct SnapshotReceiver: TransferPart {
    let context: TransferContext
    let pieces: PieceTransfer

    /// The node must not lead. Throws the errors of `LedgerStore.installSnapshot`, `InvalidLedgerState` if the nodes are
    /// configured differently, `FileError`, or `SequencerError.leads`.
    ///
    /// - Parameter source: nil for the present leader.
    package func install(_ outline: SnapshotOutline, path: String, from source: (any SnapshotSource)? = nil)
        async throws
    {
        // An installation from before a restart may still need its note and its pieces.
        while store.isInstalling { try await Task.sleep(for: .milliseconds(100)) }
        let header = try LedgerSnapshot.header(path: path, clusterID: coordinator.checkpoints.clusterID)
        var snapshot = ReceivedSnapshot(context: context, outline: outline, path: path, header: header)
        let method = try await prepare(&snapshot, from: source)
        try await method.install(snapshot)
    }

    /// Stages the state's records, and returns the way in which the rows follow.
    private func prepare(_ snapshot: inout ReceivedSnapshot, from source: (any SnapshotSource)?) async throws
        -> any InstallMethod
    {
        let content = try await onOwnThread("pieces") { [snapshot] in
            try LedgerSnapshot.load(path: snapshot.path, clusterID: snapshot.header.clusterID, pace: store.pace)
        }
        guard let listed = content.pieces else {
            throw FileError.damaged(path: snapshot.path, reason: "it lists no pieces")
        }
        let leader: any SnapshotSource = try source ?? pieces.source(of: listed, snapshot: snapshot.header.id)
        if let storage = coordinator.options.storage {
            let records = RecordReceiver(context: context, checkpoint: content.checkpoint, storage: storage)
            snapshot.staged = try await records.fetch(from: leader)
        }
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
