import Coordinator
import LedgerStore
import Logging
package import Raft
package import Replica

/// Keeps the members' tables equal where the log can't.
///
/// Nodes that apply the same log have the same tables. That fails in two ways. A node may need entries that the others
/// have compacted: then the leader's `SnapshotSender` gives its `SnapshotReceiver` a copy. Or a disk or a person may
/// change rows: the `Scrubber` finds that, and a `Repair` fetches the right ones. All of them work on pieces, which are
/// ranges of one table with a digest.
///
/// This module decides, and talks to the other members. The statements that read and replace rows are in the folder of
/// the same name in `LedgerStore`, because they need its connections and its apply thread.
package final class StateTransfer: TransferPart {
    let context: TransferContext
    package let sender: SnapshotSender
    package let receiver: SnapshotReceiver
    package let pace: SnapshotPace
    package let scrubber: Scrubber
    package let repair: Repair
    private let pieces: PieceTransfer

    package init(_ context: TransferContext) {
        self.context = context
        pieces = PieceTransfer(context)
        scrubber = Scrubber(context, pieces: pieces)
        sender = SnapshotSender(context: context, pieces: pieces)
        receiver = SnapshotReceiver(context: context, pieces: pieces)
        pace = SnapshotPace(exchange: scrubber.exchange)
        repair = Repair(context, scrubber: scrubber)
    }
}

extension StateTransfer: SnapshotDelegate {
    package func snapshotWanted(_ answer: @escaping @Sendable (SnapshotFile?) -> Void) {
        Task {
            do {
                // Damaged tables must not be copied to another node.
                try await scrubber.compareAll()
                answer(try await sender.lendSnapshot())
            } catch {
                logger.error("no snapshot can be made", metadata: ["error": "\(error)"])
                answer(nil)
            }
        }
    }

    package func install(_ outline: SnapshotOutline, path: String, _ answer: @escaping @Sendable (Bool) -> Void) {
        Task {
            do {
                try await receiver.install(outline, path: path)
                logger.info("snapshot installed", metadata: ["index": "\(outline.index)"])
                answer(true)
            } catch {
                logger.error("the snapshot can't be installed", metadata: ["error": "\(error)"])
                // The store has ended half-way, and so does the process. The next start goes on with the note.
                if error is LedgerStoreError, store.progress.isPartial { return }
                installation.giveUp(path: path)
                if installation.unfinished == nil { try? await coordinator.checkpoints.removeStaged() }
                answer(false)
            }
        }
    }

    package var unfinishedSnapshot: String? { installation.unfinished }
    package func committed(through index: LogIndex) { installation.committed(through: index) }
    package func peerLost(_ peer: NodeID) { pieces.peerLost(peer) }

    package func receivedPieceMessage(_ content: [UInt8], from peer: NodeID) {
        do {
            try content.withUnsafeBytes { try pieces.received($0, from: peer) }
        } catch {
            logger.error("dropped a malformed message", metadata: ["peer": "\(peer)", "error": "\(error)"])
        }
    }
}
