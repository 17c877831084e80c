import Basics
import CRocksDB
import Glibc
import Synchronization

/// A `KeyValueStore` in RocksDB, as version 0.4 has it. Its errors are `FileError`s.
final class RocksStore: KeyValueStore, @unchecked Sendable {
    /// RocksDB and the shim do the locking.
    let handle: OpaquePointer?
    private let folder: WorkingFolder
    private let compactions: CompactionShare
    private let writeCount = Atomic<UInt64>(0)
    /// The `writeCount` at the beginning of each view that exists.
    let views = Mutex<[UInt64]>([])

    /// - Parameters:
    ///   - saved: the folder whose files are in the working folder. Nil for an empty store.
    ///   - cacheBytes: the memory for records, indexes and filters together. The store takes at least 2 MiB.
    init(in folder: WorkingFolder, saved: String?, cacheBytes: Int) throws {
        var handle: OpaquePointer?
        let compactions = CompactionShare()
        let context = Unmanaged.passUnretained(compactions).toOpaque()
        let pause: rocks_pause = { Unmanaged<CompactionShare>.fromOpaque($0!).takeUnretainedValue().giveWay() }
        try rocks_open(folder.path, max(0, cacheBytes), pause, context, &handle).check(saved ?? folder.path, "open")
        self.compactions = compactions
        self.folder = folder
        self.handle = handle
    }

    deinit { rocks_close(handle) }

    /// The working folder.
    var path: String { folder.path }

    /// RocksDB merges the whole store at once, which needs as much room again. So does the copy into a `TableStore`.
    func status() -> StoreStatus {
        let names = (try? FolderTree.children(of: path)) ?? []
        let diskBytes = names.reduce(0) { $0 + (FolderTree.size(ofFile: "\(path)/\($1)") ?? 0) }
        let neededBytes = diskBytes + diskBytes / 4
        return StoreStatus(diskBytes: diskBytes, surplusBytes: FolderTree.freeBytes(at: path) - neededBytes)
    }

    func view() -> any KeyValueView { RocksView(of: self, afterWrite: writeCount.load(ordering: .acquiring)) }

    func paceCompactions(by pause: @escaping @Sendable () -> Void) { compactions.pause.withLock { $0 = pause } }

    /// `UpgradingStore` does that.
    func upgradeFormat() {}

    func write(_ fill: (Put) throws -> Void) throws {
        let path = path
        let batch = rocks_batch_new(handle)
        defer { rocks_batch_free(batch) }
        try fill { key, value in
            try rocks_batch_put(batch, rocks_key(key), value.baseAddress, value.count).check(path, "write")
        }
        try rocks_batch_commit(batch).check(path, "write")
        writeCount.add(1, ordering: .releasing)
    }

    func save(to folder: String) throws {
        try SavedFolder.replace(folder) { new in
            try rocks_checkpoint(handle, new).check(path, "save")
            guard chmod(new, 0o700) == 0 else { throw FileError.lastSystemError(new, "chmod") }
        }
    }

    /// It never gives way, and waits for the scans that still read the old files.
    func beginCompaction(givesWay: Bool) -> Compaction {
        let write = writeCount.load(ordering: .acquiring)
        return { [self] in
            // RocksDB would keep the values that an older view needs.
            guard views.withLock({ $0.allSatisfy { $0 >= write } }), status().missingBytes == 0 else { return .waiting }
            try rocks_compact(handle).check(path, "compact")
            return .finished
        }
    }
}

/// What RocksDB's threads call. It exists before the store does.
private final class CompactionShare: Sendable {
    let pause = Mutex<(@Sendable () -> Void)?>(nil)

    func giveWay() { pause.withLock { $0 }?() }
}

extension rocks_status {
    /// Throws the error, if there is one. Call it once, because it frees the reason.
    func check(_ path: String, _ operation: String) throws(FileError) {
        guard let reason else { return }
        defer { free(reason) }
        let text = String(cString: reason)
        throw is_damage ? .damaged(path: path, reason: text) : .system(path: path, operation: operation, reason: text)
    }
}

extension rocks_key {
    init(_ key: StoreKey) { self.init(prefix: key.prefix, high: key.high, low: key.low) }
}
