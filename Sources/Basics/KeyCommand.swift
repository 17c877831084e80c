import Glibc
import Synchronization

/// A shell command that prints a key, written `command:…` in the place of the key's file.
///
/// A process runs each command once and keeps what it printed, so that no request waits for a key service.
package struct KeyCommand: Hashable, Sendable {
    package struct Failure: Error, CustomStringConvertible {
        /// Follows the command's name. It never has what the command printed on standard output.
        package let description: String
    }

    private struct Output {
        let bytes: [UInt8]
        let version: Int
    }

    private static let prefix = "command:"
    private static let maxByteCount = 16_384
    private static let outputs = Mutex<[String: Output]>([:])

    private let script: String

    /// Nil for the path of a file.
    package init?(_ path: String) {
        guard path.hasPrefix(Self.prefix) else { return nil }
        script = String(path.dropFirst(Self.prefix.count))
    }

    /// Counts the runs that succeeded.
    var version: Int { Self.outputs.withLock { $0[script]?.version } ?? 0 }

    /// Blocks if the command has not run yet.
    package func output() throws(Failure) -> [UInt8] {
        if let known = Self.outputs.withLock({ $0[script] }) { return known.bytes }
        return try run()
    }

    /// Blocks. The earlier output stays if it throws.
    @discardableResult
    package func run(seconds: Int = 30) throws(Failure) -> [UInt8] {
        let (output, errors) = (try OutputPipe(), try OutputPipe())
        let process: Int32
        do {
            process = try SystemCommand.start(["/bin/sh", "-c", script], output: output.end, errors: errors.end)
        } catch {
            throw Failure(description: "cannot be started: \(error)")
        }
        let deadline = ContinuousClock.now + .seconds(seconds)
        var (status, hasEnded) = (Int32(0), false)
        // Not until the pipes close: the command may leave an agent running.
        while !hasEnded, output.bytes.count <= Self.maxByteCount, ContinuousClock.now < deadline {
            usleep(5_000)
            hasEnded = waitpid(process, &status, WNOHANG) != 0
            output.take(upTo: Self.maxByteCount + 1)
            errors.take(upTo: 500)
        }
        if !hasEnded {
            kill(-process, SIGKILL)
            while waitpid(process, &status, 0) < 0, errno == EINTR {}
        }
        let bytes = output.bytes
        guard bytes.count <= Self.maxByteCount else {
            throw Failure(description: "prints more than \(Self.maxByteCount) bytes")
        }
        guard hasEnded else { throw Failure(description: "has not ended within \(seconds) s") }
        guard status == 0, !bytes.isEmpty else {
            let end = status & 0x7F == 0 ? "ended with status \(status >> 8)" : "was ended by signal \(status & 0x7F)"
            let words = String(decoding: errors.bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
            let reason = words.isEmpty ? "" : ": " + words.joined(separator: " ")
            throw Failure(description: (status == 0 ? "printed nothing" : end) + reason)
        }
        let next = Output(bytes: bytes, version: version + 1)
        Self.outputs.withLock { $0[script] = next }
        return bytes
    }
}

/// Not a temporary file, which would put the key on a disk.
private final class OutputPipe {
    /// The end that is written to.
    let end: Int32
    private let source: Int32
    private(set) var bytes: [UInt8] = []

    init() throws(KeyCommand.Failure) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else {
            throw KeyCommand.Failure(description: "cannot be started: \(String(cString: strerror(errno)))")
        }
        for descriptor in ends { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
        _ = fcntl(ends[0], F_SETFL, O_NONBLOCK)
        source = ends[0]
        end = ends[1]
    }

    deinit {
        close(source)
        close(end)
    }

    /// Empties the pipe, and keeps the first `limit` bytes that have come through it.
    func take(upTo limit: Int) {
        var piece = [UInt8](repeating: 0, count: 65_536)
        let count = Glibc.read(source, &piece, 65_536)
        let room = limit - bytes.count
        if count > 0 { bytes += piece.prefix(min(count, room)) }
    }
}
