import Basics
import Conversion
import Detection
import DiskStore
import Glibc
import Ledger
import LedgerStore
import Synchronization

/// The state of a full backup on its way from a `RestorePlan` to its `Restore`. Its store is in a folder beside the snapshot.
package final class RestoredState: Sendable {
    /// Small, because a test runs beside a node.
    package static let defaultCacheBytes = 128 << 20

    let storage: StateStorage
    private let state: Mutex<LedgerState?>

    /// Reads the head from the downloaded snapshot, and the records from the target. Blocks.
    init(
        of full: FullBackup, in archive: Archive, snapshotPath: String, cacheBytes: Int, progress: (String) -> Void
    ) throws {
        Self.removeLeftovers(ofSnapshot: snapshotPath)
        storage = StateStorage(
            directory: Self.folder(ofSnapshot: snapshotPath), configuration: full.capacities, cacheBytes: cacheBytes)
        let bytes = try LedgerSnapshot.load(path: snapshotPath, clusterID: archive.clusterID).checkpoint.state
        let loaded: LedgerState
        if LedgerState.isReadable(bytes), let records = try ArchivedRecords(of: full, in: archive) {
            let head = try LedgerState.Head(decoding: bytes, configuration: full.capacities)
            loaded = try records.state(of: head, in: Records(in: storage.makeRecordStorage()), progress: progress)
        } else {
            loaded = try LedgerState(toConvert: bytes, storage)
        }
        state = Mutex(loaded)
    }

    /// Only one copy of a state may write to its store.
    func handOver() -> LedgerState {
        guard let state = state.withLock({ $0.take() }) else { preconditionFailure("a plan serves one restore") }
        return state
    }

    /// Removes the folder, with the stores of processes that were killed.
    package static func removeLeftovers(ofSnapshot path: String) {
        DiskStore.removeLeftovers(in: folder(ofSnapshot: path))
        rmdir(folder(ofSnapshot: path))
    }

    private static func folder(ofSnapshot path: String) -> String { path + ".state" }
}
