import CSystemd
import Glibc
package import Logging
import Synchronization

/// Tells systemd when the node has started, and what it waits for.
package final class ServiceManager: Sendable {
    private struct State {
        var isListening = false
        /// The last message that was sent.
        var sent = ""
        var hasWarned = false
    }

    private let notify: @Sendable (String) -> Int32
    private let logger: Logger
    private let state = Mutex(State())

    /// - Parameter notify: sends a message, and returns a negative number for an error.
    package init(logger: Logger, notify: @escaping @Sendable (String) -> Int32) {
        self.notify = notify
        self.logger = logger
    }

    /// Nil if no service manager listens.
    static func ofThisProcess(logger: Logger) -> ServiceManager? {
        getenv("NOTIFY_SOCKET") == nil ? nil : ServiceManager(logger: logger) { sd_notify(0, $0) }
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
            let code = notify(message)
            if code >= 0 {
                state.sent = message
            } else if !state.hasWarned {
                state.hasWarned = true
                logger.warning(
                    "the service manager cannot be told how this node is",
                    metadata: ["error": "\(String(cString: strerror(-code)))"])
            }
        }
    }
}
