internal import CLibuv

/// Accepts TCP connections. Confined to the loop; lives until `close` or the loop's end.
public final class TCPListener: LoopResource {
    private let loop: EventLoop
    private var handles: [UnsafeMutablePointer<uv_tcp_t>] = []
    private var onConnection: ((TCPConnection) -> Void)?
    /// The port it listens on: the kernel's choice if zero was asked for.
    public private(set) var port: Int

    /// Binds and listens at once.
    ///
    /// - Parameters:
    ///   - host: an IPv4 or IPv6 address, or a name, which means all its addresses that this machine has. Looking up a
    ///     name blocks the loop.
    ///   - port: 0...65535; zero lets the kernel choose.
    ///   - backlog: the most connections that wait in the kernel.
    ///   - onConnection: gets every new connection. One that it neither reads nor closes stays open.
    public init(
        loop: EventLoop, host: String, port: Int, backlog: Int = 128,
        onConnection: @escaping (TCPConnection) -> Void
    ) throws(EventLoopError) {
        precondition((0...65535).contains(port), "a TCP port is 0...65535")
        self.loop = loop
        self.port = port
        self.onConnection = onConnection
        try loop.keep(self)
        do throws(EventLoopError) {
            if let numeric = SocketAddress(numeric: host, port: port) {
                try listen(at: numeric, backlog: backlog)
            } else {
                try listen(atAllOf: host, backlog: backlog)
            }
        } catch {
            close()
            throw error
        }
    }

    /// Others may know only one of the addresses, as in a network with both families.
    private func listen(atAllOf host: String, backlog: Int) throws(EventLoopError) {
        // EINVAL is for a link-local address without its interface.
        let foreign = [Int32(UV_EADDRNOTAVAIL.rawValue), Int32(UV_EAFNOSUPPORT.rawValue), Int32(UV_EINVAL.rawValue)]
        var failure = EventLoopError.system(operation: "looking up \(host)", code: Int32(UV_EAI_NONAME.rawValue))
        var seen: Set<String> = []
        let addresses = try AddressLookup.wait(host, port: port, on: loop)
        for var address in addresses {
            guard seen.insert(address.text).inserted else { continue }
            // If the kernel has chosen the port of the first address, the others get the same one.
            address.port = port
            do throws(EventLoopError) {
                try listen(at: address, backlog: backlog)
            } catch {
                guard case .system(_, let code) = error, foreign.contains(code) else { throw error }
                handles.removeLast().closeHandle()
                failure = error
            }
        }
        if handles.isEmpty { throw failure }
    }

    private func listen(at address: SocketAddress, backlog: Int) throws(EventLoopError) {
        let handle = loop.makeSocket(for: self)
        handles.append(handle)
        try EventLoopError.check(address.withPointer { uv_tcp_bind(handle, $0, 0) }, "binding \(address.text)")
        let result = uv_listen(handle.asBase(), Int32(clamping: backlog)) { server, status in
            let listener = Unmanaged<TCPListener>.fromOpaque(server!.pointee.data).takeUnretainedValue()
            if status == 0 { listener.accept(at: server!.asBase()) }
        }
        try EventLoopError.check(result, "listening at \(address.text)")
        port = SocketAddress(of: handle, by: uv_tcp_getsockname)?.port ?? 0
    }

    private func accept(at handle: UnsafeMutablePointer<uv_tcp_t>) {
        guard let onConnection else { return }
        // If this fails, the kernel has closed the connection, or the loop stops: only the client notices.
        guard let connection = try? TCPConnection(accepting: handle, on: loop) else { return }
        onConnection(connection)
    }

    /// Accepts no more connections; those already accepted stay open.
    public func close() {
        loop.preconditionCurrent()
        for handle in handles { handle.closeHandle() }
        handles = []
        onConnection = nil
        loop.forget(self)
    }
}
