import Basics
import Coordinator
import Detection
import Ledger
import LedgerStore
import Raft
import Synchronization

/// A snapshot whose file has arrived, with the steps that an `InstallMethod` puts in order. Each step is durable when it
/// returns.
struct ReceivedSnapshot: TransferPart {
    /// The replicated state of the snapshot, as bytes and decoded.
    struct State {
        let checkpoint: LedgerCheckpoint
        let ledger: LedgerState
    }

    let context: TransferContext
    let outline: SnapshotOutline
    let path: String
    let header: LedgerSnapshotHeader
    /// The state, whose records are durable already. Nil if this node keeps its records in memory.
    var staged: LedgerState?

    /// From now on a restart continues the installation.
    func writeNote() throws { try installation.begin(outline, path: path) }

    /// Changes nothing before the whole file has been checked and its state could be read. Returns nil if the node has
    /// everything in the snapshot already.
    func replaceTables(by rows: SnapshotRows) async throws -> State? {
        // The log may already be compacted beyond the snapshot. Falling back to the snapshot would leave a gap.
        if coordinator.stateIndex >= header.index, store.flushedIndex >= header.appliedIndex { return nil }
        let decoded = Mutex<LedgerState?>(nil)
        let snapshot = try await store.installSnapshot(path: path, rows: rows) { snapshot in
            let ledger =
                try staged
                ?? LedgerState(
                    decoding: snapshot.checkpoint.state, configuration: coordinator.capacities,
                    records: Records(in: coordinator.options.storage?.makeRecordStorage()))
            guard ledger.applied == snapshot.header.index else {
                throw FileError.damaged(path: path, reason: "its state is at entry \(ledger.applied)")
            }
            store.follow(ledger.timeline, at: ledger.applied)
            decoded.withLock { $0 = ledger }
        }
        guard let ledger = decoded.withLock({ $0.take() }) else { preconditionFailure("accepted without a state") }
        return State(checkpoint: snapshot.checkpoint, ledger: ledger)
    }

    /// Replaces the newest checkpoint, and then the state in memory.
    func adopt(_ state: State) async throws {
        try await coordinator.checkpoints.replace(by: state.checkpoint)
        try await coordinator.sequencer.install(
            CommittedState(state: state.ledger, term: header.term, membership: header.membership))
    }
}
