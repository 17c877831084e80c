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

    /// For a file that never changes.
    static func link(_ source: String, to target: String) throws(FileError) {
        guard Glibc.link(source, target) != 0 else { return }
        let error = FileError.lastSystemError(target, "make a hard link")
        throw FileSystem.exists(source) ? error : .damaged(path: source, reason: "it is gone")
    }

    static func copy(_ source: String, to target: String) throws(FileError) {
        let writer = try FileWriter(path: target)
        while true {
            guard let piece = try FileSystem.contents(of: source, from: writer.byteCount, count: FileSystem.pieceBytes)
            else { throw .damaged(path: source, reason: "it was removed while it was copied") }
            if piece.isEmpty { return try writer.finish() }
            try piece.withUnsafeBufferPointer { piece throws(FileError) in
                try writer.write(UnsafeRawBufferPointer(piece))
            }
        }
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

extension FileError {
    /// For work that was not begun, because it would have filled the disk.
    static func noRoom(_ path: String, _ operation: String) -> FileError {
        .system(path: path, operation: operation, reason: String(cString: strerror(ENOSPC)))
    }
}
