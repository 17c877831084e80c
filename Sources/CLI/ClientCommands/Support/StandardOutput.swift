import ArgumentParser
import Foundation

/// Results of commands. A closed pipe is silent, and any other failure gets plain words.
package enum StandardOutput {
    /// At a closed pipe it throws the exit code that a shell shows for SIGPIPE.
    package static func write(_ bytes: [UInt8]) throws {
        guard try offer(bytes) else { throw ExitCode(128 + SIGPIPE) }
    }

    /// False if the pipe is closed.
    static func offer(_ bytes: [UInt8]) throws -> Bool {
        let code = write(bytes, to: STDOUT_FILENO)
        guard code == 0 || code == EPIPE else { throw failure(code) }
        return code == 0
    }

    /// `print` ignores errors. But its last line end stays in the buffer, so a full disk shows when the program ends.
    package static func checkAtExit() {
        on_exit(
            { status, _ in
                guard fflush(nil) != 0, case let code = errno, code != EPIPE else { return }
                StandardError.line("Error: \(StandardOutput.failure(code))")
                _exit(status == 0 ? 1 : status)
            }, nil)
    }

    /// Returns the number of the error, or 0.
    static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32 {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN {
                // The parent process may have made the pipe non-blocking.
                var wanted = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                poll(&wanted, 1, -1)
            } else if errno != EINTR {
                return errno
            }
        }
        return 0
    }

    private static func failure(_ code: Int32) -> CommandFailure {
        CommandFailure("standard output: cannot write: \(String(cString: strerror(code)))")
    }
}

extension CommandFailure {
    /// The path and the cause of one of Foundation's errors about files, which print as codes. Nil for other errors.
    package init?(fileError error: any Error) {
        guard let error = error as? CocoaError else { return nil }
        let cause = (error.underlying as? POSIXError).map { String(cString: strerror($0.code.rawValue)) }
        let path = error.filePath ?? error.url?.path
        self.init((path.map { $0 + ": " } ?? "") + (cause ?? error.localizedDescription))
    }
}
