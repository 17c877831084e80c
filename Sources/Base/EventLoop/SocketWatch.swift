internal import CLibuv

/// Calls back when a socket of another library can be read or written. Confined to the loop; lives until `close`.
public final class SocketWatch: LoopResource {
    private let loop: EventLoop
    private var handle: UnsafeMutablePointer<uv_poll_t>?
    private var events: Int32 = 0
    private let onReady: (_ canRead: Bool, _ canWrite: Bool) -> Void

    /// It watches nothing yet. A socket with an error is ready for both, so that its next use shows the error.
    public init(
        loop: EventLoop, socket: Int32, onReady: @escaping (_ canRead: Bool, _ canWrite: Bool) -> Void
    ) throws(EventLoopError) {
        self.loop = loop
        self.onReady = onReady
        try loop.keep(self)
        let handle = UnsafeMutablePointer<uv_poll_t>.allocate(capacity: 1)
        do {
            try EventLoopError.check(uv_poll_init_socket(loop.loop, handle, socket), "watching a socket")
        } catch {
            handle.deallocate()
            loop.forget(self)
            throw error
        }
        handle.pointee.data = Unmanaged.passUnretained(self).toOpaque()
        self.handle = handle
    }

    public func watch(reading: Bool, writing: Bool) {
        loop.preconditionCurrent()
        events = Int32((reading ? UV_READABLE.rawValue : 0) | (writing ? UV_WRITABLE.rawValue : 0))
        start()
    }

    /// Call it before the socket is closed. Closing twice does nothing.
    public func close() {
        loop.preconditionCurrent()
        handle.take()?.closeHandle()
        loop.forget(self)
    }

    private func start() {
        guard let handle else { return }
        uv_poll_start(handle, events) { handle, status, events in
            let watch = Unmanaged<SocketWatch>.fromOpaque(handle!.pointee.data).takeUnretainedValue()
            // libuv stops watching after an error.
            if status < 0 { watch.start() }
            let ready = status < 0 ? UInt32.max : UInt32(events)
            watch.onReady(ready & UV_READABLE.rawValue != 0, ready & UV_WRITABLE.rawValue != 0)
        }
    }
}
