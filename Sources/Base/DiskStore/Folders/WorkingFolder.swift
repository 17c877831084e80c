import Basics
import Glibc

/// A private folder that lasts as long as this object.
///
/// A process that is killed cannot delete its folders, and several processes may share a parent. So the owner holds a
/// lock on its folder, which ends with the process. A folder that can be locked is a leftover.
final class WorkingFolder: Sendable {
    private static let prefix = "redoubt-working-"

    let path: String
    private let lock: Int32

    init(in parent: String) throws(FileError) {
        try FolderTree.create(parent)
        while true {
            let path = "\(parent)/\(Self.prefix)\(String(UInt64.random(in: 0 ... .max), radix: 16))"
            guard mkdir(path, 0o700) == 0 else { throw .lastSystemError(path, "create") }
            // Until it is locked, another process can take it for a leftover.
            guard let lock = try Self.lock(path) else { continue }
            self.path = path
            self.lock = lock
            return
        }
    }

    deinit {
        try? FolderTree.remove(path)
        close(lock)
    }

    static func removeLeftovers(in parent: String) {
        for name in (try? FolderTree.children(of: parent)) ?? [] where name.hasPrefix(prefix) {
            let path = "\(parent)/\(name)"
            guard FolderTree.isOwn(path), let lock = try? lock(path) else { continue }
            try? FolderTree.remove(path)
            close(lock)
        }
    }

    /// The descriptor that holds the lock; nil if the folder is locked already or gone.
    private static func lock(_ path: String) throws(FileError) -> Int32? {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard descriptor >= 0 else {
            if errno == ENOENT { return nil }
            throw .lastSystemError(path, "open")
        }
        if flock(descriptor, LOCK_EX | LOCK_NB) == 0, FileSystem.exists(path) { return descriptor }
        defer { close(descriptor) }
        guard errno == EWOULDBLOCK || errno == ENOENT else { throw .lastSystemError(path, "lock") }
        return nil
    }
}
