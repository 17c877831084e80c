import Basics
import CArchive
import Glibc

/// Writes a new `.tar.gz` with these files in one folder. Leaves no file if it fails.
func writeArchive(_ files: [String: [UInt8]], in folder: String, to path: String) throws {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else {
        throw CommandFailure("\(path) cannot be created: \(String(cString: strerror(errno))).")
    }
    let (archive, entry) = (archive_write_new(), archive_entry_new())
    defer {
        archive_entry_free(entry)
        archive_write_free(archive)
        close(descriptor)
    }
    func require(_ hasSucceeded: Bool) throws {
        if hasSucceeded { return }
        unlink(path)
        throw CommandFailure("\(path) cannot be written: \(String(cString: strerror(archive_errno(archive)))).")
    }
    try require(archive_write_set_format_ustar(archive) == ARCHIVE_OK)
    try require(archive_write_add_filter_gzip(archive) == ARCHIVE_OK)
    try require(archive_write_open_fd(archive, descriptor) == ARCHIVE_OK)
    for (name, bytes) in files.sorted(by: { $0.key < $1.key }) {
        archive_entry_set_pathname(entry, "\(folder)/\(name)")
        archive_entry_set_mode(entry, 0o100644)
        archive_entry_set_mtime(entry, Int(wallClockMicroseconds() / 1_000_000), 0)
        archive_entry_set_size(entry, Int64(bytes.count))
        try require(archive_write_header(archive, entry) == ARCHIVE_OK)
        try require(archive_write_data(archive, bytes, bytes.count) == bytes.count)
    }
    try require(archive_write_close(archive) == ARCHIVE_OK)
}
