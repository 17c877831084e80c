package import Basics
import Detection
import DiskStore
package import Raft

/// A checkpoint's file has the head of the state, and a folder beside it has the records. The folder
/// is written first, so a file always has its folder.
extension LedgerCheckpoint {
    private static let folderSuffix = ".records"

    package static func recordFolder(index: LogIndex, in directory: String) -> String {
        recordFolder(of: "\(directory)/\(fileName(index: index))")
    }

    package static func recordFolder(of file: String) -> String { file + folderSuffix }

    /// A second copy of a checkpoint's file, among its records. Records can be computed again from PostgreSQL, but the head
    /// can't, and after an erasure a single node has only this checkpoint.
    package static func sparePath(of file: String) -> String { recordFolder(of: file) + "/HEAD" }

    /// Writes the state's changes to its store, and saves that in `directory`. The caller then writes the file. No
    /// other copy of the state may write meanwhile. A state without storage has its records in the file.
    package init(
        savingRecordsOf state: inout LedgerState, in directory: String, clusterID: String, term: Term,
        membership: Membership, pace: Pace = .unlimited
    ) throws {
        try state.records.flush()
        try state.records.stored.store?.save(to: Self.recordFolder(index: state.applied, in: directory))
        self.init(
            clusterID: clusterID, index: state.applied, term: term, membership: membership,
            state: state.records.hasStorage ? state.encodeHead(pace: pace) : state.encode())
    }

    /// Returns the state, with a working copy of its records. Throws `FileError.damaged` with the folder's path if they
    /// are damaged.
    package func open(in directory: String, _ storage: StateStorage) throws -> LedgerState {
        let head = try LedgerState.Head(decoding: state, configuration: storage.configuration)
        let folder = Self.recordFolder(index: index, in: directory)
        do {
            return try head.state(with: storage.records(savedIn: folder))
        } catch FileError.damaged(_, let reason) {
            throw FileError.damaged(path: folder, reason: reason)
        } catch  where error is InvalidLedgerState || error is MalformedBytes {
            throw FileError.damaged(path: folder, reason: "\(error)")
        }
    }

    /// Removes the folders that have no file.
    ///
    /// - Parameter newest: the name of a checkpoint. Later folders stay, because they may still get their files.
    package static func removeUnusedFolders(
        in directory: String, through newest: String = fileName(index: LogIndex(UInt64.max))
    ) throws {
        let names = try FileSystem.names(in: directory)
        for name in names {
            let file = String(name.prefix(newest.count))
            guard name.dropFirst(newest.count).hasPrefix(folderSuffix), file <= newest, !names.contains(file) else {
                continue
            }
            try DiskStore.remove(saved: "\(directory)/\(name)")
        }
    }
}
