public import Basics

/// Makes and opens stores on disk. `TableStore` describes how they work.
public enum DiskStore {
    /// An empty store.
    ///
    /// - Parameters:
    ///   - parent: where its working folder is made. It is created if it is missing.
    ///   - version: the version of the cluster, whose programs must be able to open what the store saves.
    ///   - cacheBytes: the memory that RocksDB may take, for version 0.4.
    public static func make(
        in parent: String, version: ClusterVersion = .latest, cacheBytes: Int = 0
    ) throws -> any KeyValueStore {
        let folder = try WorkingFolder(in: parent)
        guard version == .v0_4 else { return try TableStore(in: folder, saved: nil) }
        return UpgradingStore(try RocksStore(in: folder, saved: nil, cacheBytes: cacheBytes), in: parent)
    }

    /// A working copy of a folder that a store has saved. That folder stays as it is, and may be removed afterwards.
    public static func open(_ saved: String, in parent: String, cacheBytes: Int = 0) throws -> any KeyValueStore {
        let folder = try WorkingFolder(in: parent)
        try SavedFolder(path: saved).copy(to: folder.path)
        if FileSystem.exists("\(folder.path)/\(SavedFolder.formatFile)") {
            return try TableStore(in: folder, saved: saved)
        }
        return UpgradingStore(try RocksStore(in: folder, saved: saved, cacheBytes: cacheBytes), in: parent)
    }

    /// Removes the working folders and the unfinished saves of processes that have ended.
    public static func removeLeftovers(in parent: String) { WorkingFolder.removeLeftovers(in: parent) }

    /// Removes what a store has saved, durably. Does nothing if the folder does not exist.
    public static func remove(saved folder: String) throws {
        guard FileSystem.exists(folder) else { return }
        try FolderTree.remove(folder)
        try FileSystem.synchronizeDirectory(of: folder)
    }
}
