internal import CLibuv

/// Calls back once or periodically, on the loop. Confined to the loop; lives until `close` or the loop's end.
public final class Timer: LoopResource {
    private let loop: EventLoop
    private var handle: UnsafeMutablePointer<uv_timer_t>?
    private var work: (() -> Void)?

    /// The timer does not run yet.
    ///
    /// - Throws: `stopped` if the loop is stopping.
    public init(loop: EventLoop, _ work: @escaping () -> Void) throws(EventLoopError) {
        self.loop = loop
        self.work = work
        try loop.keep(self)
        let handle = UnsafeMutablePointer<uv_timer_t>.allocate(capacity: 1)
        uv_timer_init(loop.loop, handle)
        handle.pointee.data = Unmanaged.passUnretained(self).toOpaque()
        self.handle = handle
    }

    /// Starts or restarts the timer: it fires `milliseconds` from now, then every `period` milliseconds unless that is
    /// zero.
    public func start(afterMilliseconds milliseconds: Int, everyMilliseconds period: Int = 0) {
        loop.preconditionCurrent()
        precondition(milliseconds >= 0 && period >= 0, "a timer runs forward")
        guard let handle else { return }
        // The turn may be long, so the time counts from now, not from its beginning.
        uv_update_time(loop.loop)
        uv_timer_start(
            handle, { Unmanaged<Timer>.fromOpaque($0!.pointee.data).takeUnretainedValue().work?() },
            UInt64(milliseconds), UInt64(period))
    }

    public var isActive: Bool {
        loop.preconditionCurrent()
        guard let handle else { return false }
        return uv_is_active(handle.asBase()) != 0
    }

    public func stop() {
        loop.preconditionCurrent()
        if let handle { uv_timer_stop(handle) }
    }

    /// It never fires again. Closing twice does nothing.
    public func close() {
        loop.preconditionCurrent()
        guard let handle else { return }
        self.handle = nil
        work = nil
        handle.closeHandle()
        loop.forget(self)
    }
}
