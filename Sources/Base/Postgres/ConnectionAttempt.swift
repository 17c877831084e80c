import Basics
import CLibpq
import Glibc
import Synchronization

/// Connects on a thread of its own. Only libpq's blocking call moves on to the next address when one does not answer,
/// and neither that call nor a name look-up can be interrupted.
final class ConnectionAttempt: Sendable {
    /// The address of libpq's connection, from the end of the attempt until the caller takes it.
    private let result = Monitor<Int?>(nil)

    deinit { PQfinish(OpaquePointer(bitPattern: result.withLock { $0 } ?? 0)) }

    static func run(
        _ keywords: [(String, String)], _ interrupter: PostgresInterrupter
    ) throws(PostgresError) -> OpaquePointer {
        let attempt = ConnectionAttempt()
        _ = DedicatedThread(name: "pg-connect") {
            let address = Int(bitPattern: connect(keywords))
            attempt.result.update { $0 = address }
        }
        while !interrupter.isInterrupted {
            guard let address = attempt.result.wait(timeoutMilliseconds: 100, until: { $0.take() }) else { continue }
            let handle = OpaquePointer(bitPattern: address)
            if let handle, PQstatus(handle) == CONNECTION_OK { return handle }
            defer { PQfinish(handle) }
            throw PostgresError(.connectFailed, String(cString: PQerrorMessage(handle)).trimmed, isConnectionLost: true)
        }
        throw PostgresError(.connectFailed, "interrupted", isConnectionLost: true)
    }

    private static func connect(_ keywords: [(String, String)]) -> OpaquePointer? {
        let keys = keywords.map { strdup($0.0) }
        let values = keywords.map { strdup($0.1) }
        defer { for pointer in keys + values { free(pointer) } }
        return PQconnectdbParams(keys.map { UnsafePointer($0) } + [nil], values.map { UnsafePointer($0) } + [nil], 1)
    }
}

/// Closes connections from another thread. A blocked call on one fails at once with `connectionLost`.
public final class PostgresInterrupter: Sendable {
    private struct State {
        var sockets: Set<Int32> = []
        var isInterrupted = false
    }

    private let state = Mutex(State())

    public init() {}

    /// Final: no connection can be made with this interrupter afterwards.
    public func interrupt() {
        state.withLock { state in
            state.isInterrupted = true
            // The lock ensures that no descriptor has been closed and reused.
            for socket in state.sockets { _ = shutdown(socket, Int32(SHUT_RDWR)) }
        }
    }

    /// Closes the present connections, and allows new ones.
    func disconnect() {
        state.withLock { state in
            for socket in state.sockets { _ = shutdown(socket, Int32(SHUT_RDWR)) }
        }
    }

    var isInterrupted: Bool { state.withLock { $0.isInterrupted } }

    func watch(_ socket: Int32) {
        state.withLock { state in
            state.sockets.insert(socket)
            if state.isInterrupted { _ = shutdown(socket, Int32(SHUT_RDWR)) }
        }
    }

    /// To be called before the descriptor is closed.
    func forget(_ socket: Int32) { state.withLock { _ = $0.sockets.remove(socket) } }
}
