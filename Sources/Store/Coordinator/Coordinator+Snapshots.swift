import Basics
import Ledger
package import LedgerStore
import Logging
public import Raft
public import Replica
import Synchronization

/// Thrown while there is nothing that a snapshot could hold.
public struct NothingToSnapshot: Error, Equatable, CustomStringConvertible {
    public var description: String { "nothing is committed yet that a snapshot could hold" }
}

/// Snapshots for operators, and for members that need entries already dropped from the log.
extension Coordinator {
    /// Writes a snapshot at the newest checkpoint into `directory`, after writing a checkpoint if there is none. The
    /// second value is the last entry that the tables include. With `lends` the rows stay in PostgreSQL until a member asks.
    ///
    /// Throws `NothingToSnapshot`, `FileError`, and what `LedgerStore.exportSnapshot` throws.
    public func makeSnapshot(
        directory: String, id: UInt64 = .random(in: 1...(.max)), lends: Bool = false
    ) async throws -> (file: SnapshotFile, appliedIndex: LogIndex) {
        try checkTables()
        var (checkpoint, hold) = (try await newestCheckpoint(), LogHold?.none)
        while true {
            hold = retention.hold(after: checkpoint.index)
            if hold != nil { break }
            // Newer checkpoints were written meanwhile, and the log was compacted up to them.
            checkpoint = try await newestCheckpoint()
        }
        let path = "\(directory)/\(LedgerSnapshot.fileName(index: checkpoint.index, id: id))"
        let snapshot: LedgerSnapshot
        var loan: PieceLoan?
        if lends {
            (snapshot, loan) = try await store.lendSnapshot(to: path, checkpoint: checkpoint, id: id)
        } else {
            snapshot = try await store.exportSnapshot(to: path, checkpoint: checkpoint, id: id)
        }
        let outline = SnapshotOutline(
            id: id, index: checkpoint.index, term: checkpoint.term, membership: checkpoint.membership,
            byteCount: snapshot.byteCount)
        return (SnapshotFile(outline: outline, path: path, hold: (hold, loan)), snapshot.appliedIndex)
    }

    private func newestCheckpoint() async throws -> LedgerCheckpoint {
        if let checkpoint = try await checkpoints.newest() { return checkpoint }
        let fold = try await sequencer.committedFold()
        guard fold.index > .zero else { throw NothingToSnapshot() }
        try await checkpoints.writeNext(fold)
        guard let checkpoint = try await checkpoints.newest() else { throw NothingToSnapshot() }
        return checkpoint
    }

    /// `check` comes before each snapshot for another member.
    package func checkSnapshots(with check: @escaping @Sendable () async throws -> Void) {
        snapshotCheck.withLock { $0 = check }
    }

    /// The piece that the last snapshot could not send, because its rows have changed without an entry.
    package func takeAlteredPiece() -> Piece? { pieceTransfer.altered.withLock { $0.take() } }

    public func snapshotWanted(_ answer: @escaping @Sendable (SnapshotFile?) -> Void) {
        Task { [self] in
            do {
                try await snapshotCheck.withLock { $0 }()
                answer(try await makeSnapshot(directory: options.snapshotDirectory, lends: true).file)
            } catch {
                logger.error("no snapshot can be made", metadata: ["error": "\(error)"])
                answer(nil)
            }
        }
    }

    public func install(_ outline: SnapshotOutline, path: String, _ answer: @escaping @Sendable (Bool) -> Void) {
        Task { [self] in
            do {
                // One from before a restart may still need its note and its pieces.
                while store.isInstalling { try await Task.sleep(for: .milliseconds(100)) }
                try await receive(outline, path: path)
                logger.info("snapshot installed", metadata: ["index": "\(outline.index)"])
                answer(true)
            } catch {
                logger.error("the snapshot can't be installed", metadata: ["error": "\(error)"])
                // The store has ended half-way, and so does the process. The next start goes on with the note.
                if error is LedgerStoreError, store.progress.isPartial { return }
                installation.giveUp(path: path)
                answer(false)
            }
        }
    }

    public var unfinishedSnapshot: String? { installation.unfinished }

