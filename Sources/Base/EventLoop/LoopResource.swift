internal import CLibuv

/// A timer or socket: open until it is closed by its user or by the end of the loop.
protocol LoopResource: AnyObject {
    func close()
}

extension EventLoop {
    /// A TCP socket of this loop. Callbacks find `owner` in its `data`.
    func makeSocket(for owner: AnyObject) -> UnsafeMutablePointer<uv_tcp_t> {
        let handle = UnsafeMutablePointer<uv_tcp_t>.allocate(capacity: 1)
        uv_tcp_init(loop, handle)
        handle.pointee.data = Unmanaged.passUnretained(owner).toOpaque()
        return handle
    }
}

extension UnsafeMutablePointer {
    /// The same handle as one of libuv's base types.
    func asBase<Base>(_ type: Base.Type = Base.self) -> UnsafeMutablePointer<Base> {
        UnsafeMutableRawPointer(self).assumingMemoryBound(to: type)
    }

    /// Closes a handle, and frees its memory when libuv has let go of it.
    func closeHandle() {
        uv_close(asBase()) { UnsafeMutableRawPointer($0!).deallocate() }
    }
}

/// What can go wrong with a loop or a socket on it.
public enum EventLoopError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The system refused `operation`; `code` is libuv's (negative) number.
    case system(operation: String, code: Int32)
    /// The other side closed the connection.
    case endOfStream
    /// `operation` took longer than it may.
    case timedOut(operation: String, milliseconds: Int)
    /// The loop is stopping: it opens no more timers or sockets.
    case stopped

    public var description: String {
        switch self {
        case .system(let operation, let code):
            "\(operation): \(String(cString: uv_strerror(code))) (\(String(cString: uv_err_name(code))))"
        case .endOfStream: "the other side closed the connection"
        case .timedOut(let operation, let milliseconds): "\(operation): no success within \(milliseconds) ms"
        case .stopped: "the event loop is stopped"
        }
    }

    /// Throws unless libuv's `code` means success.
    static func check(_ code: Int32, _ operation: @autoclosure () -> String) throws(EventLoopError) {
        if code < 0 { throw .system(operation: operation(), code: code) }
    }
}
