import Basics
import Foundation
package import Ledger
package import LedgerStore
import Postgres
package import Raft
import RaftLog
package import Replica
package import Security

/// The newest checkpoint of a node that converts.
package struct ConversionStart: Sendable {
    package fileprivate(set) var state: LedgerState
    package fileprivate(set) var membership: Membership
    fileprivate var term = Term.zero
    fileprivate var notices: [String] = []
    fileprivate let clusterID: String

    package var index: LogIndex { state.applied }

    package init(checkpoints: String, clusterID: String, founding: Membership, _ storage: StateStorage) throws {
        self.clusterID = clusterID
        guard let checkpoint = try LedgerCheckpoint.newest(in: checkpoints, clusterID: clusterID).checkpoint else {
            state = storage.emptyState()
            membership = founding
            return
        }
        state = try LedgerState(toConvert: checkpoint.state, storage)
        membership = checkpoint.membership
        term = checkpoint.term
    }
}

/// A node's state machine during a conversion.
///
/// Members that were stopped one after the other have logs of different lengths, and Raft settles that as it always does. The
/// leader appends the entry of the conversion. Each node applies the log through it and no further, so that its tables stay as
/// they are while it reads them. It goes on voting and replicating, and the members that have finished can serve as soon as one
/// of them leads.
package final class ConversionAgreement: Sendable {
    /// The node can't convert at the entry at which the others have.
    package struct LeftBehind: Error, CustomStringConvertible {
        package let description: String
    }

    /// A state from such tables would look sound, and know too little for ever.
    private struct MissingPayments: Error, CustomStringConvertible {
        let rows: Int
        let applied: Int

        var description: String {
            "the state can't be computed from PostgreSQL, which has \(rows) of its \(applied) payments. The old checkpoint "
                + "stays. Put the rows back, or restore a backup. To go on without them, run "
                + "UPDATE ledger SET transactions = \(rows) in that database"
        }
    }

    private static let pause: TimeInterval = 0.02
    private static let reportInterval = Duration.seconds(10)

    private let replica: Replica
    private let store: LedgerStore
    private let sealer: Sealer
    private let storage: StateStorage
    private let onFailure: @Sendable (any Error) -> Void

    /// - Parameter onFailure: must end the process.
    package init(
        replica: Replica, store: LedgerStore, sealer: Sealer, storage: StateStorage,
        onFailure: @escaping @Sendable (any Error) -> Void
    ) {
        self.replica = replica
        self.store = store
        self.sealer = sealer
        self.storage = storage
        self.onFailure = onFailure
    }

    /// Blocks until the converted state is the only checkpoint. Returns its index, and `Conversion.notices`.
    package func convert(
        _ start: ConversionStart, savingIn directory: String, checkpoints: String, progress: (String) -> Void
    ) throws -> (index: LogIndex, notices: [String]) {
        let end = try followLog(from: start, progress)
        // This node takes no payments until it has finished, so the first member that has finished must lead.
        try blockUntilDone { [replica] in await replica.setMayLead(false, because: .content) }
        var state = try rebuild(
            end.state, isHealing: start.state.clusterVersion == .latest, savingIn: directory, progress)
        try LedgerCheckpoint(
            savingRecordsOf: &state, in: checkpoints, clusterID: end.clusterID, term: end.term,
            membership: end.membership
        ).write(in: checkpoints)
        try LedgerCheckpoint.removeOld(in: checkpoints, keeping: 1)
        return (end.index, end.notices)
    }

    /// Through the entry of the conversion.
    private func followLog(from start: ConversionStart, _ progress: (String) -> Void) throws -> ConversionStart {
        var end = start
        var lastProposal = (term: Term.zero, after: LogIndex.zero)
        var nextReport = ContinuousClock.now
        while true {
            store.follow(end.state.timeline, at: end.index)
            store.commitAdvanced(to: end.index)
            let overview = replica.overview.current
            if nextReport <= .now {
                progress(
                    overview.status.leader == nil
                        ? "It waits for a leader" : "It has read entry \(end.index) of \(overview.last)")
                nextReport = .now + Self.reportInterval
            }
            guard end.index >= overview.commit else {
                for entry in try replica.entries(from: end.index.next, through: overview.commit, maxBytes: 1 << 20) {
                    if try apply(entry, to: &end) { return end }
                }
                continue
            }
            let status = overview.status
            let isCaughtUp = status.role == .leader && status.established && end.index == replica.lastIndex
            if isCaughtUp, lastProposal != (status.term, end.index) {
                lastProposal = (status.term, end.index)
                let command = try Conversion.nextCommand(after: end.state, sealer: sealer)
                replica.propose(command.encode(), term: status.term, epoch: status.term.rawValue) { _ in }
            }
            Thread.sleep(forTimeInterval: Self.pause)
        }
    }

    /// True for the entry of the conversion.
    private func apply(_ entry: LogEntry, to end: inout ConversionStart) throws -> Bool {
        let isConversion = try entry.kind == .command && Command.decode(entry.payload).isConversion
        if isConversion { end.notices = Conversion.notices(for: end.state) }
        try end.state.applyConverting(entry, sealer: sealer, storage)
        end.term = entry.term
        if entry.kind == .membership, let membership = Membership(decoding: entry.payload) {
            end.membership = membership
        }
        return isConversion
    }

    /// Waits for PostgreSQL as long as it takes.
    ///
    /// - Parameter isHealing: the node's records are damaged. Its tables then have to be whole.
    private func rebuild(
        _ state: LedgerState, isHealing: Bool, savingIn directory: String, _ progress: (String) -> Void
    ) throws -> LedgerState {
        // Earlier programs refuse the log from now on.
        replica.upgradeLog(to: .latest)
        store.follow(state.timeline, at: state.applied)
        store.commitAdvanced(to: state.applied)
        while true {
            do {
                try blockUntilDone { [store, index = state.applied] in
                    try await store.waitUntilApplied(index, deadline: .now + Self.reportInterval)
                }
                if store.appliedIndex > state.applied {
                    onFailure(LeftBehind(description: "PostgreSQL has entries from after the conversion"))
                }
                let history = try store.openHistory(interrupter: PostgresInterrupter())
                if isHealing, case let rows = try history.countPayments(), rows != history.transactions {
                    throw MissingPayments(rows: rows, applied: history.transactions)
                }
                var rebuild = StateRebuild(for: state, storage: storage, sealer: sealer, savingIn: directory)
                return try rebuild.run(on: history, progress: progress)
            } catch LedgerStoreError.notAppliedInTime(_, let applied) {
                progress("It waits for PostgreSQL, which has entry \(applied) of \(state.applied)")
            } catch let error as PostgresError where error.isTemporary {
                progress("It waits for PostgreSQL: \(error)")
                Thread.sleep(forTimeInterval: 2)
            }
        }
    }
}

/// `followLog` reads the replica's overview instead.
extension ConversionAgreement: ReplicaDelegate {
    package func statusChanged(_ status: Status) {}
    package func committed(through index: LogIndex) {}
    package func received(_ content: [UInt8], from node: NodeID) {}
    package func timePassed() {}
    package func peerConnected(_ node: NodeID) {}
    package func peerLost(_ node: NodeID) {}
    package func compactionFloorRose(to index: LogIndex) {}
    package func failed(_ error: any Error) { onFailure(error) }
}

/// Only a converted state is sent, and only a node that runs can install one.
extension ConversionAgreement: SnapshotDelegate {
    package var unfinishedSnapshot: String? { nil }

    package func snapshotWanted(_ answer: @escaping @Sendable (SnapshotFile?) -> Void) { answer(nil) }

    package func install(_ outline: SnapshotOutline, path: String, _ answer: @escaping @Sendable (Bool) -> Void) {
        onFailure(LeftBehind(description: "the leader's log begins after this node's, which is not converted"))
    }

    package func receivedPieceMessage(_ content: [UInt8], from node: NodeID) {}
}