    private func receive(_ outline: SnapshotOutline, path: String) async throws {
        let header = try LedgerSnapshot.header(path: path, clusterID: checkpoints.clusterID)
        let loaded: LedgerSnapshot? = try await onOwnThread("pieces") { [store] in
            guard header.schemaVersion >= ClusterVersion.v0_3.version(of: .schema) else { return nil }
            return try LedgerSnapshot.load(path: path, clusterID: header.clusterID, pace: store.pace)
        }
        guard let pieces = loaded?.pieces else {
            try installation.begin(outline, path: path)
            return try await install(snapshotPath: path)
        }
        let source = try pieceTransfer.source(of: pieces, snapshot: header.id)
        try installation.setUncomparedSource(replica.overview.status.leader?.number ?? 0)
        if await hasNothingToLose() {
            try installation.expectDatabaseAhead()
            return try await install(snapshotPath: path, loaded: loaded, source: source) {
                try installation.begin(outline, path: path)
            }
        }
        try await onOwnThread("pieces") { [self] in
            pieceTransfer.gatheredIndex.withLock { $0 = header.index }
            let folder = PieceFolder(ofSnapshot: path)
            installation.removePieces(in: folder, except: pieces)
            installation.awaitRemovals()
            try pieceTransfer.gather(pieces, from: source, in: folder)
        }
        try installation.begin(outline, path: path)
        try await install(snapshotPath: path, loaded: loaded)
    }

    /// Neither the log nor the database has an entry, so the pieces need not wait in a folder until all are here.
    private func hasNothingToLose() async -> Bool {
        guard replica.lastIndex == .zero else { return false }
        // The node may just have started.
        return (try? await store.waitUntilReady(deadline: .now + .seconds(5))) != nil && store.appliedIndex == .zero
    }

    /// Removes the pieces of snapshots once this node follows the log. They may hold what is erased later.
    func removeUnneededPieces() {
        let overview = replica.overview.current
        guard overview.incomingSnapshot == nil, overview.isInTouch, let committed = overview.clusterCommit,
            committed > .zero, overview.last >= max(committed, pieceTransfer.gatheredIndex.withLock({ $0 }))
        else { return }
        installation.removePieces(in: PieceFolder(receivedIn: options.snapshotDirectory))
    }

    /// Replaces the content of PostgreSQL, the newest checkpoint and the fold by a snapshot, in this order. Each step
    /// is durable before the next; `SnapshotInstallation` does what comes before and after them. The node must not
    /// lead.
    ///
    /// Changes nothing before the whole file has been checked and its fold could be read. Returns at once if the node
    /// already has everything in the snapshot. Throws the errors of `LedgerStore.installSnapshot`, `InvalidLedgerState`
    /// if the nodes are configured differently, `FileError`, or `SequencerError.leads`.
    ///
    /// - Parameter afterTables: comes between PostgreSQL and the checkpoint. The others go to `installSnapshot`.
    package func install(
        snapshotPath path: String, loaded: LedgerSnapshot? = nil, source: (any PieceSource)? = nil,
        afterTables: () throws -> Void = {}
    ) async throws {
        let header = try LedgerSnapshot.header(path: path, clusterID: checkpoints.clusterID)
        // The log may already be compacted beyond the snapshot. Falling back to the snapshot would leave a gap.
        if foldedIndex >= header.index, store.flushedIndex >= header.appliedIndex { return }
        let decoded = Mutex<LedgerState?>(nil)
        let snapshot = try await store.installSnapshot(path: path, loaded: loaded, source: source) {
            [capacities, store] snapshot in
            let state = try LedgerState(decoding: snapshot.checkpoint.state, configuration: capacities)
            guard state.applied == snapshot.header.index else {
                throw FileError.damaged(path: path, reason: "its fold is at entry \(state.applied)")
            }
            store.follow(state.timeline, at: state.applied)
            decoded.withLock { $0 = state }
        }
        try afterTables()
        try await checkpoints.replace(by: snapshot.checkpoint)
        guard let state = decoded.withLock({ $0.take() }) else { preconditionFailure("accepted without a fold") }
        try await sequencer.install(CommittedFold(state: state, term: header.term, membership: header.membership))
    }
}
