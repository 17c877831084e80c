import Foundation
import TestSupport

/// A file system in memory that a test can fill. Mounting it needs root.
final class SmallDisk {
    let directory: TestDirectory
    private var ballast: String { "\(directory.path)/ballast" }

    init?(mebibytes: Int = 1) throws {
        directory = try TestDirectory()
        guard mount("redoubt-test", directory.path, "tmpfs", 0, "size=\(mebibytes)m") == 0 else { return nil }
    }

    deinit { umount2(directory.path, Int32(MNT_DETACH)) }

    var freeBytes: Int {
        var status = statvfs()
        statvfs(directory.path, &status)
        return Int(status.f_bavail * status.f_frsize)
    }

    func fill(leaving bytes: Int) {
        makeRoom()
        let descriptor = open(ballast, O_WRONLY | O_CREAT, 0o600)
        defer { close(descriptor) }
        // A merge may take room meanwhile.
        while freeBytes > bytes, posix_fallocate(descriptor, lseek(descriptor, 0, SEEK_END), freeBytes - bytes) != 0 {}
    }

    func makeRoom() { unlink(ballast) }
}
