import Glibc

/// Runs a shell command that prints a secret. What it prints on standard output reaches no disk and no message.
package enum ShellCommand {
    package struct Failure: Error {
        /// Follows the command's name.
        package let reason: String
        /// The beginning of its standard error, in one line.
        var errors = ""
    }

    /// Blocks until the command has ended. The output is not empty.
    package static func output(of script: String, milliseconds: Int, maxByteCount: Int) throws(Failure) -> [UInt8] {
        let (output, errors) = (try OutputPipe(), try OutputPipe())
        let process: Int32
        do {
            process = try SystemCommand.start(
                ["/bin/sh", "-c", script], output: output.end, errors: errors.end, inheritsFiles: false)
        } catch {
            throw Failure(reason: "cannot be started: \(error)")
        }
        let deadline = ContinuousClock.now + .milliseconds(milliseconds)
        var (status, hasEnded) = (Int32(0), false)
        // Not until the pipes close: the command may leave an agent running.
        while !hasEnded, output.bytes.count <= maxByteCount, ContinuousClock.now < deadline {
            usleep(5_000)
            hasEnded = waitpid(process, &status, WNOHANG) != 0
            output.take(upTo: maxByteCount + 1)
            errors.take(upTo: 500)
        }
        if !hasEnded {
            kill(-process, SIGKILL)
            while waitpid(process, &status, 0) < 0, errno == EINTR {}
        }
        guard output.bytes.count <= maxByteCount else {
            throw Failure(reason: "prints more than \(maxByteCount) bytes")
        }
        guard hasEnded else {
            let time = milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms"
            throw Failure(reason: "has not ended within \(time)")
        }
        guard status == 0, !output.bytes.isEmpty else {
            let end = status & 0x7F == 0 ? "ended with status \(status >> 8)" : "was ended by signal \(status & 0x7F)"
            let words = String(decoding: errors.bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
            throw Failure(reason: status == 0 ? "printed nothing" : end, errors: words.joined(separator: " "))
        }
        return output.bytes
    }
}

private final class OutputPipe {
    /// The end that is written to.
    let end: Int32
    private let source: Int32
    private(set) var bytes: [UInt8] = []

    init() throws(ShellCommand.Failure) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else {
            throw ShellCommand.Failure(reason: "cannot be started: \(String(cString: strerror(errno)))")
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
        let size = max(limit, 65_536)
        var piece = [UInt8](repeating: 0, count: size)
        let count = Glibc.read(source, &piece, size)
        let room = limit - bytes.count
        if count > 0 { bytes += piece.prefix(min(count, room)) }
    }
}
