internal import CLibuv
internal import Glibc

/// A TCP connection, dialled or accepted. Confined to the loop; lives until it is closed, by its user, by an error or
/// by the loop's end.
///
/// Writes go to the kernel at once as far as it takes them; the rest is queued in order, and counted by `queuedBytes`.
/// The queue has no bound of its own: its user must check `queuedBytes` before writing more.
public final class TCPConnection: LoopResource {
    private enum State { case idle, connecting, open, closed }

    /// An address that has not answered for this long is dialled again. The kernel alone would repeat a lost packet
    /// after one second, then two, then four, so that a repaired cable would stay idle.
    private static let answerMilliseconds = 500

    public let loop: EventLoop
    /// Gets what arrives, borrowed for the call.
    public var onRead: ((UnsafeRawBufferPointer) -> Void)?
    /// The queue is empty again.
    public var onDrained: (() -> Void)?
    /// Called once, at the end of a connection that its user did not `close`; a failed `connect` ends here too.
    public var onClosed: ((EventLoopError) -> Void)?
    /// Bytes written but not yet taken by the kernel.
    public private(set) var queuedBytes = 0

    private var state = State.idle
    private var handle: UnsafeMutablePointer<uv_tcp_t>?
    private var attempt: Attempt?

    private var hasFailed = false

    /// A `connect` that is under way.
    private struct Attempt {
        let target: String
        var addresses: [SocketAddress] = []
        /// The position of the address that is dialled next.
        var next = 0
        var lookup: AddressLookup?
        var deadline: Timer?
        var patience: Timer?
        var lastError: EventLoopError?
        let onConnected: () -> Void
    }

    /// Makes a connection to `connect`.
    ///
    /// - Throws: `stopped` if the loop is stopping.
    public init(loop: EventLoop) throws(EventLoopError) {
        self.loop = loop
        try loop.keep(self)
    }

    init(accepting server: UnsafeMutablePointer<uv_tcp_t>, on loop: EventLoop) throws(EventLoopError) {
        self.loop = loop
        try loop.keep(self)
        let handle = loop.makeSocket(for: self)
        self.handle = handle
        let result = uv_accept(server.asBase(), handle.asBase())
        if result < 0 {
            close()
            throw .system(operation: "accepting a connection", code: result)
        }
        state = .open
    }

    /// Whether it can carry bytes now.
    public var isOpen: Bool { state == .open }

    /// Address and port of the other side, for logs.
    public var remoteAddress: String {
        loop.preconditionCurrent()
        guard let handle else { return "nobody" }
        return SocketAddress(of: handle, by: uv_tcp_getpeername)?.text ?? "nobody"
    }

    // MARK: Connecting

    /// Dials `host`, trying all its addresses in order, and again from the first one. An address that does not answer
    /// within half a second is skipped. Calls `onConnected` or, after a failure, `onClosed`, but never before this call
    /// returns.
    ///
    /// - Parameters:
    ///   - host: an IPv4 or IPv6 address, or a name.
    ///   - port: 1...65535.
    ///   - timeoutMilliseconds: the time limit of the whole attempt, including the lookup of the name.
    public func connect(host: String, port: Int, timeoutMilliseconds: Int, onConnected: @escaping () -> Void) {
        loop.preconditionCurrent()
        precondition(state == .idle, "a connection connects once")
        precondition((1...65535).contains(port), "a TCP port to dial is 1...65535")
        state = .connecting
        let target = "connecting to \(host):\(port)"
        attempt = Attempt(target: target, onConnected: onConnected)
        do throws(EventLoopError) {
            let deadline = try Timer(loop: loop) { [unowned self] in
                fail(.timedOut(operation: target, milliseconds: timeoutMilliseconds))
            }
            attempt?.deadline = deadline
            deadline.start(afterMilliseconds: timeoutMilliseconds)
            attempt?.patience = try Timer(loop: loop) { [unowned self] in addressIsSilent() }
            if let numeric = SocketAddress(numeric: host, port: port) {
                attempt?.addresses = [numeric]
                connectNext()
            } else {
                attempt?.lookup = try AddressLookup.start(host, port: port, on: loop) { [unowned self] answer in
                    attempt?.lookup = nil
                    switch answer {
                    case .success(let addresses):
                        attempt?.addresses = addresses
                        connectNext()
                    case .failure(let error): fail(error)
                    }
                }
            }
        } catch {
            failLater(error)
        }
    }

