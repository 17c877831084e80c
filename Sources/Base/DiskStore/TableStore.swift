import Basics
import Glibc
import Synchronization

/// A `KeyValueStore` in sorted files that never change, and are mapped. Its errors are `FileError`s.
///
/// The caller has a write buffer, a log and the order of the keys already, and reads random keys. So this store has no
/// buffer, no log and no cache: a write becomes tables at once, and a look-up reads a few cache lines of the page cache.
///
/// The first four bits of a key are its *partition*. Each partition has its own tables, and a merge takes only tables of
/// one. So if the keys are spread evenly, no merge needs more room than a sixteenth of the store.
///
/// The store works in a folder of its own, which it deletes at its end. Working folders and saved folders share the tables by
/// hard links, so saving and opening copy no records.
final class TableStore: KeyValueStore {
    /// A saved folder has this text in its file `SavedFolder.formatFile`.
    private static let format = Array("tables 1\n".utf8)

    private let tableSet: TableSet
    private let merger: Merger
    private let mergeWaitNanoseconds = Atomic<Int64>(0)

    /// - Parameter saved: the folder whose files are in the working folder. Nil for an empty store.
    init(in folder: WorkingFolder, saved: String?) throws(FileError) {
        if let saved, try FileSystem.contents(of: "\(folder.path)/\(SavedFolder.formatFile)") != Self.format {
            throw .system(path: saved, operation: "open", reason: "a later version of the program has written it")
        }
        tableSet = try TableSet(in: folder, saved: saved)
        merger = Merger(of: tableSet)
    }

    deinit { merger.stop() }

    func view() -> any KeyValueView { tableSet.view }

    func paceCompactions(by pause: @escaping @Sendable () -> Void) { merger.pace(by: pause) }

    func status() -> StoreStatus {
        let room = tableSet.room()
        var status = StoreStatus(diskBytes: room.storeBytes, surplusBytes: room.surplusBytes)
        status.failure = merger.failure
        status.diskWait = .nanoseconds(tableSet.disk.waitNanoseconds.load(ordering: .relaxed))
        status.mergeWait = .nanoseconds(mergeWaitNanoseconds.load(ordering: .relaxed))
        return status
    }

    // MARK: Writing

    func write(_ fill: (Put) throws -> Void) throws {
        let start = monotonicNanoseconds()
        try merger.waitUntilWriteMayBegin()
        mergeWaitNanoseconds.add(monotonicNanoseconds() - start, ordering: .relaxed)

        var batch = TableBatch(for: tableSet)
        try fill { key, value in try batch.put(key, value) }
        tableSet.add(try batch.finish())
        merger.wake()
    }

    func save(to folder: String) throws {
        if let failure = merger.failure, case .damaged = failure { throw failure }
        let tables = Array(tableSet.tables.joined())
        try SavedFolder.replace(folder) { new in
            guard mkdir(new, 0o700) == 0 else { throw FileError.lastSystemError(new, "create") }
            for table in tables {
                try table.makeDurable()
                try FolderTree.link(table.file.path, to: "\(new)/\(table.name)")
            }
            try FileSystem.replace("\(new)/\(SavedFolder.formatFile)", by: Self.format)
        }
        // A table that was retired meanwhile must not look as if nothing kept it.
        withExtendedLifetime(tables) { tableSet.addSavedFolder(folder) }
    }

    func beginCompaction(givesWay: Bool) -> Compaction {
        let write = tableSet.lastWrite
        // Nil until all partitions are rewritten. Tables that are retired later have nothing that was removed before.
        let awaited = Mutex<[TableName]?>(nil)
        return { [self] in
            if awaited.withLock({ $0 == nil }) {
                let progress = try merger.compact(through: write, givesWay: givesWay)
                guard progress == .finished else { return progress }
                awaited.withLock { $0 = tableSet.retiredInUse() }
            }
            let inUse = tableSet.retiredInUse()
            return awaited.withLock { $0?.contains(where: inUse.contains) } == true ? .waiting : .finished
        }
    }
}
