import Basics
import Glibc

/// Runs the command of `credential_process`. What it prints reaches no disk and no message.
package enum S3CredentialProcess {
    private static let byteLimit = 64 << 10

    /// Blocks until the command has ended. It does not wait for processes that the command leaves running.
    package static func output(of command: String, timeoutMilliseconds: Int) throws -> [UInt8] {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw FileError.lastSystemError("credential_process", "start") }
        defer { for end in ends { close(end) } }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let process = try SystemCommand.start(["/bin/sh", "-c", "exec 2>/dev/null\n\(command)"], output: ends[1])
        let deadline = ContinuousClock.now + .milliseconds(timeoutMilliseconds)
        var output: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: byteLimit)
        var status: Int32 = 0
        var hasEnded = false
        while output.count <= byteLimit, ContinuousClock.now < deadline {
            var readable = pollfd(fd: ends[0], events: Int16(POLLIN), revents: 0)
            if poll(&readable, 1, hasEnded ? 0 : 10) > 0 {
                let count = read(ends[0], &piece, byteLimit)
                output.append(contentsOf: piece.prefix(max(0, count)))
            } else if hasEnded {
                if status == 0 { return output }
                let signalNumber = status & 0x7F
                let code = signalNumber == 0 ? status >> 8 : 128 + signalNumber
                throw BackupError("credential_process ended with status \(code); run it by hand to see why")
            } else {
                hasEnded = waitpid(process, &status, WNOHANG) != 0
            }
        }
        if !hasEnded {
            kill(-process, SIGKILL)
            while waitpid(process, &status, 0) < 0, errno == EINTR {}
        }
        guard output.count <= byteLimit else { throw BackupError("credential_process prints more than 64 KiB") }
        throw BackupError("credential_process has not ended after \(timeoutMilliseconds) ms")
    }
}
