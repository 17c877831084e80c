import Basics
import Glibc

/// The small files that contain keys, and the commands that stand in for them.
enum KeyFile {
    static let maxByteCount = 16_384

    /// Reads the file. With `isSecret`, only its owner may have access to it. `failure` makes an error from a reason
    /// that follows the file's name: "is not a regular file".
    static func read<Failure: Error>(
        _ path: String, isSecret: Bool, _ failure: (_ reason: String) -> Failure
    ) throws(Failure) -> [UInt8] {
        if let command = KeyCommand(path) {
            do {
                return try command.output()
            } catch {
                throw failure("\(error)")
            }
        }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw failure("cannot be opened: \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw failure("is not a regular file")
        }
        guard !isSecret || status.st_mode & 0o077 == 0 else {
            throw failure("is open to group or others; its mode must be 0600 or 0400")
        }
        guard status.st_size <= maxByteCount else {
            throw failure("is larger than \(maxByteCount) bytes")
        }
        var bytes = [UInt8](repeating: 0, count: maxByteCount)
        var count = 0
        while count < maxByteCount {
            let got = bytes.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress! + count, $0.count - count) }
            if got < 0, errno == EINTR { continue }
            guard got >= 0 else { throw failure("cannot be read: \(String(cString: strerror(errno)))") }
            if got == 0 { break }
            count += got
        }
        return Array(bytes.prefix(count))
    }
}
