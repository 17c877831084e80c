import Glibc
package import Logging
import Synchronization

/// Tells systemd when the node has started, and what it waits for: datagrams to `NOTIFY_SOCKET`, as in sd_notify(3).
package final class ServiceManager: Sendable {
    private struct State {
        var isListening = false
        /// The last message that was sent.
        var sent = ""
        var hasWarned = false
    }

    private let socketPath: String
    private let logger: Logger
    private let state = Mutex(State())

    /// - Parameter socketPath: a path, or an abstract name after `@`.
    package init(socketPath: String, logger: Logger) {
        self.socketPath = socketPath
        self.logger = logger
    }

    /// Nil if no service manager listens.
    static func ofThisProcess(logger: Logger) -> ServiceManager? {
        getenv("NOTIFY_SOCKET").map { ServiceManager(socketPath: String(cString: $0), logger: logger) }
    }

    /// The node has not started before clients can connect.
    package func gatewayListens() { state.withLock { $0.isListening = true } }

    /// Sends only what has changed. A message that can't be sent is tried again with the next call.
    ///
    /// - Parameter status: what `systemctl status` shows.
    package func report(_ status: String, hasStarted: Bool) {
        state.withLock { state in
            guard state.isListening || !hasStarted else { return }
            // Each line is a setting, and errors of PostgreSQL have several.
            let line = status.split(whereSeparator: \.isNewline).joined(separator: " ").prefix(500)
            let message = (hasStarted ? "READY=1\n" : "") + "STATUS=\(line)\n"
            guard message != state.sent else { return }
            let code = send(message)
            if code == 0 {
                state.sent = message
            } else if !state.hasWarned {
                state.hasWarned = true
                logger.warning(
                    "the service manager cannot be told how this node is",
                    metadata: ["socket": "\(socketPath)", "error": "\(String(cString: strerror(code)))"])
            }
        }
    }

    /// Returns 0, or the number of the error.
    private func send(_ message: String) -> Int32 {
        var name = Array(socketPath.utf8)
        if name.first == UInt8(ascii: "@") { name[0] = 0 }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        guard name.count < MemoryLayout.size(ofValue: address.sun_path) else { return ENAMETOOLONG }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                sendto(descriptor, message, message.utf8.count, 0, address, length) < 0 ? errno : 0
            }
        }
    }
}
