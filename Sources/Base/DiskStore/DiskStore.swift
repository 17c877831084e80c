public import Basics

/// Makes and opens stores on disk. `TableStore` describes how they work.
public enum DiskStore {
    /// An empty store.
    ///
    /// - Parameter parent: where its working folder is made. It is created if it is missing.
    public static func make(in parent: String) throws -> any KeyValueStore {
        try TableStore(in: WorkingFolder(in: parent), saved: nil)
    }

    /// A working copy of a folder that a store has saved. That folder stays as it is, and may be removed afterwards.
    public static func open(_ saved: String, in parent: String) throws -> any KeyValueStore {
        let folder = try WorkingFolder(in: parent)
        try SavedFolder(path: saved).copy(to: folder.path)
        return try TableStore(in: folder, saved: saved)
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