    private func connectNext() {
        guard let attempt, attempt.next < attempt.addresses.count else {
            failLater(attempt?.lastError ?? .system(operation: attempt?.target ?? "", code: UV_EADDRNOTAVAIL.rawValue))
            return
        }
        let address = attempt.addresses[attempt.next]
        self.attempt?.next += 1
        attempt.patience?.start(afterMilliseconds: Self.answerMilliseconds)
        closeHandle()
        let handle = loop.makeSocket(for: self)
        self.handle = handle
        let request = UnsafeMutablePointer<uv_connect_t>.allocate(capacity: 1)
        request.pointee.data = Unmanaged.passRetained(self).toOpaque()
        let result = address.withPointer { address in
            uv_tcp_connect(request, handle, address) { request, status in
                let connection = Unmanaged<TCPConnection>.fromOpaque(request!.pointee.data).takeRetainedValue()
                let isCurrent = request!.pointee.handle == connection.handle?.asBase()
                request!.deallocate()
                if isCurrent { connection.connectEnded(status) }
            }
        }
        if result < 0 {
            Unmanaged.passUnretained(self).release()
            request.deallocate()
            connectEnded(result)
        }
    }

    /// Continues with the next address, and after the last one with the first, which may be the same.
    private func addressIsSilent() {
        guard let attempt else { return }
        if attempt.next == attempt.addresses.count { self.attempt?.next = 0 }
        connectNext()
    }

    private func connectEnded(_ status: Int32) {
        guard state == .connecting, let target = attempt?.target else { return }
        if status < 0 {
            attempt?.lastError = .system(operation: target, code: status)
            connectNext()
            return
        }
        let onConnected = attempt?.onConnected
        endAttempt()
        state = .open
        onConnected?()
    }

    private func endAttempt() {
        attempt?.deadline?.close()
        attempt?.patience?.close()
        attempt?.lookup?.cancel()
        attempt = nil
    }

    // MARK: Options

    /// Sends small writes at once instead of waiting for more.
    public func setNoDelay() {
        loop.preconditionCurrent()
        if let handle { uv_tcp_nodelay(handle, 1) }
    }

    /// Ends the connection with an error when the other side's kernel has been silent for about `milliseconds`, even if
    /// there is nothing to send. At least 2000.
    public func setLivenessTimeout(milliseconds: Int) {
        loop.preconditionCurrent()
        precondition(milliseconds >= 2000, "the kernel counts keep-alive in seconds")
        let probes = 3
        setOption(SOL_SOCKET, SO_KEEPALIVE, 1)
        setOption(Int32(IPPROTO_TCP), TCP_KEEPIDLE, max(1, milliseconds / 1000 - probes))
        setOption(Int32(IPPROTO_TCP), TCP_KEEPINTVL, 1)
        setOption(Int32(IPPROTO_TCP), TCP_KEEPCNT, probes)
        setAcknowledgementTimeout(milliseconds: milliseconds)
    }

    /// Ends the connection with an error when the other side's kernel has acknowledged nothing for `milliseconds`, at
    /// least 1. The kernel doubles the time between repetitions, so a new connection is faster when a cable has been
    /// repaired.
    public func setAcknowledgementTimeout(milliseconds: Int) {
        loop.preconditionCurrent()
        precondition(milliseconds >= 1, "zero would be the kernel's own timeout, of many minutes")
        setOption(Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, milliseconds)
    }

    private func setOption(_ level: Int32, _ option: Int32, _ value: Int) {
        guard let handle else { return }
        var descriptor = uv_os_fd_t()
        guard uv_fileno(handle.asBase(), &descriptor) == 0
        else { return }
        var value = Int32(clamping: value)
        _ = setsockopt(descriptor, level, option, &value, socklen_t(MemoryLayout<Int32>.size))
    }

    // MARK: Reading

