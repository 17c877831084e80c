import Basics
import LedgerStore
import Synchronization

/// One of the two ways to install a snapshot.
///
/// Once `SnapshotInstallation` has written its note, the node must be able to finish without any other member, also after
/// a crash. So each way writes the note only when all rows are on this machine. They differ in how the rows get there.
protocol InstallMethod {
    func install(_ snapshot: ReceivedSnapshot) async throws
}

/// The pieces wait in a folder until all have come. A node with content keeps that if the leader goes away meanwhile.
struct GatheredInstall: InstallMethod, Sendable {
    let content: LedgerSnapshot
    let pieces: [PieceSummary]
    let leader: any PieceSource
    let transfer: PieceTransfer

    func install(_ snapshot: ReceivedSnapshot) async throws {
        try await onOwnThread("pieces") {
            transfer.gatheredIndex.withLock { $0 = snapshot.header.index }
            let folder = PieceFolder(ofSnapshot: snapshot.path)
            snapshot.installation.removePieces(in: folder, except: pieces)
            snapshot.installation.awaitRemovals()
            try transfer.gather(pieces, from: leader, in: folder)
        }
        try snapshot.writeNote()
        guard let state = try await snapshot.replaceTables(by: .gathered(content)) else { return }
        try await snapshot.adopt(state)
    }
}

/// The pieces go from the leader straight into PostgreSQL. This is for an empty node, which has nothing to lose.
struct StreamedInstall: InstallMethod {
    let content: LedgerSnapshot
    let leader: any PieceSource

    func install(_ snapshot: ReceivedSnapshot) async throws {
        try snapshot.installation.expectDatabaseAhead()
        guard let state = try await snapshot.replaceTables(by: .streamed(content, from: leader)) else { return }
        try snapshot.writeNote()
        try await snapshot.adopt(state)
    }
}
