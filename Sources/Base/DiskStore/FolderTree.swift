import Basics
import Glibc

/// System calls for folders with all that is in them.
enum FolderTree {
    static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    static func children(of folder: String) throws(FileError) -> [String] {
        try FileSystem.names(in: folder).filter { $0 != "." && $0 != ".." }
    }

    static func size(ofFile path: String) -> Int? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_size : nil
    }

    /// Whether it belongs to the user of this process.
    static func isOwn(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_uid == geteuid()
    }

    /// Creates the folder and those above it that are missing, durably.
    static func create(_ folder: String) throws(FileError) {
        guard !FileSystem.exists(folder) else { return }
        if errno == ENOENT, parent(of: folder) != folder { try create(parent(of: folder)) }
        guard mkdir(folder, 0o700) == 0 || errno == EEXIST else { throw .lastSystemError(folder, "create") }
        try FileSystem.synchronizeDirectory(of: folder)
    }

    /// Follows no symbolic link.
    static func remove(_ path: String) throws(FileError) {
        if unlink(path) == 0 || errno == ENOENT { return }
        guard errno == EISDIR else { throw .lastSystemError(path, "delete") }
        for name in try children(of: path) { try remove("\(path)/\(name)") }
        guard rmdir(path) == 0 else { throw .lastSystemError(path, "delete") }
    }
}