    /// Starts calling `onRead`. Until then the kernel keeps what arrives, and the end of the stream is not noticed.
    public func startReading() {
        loop.preconditionCurrent()
        guard state == .open, let handle else { return }
        let result = uv_read_start(
            handle.asBase(),
            { handle, _, buffer in
                let connection = Unmanaged<TCPConnection>.fromOpaque(handle!.pointee.data).takeUnretainedValue()
                let memory = connection.loop.readBuffer
                buffer!.pointee = uv_buf_t(
                    base: memory.baseAddress!.assumingMemoryBound(to: CChar.self), len: memory.count)
            },
            { stream, count, buffer in
                let connection = Unmanaged<TCPConnection>.fromOpaque(stream!.pointee.data).takeUnretainedValue()
                if count > 0 {
                    connection.onRead?(UnsafeRawBufferPointer(start: buffer!.pointee.base, count: count))
                } else if count < 0 {
                    let code = Int32(count)
                    connection.fail(
                        code == UV_EOF.rawValue ? .endOfStream : .system(operation: "reading", code: code))
                }
            })
        if result < 0 { failLater(.system(operation: "reading", code: result)) }
    }

    // MARK: Writing

    /// Hands `bytes` to the kernel, and queues a copy of what it does not take. Dropped if the connection is not open.
    public func write(copying bytes: UnsafeRawBufferPointer) {
        loop.preconditionCurrent()
        guard state == .open, !hasFailed, let handle, !bytes.isEmpty else { return }
        var taken: Int32 = 0
        if queuedBytes == 0 {
            var buffer = Self.buffer(bytes)
            taken = uv_try_write(handle.asBase(), &buffer, 1)
            guard taken >= 0 || taken == UV_EAGAIN.rawValue else {
                return failLater(.system(operation: "writing", code: taken))
            }
        }
        let rest = UnsafeRawBufferPointer(rebasing: bytes[Int(max(0, taken))...])
        if !rest.isEmpty { queue(rest, on: handle) }
    }

    /// One write that libuv finishes when it can, from a copy that lives as long.
    private final class QueuedWrite {
        let connection: TCPConnection
        let bytes: UnsafeMutableRawBufferPointer
        let request = UnsafeMutablePointer<uv_write_t>.allocate(capacity: 1)

        init(_ connection: TCPConnection, copying source: UnsafeRawBufferPointer) {
            self.connection = connection
            bytes = .allocate(byteCount: source.count, alignment: 16)
            bytes.copyMemory(from: source)
        }

        deinit {
            bytes.deallocate()
            request.deallocate()
        }
    }

    private func queue(_ bytes: UnsafeRawBufferPointer, on handle: UnsafeMutablePointer<uv_tcp_t>) {
        queuedBytes += bytes.count
        let write = QueuedWrite(self, copying: bytes)
        write.request.pointee.data = Unmanaged.passRetained(write).toOpaque()
        var buffer = Self.buffer(UnsafeRawBufferPointer(write.bytes))
        let result = uv_write(write.request, handle.asBase(), &buffer, 1) { request, status in
            let write = Unmanaged<QueuedWrite>.fromOpaque(request!.pointee.data).takeRetainedValue()
            write.connection.queuedWriteEnded(write.bytes.count, status)
        }
        if result < 0 {
            Unmanaged.passUnretained(write).release()
            failLater(.system(operation: "writing", code: result))
        }
    }

    private func queuedWriteEnded(_ count: Int, _ status: Int32) {
        guard state == .open else { return }
        if status < 0 { return fail(.system(operation: "writing", code: status)) }
        queuedBytes -= count
        if queuedBytes == 0 { onDrained?() }
    }

    // MARK: Closing

    /// Closes at once, without calling back, and drops what is queued. Closing twice does nothing.
    public func close() {
        loop.preconditionCurrent()
        guard state != .closed else { return }
        state = .closed
        endAttempt()
        closeHandle()
        queuedBytes = 0
        onRead = nil
        onDrained = nil
        onClosed = nil
        loop.forget(self)
    }

    private func fail(_ error: EventLoopError) {
        guard state != .closed else { return }
        let onClosed = onClosed
        close()
        onClosed?(error)
    }

    /// Fails at the end of the turn, so that `connect` and `write` never call back themselves.
    private func failLater(_ error: EventLoopError) {
        hasFailed = true
        loop.atEndOfTurn { [self] in fail(error) }
    }

    private func closeHandle() {
        handle?.closeHandle()
        handle = nil
    }

    private static func buffer(_ bytes: UnsafeRawBufferPointer) -> uv_buf_t {
        // libuv's type is not const because it serves reading too; writing leaves the bytes alone.
        uv_buf_t(
            base: UnsafeMutableRawPointer(mutating: bytes.baseAddress)?.assumingMemoryBound(to: CChar.self),
            len: bytes.count)
    }
}
