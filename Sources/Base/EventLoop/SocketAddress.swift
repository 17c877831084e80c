internal import CLibuv
internal import Glibc

/// An IPv4 or IPv6 address with a port.
struct SocketAddress {
    private var storage = sockaddr_storage()

    /// nil if `host` is a name.
    init?(numeric host: String, port: Int) {
        let port = Int32(port)
        let isIPv4 = withUnsafeMutablePointer(to: &storage) { storage in
            uv_ip4_addr(host, port, storage.asBase()) == 0
        }
        if isIPv4 { return }
        let isIPv6 = withUnsafeMutablePointer(to: &storage) { storage in
            uv_ip6_addr(host, port, storage.asBase()) == 0
        }
        if !isIPv6 { return nil }
    }

    init?(copying address: UnsafePointer<sockaddr>, bytes: Int) {
        guard bytes <= MemoryLayout<sockaddr_storage>.size else { return nil }
        withUnsafeMutableBytes(of: &storage) { target in
            target.copyMemory(from: UnsafeRawBufferPointer(start: address, count: bytes))
        }
    }

    /// An address of a socket, by `uv_tcp_getsockname` or `uv_tcp_getpeername`.
    init?(
        of handle: UnsafePointer<uv_tcp_t>,
        by ask: (UnsafePointer<uv_tcp_t>?, UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<Int32>?) -> Int32
    ) {
        var bytes = Int32(MemoryLayout<sockaddr_storage>.size)
        let result = withUnsafeMutablePointer(to: &storage) { storage in
            ask(handle, storage.asBase(), &bytes)
        }
        if result != 0 { return nil }
    }

    func withPointer<Result>(_ body: (UnsafePointer<sockaddr>) -> Result) -> Result {
        withUnsafePointer(to: storage) { storage in
            body(UnsafeRawPointer(storage).assumingMemoryBound(to: sockaddr.self))
        }
    }

    /// Both families keep it in the same place, in network order.
    var port: Int {
        get {
            withUnsafeBytes(of: storage) { raw in
                Int(UInt16(bigEndian: raw.load(fromByteOffset: 2, as: UInt16.self)))
            }
        }
        set {
            withUnsafeMutableBytes(of: &storage) { raw in
                raw.storeBytes(of: UInt16(newValue).bigEndian, toByteOffset: 2, as: UInt16.self)
            }
        }
    }

    /// Address and port as text, for logs.
    var text: String {
        let host = withPointer { address in
            withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64) { buffer in
                uv_ip_name(address, buffer.baseAddress, buffer.count) == 0 ? String(cString: buffer.baseAddress!) : "?"
            }
        }
        return storage.ss_family == sa_family_t(AF_INET6) ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

/// One request to the system's resolver, answered on the loop.
final class AddressLookup {
    typealias Answer = Result<[SocketAddress], EventLoopError>

    private let host: String
    private let request = UnsafeMutablePointer<uv_getaddrinfo_t>.allocate(capacity: 1)
    private var completion: ((Answer) -> Void)?

    private init(host: String, completion: ((Answer) -> Void)?) {
        self.host = host
        self.completion = completion
        request.initialize(to: uv_getaddrinfo_t())
    }

    deinit { request.deallocate() }

    /// Does not block: libuv's own threads wait for the resolver.
    static func start(
        _ host: String, port: Int, on loop: EventLoop, completion: @escaping (Answer) -> Void
    ) throws(EventLoopError) -> AddressLookup {
        let lookup = AddressLookup(host: host, completion: completion)
        let retained = Unmanaged.passRetained(lookup)
        lookup.request.pointee.data = retained.toOpaque()
        let result = lookup.ask(loop, port) { request, status, _ in
            let lookup = Unmanaged<AddressLookup>.fromOpaque(request!.pointee.data).takeRetainedValue()
            let answer = lookup.answer(status)
            let completion = lookup.completion
            lookup.completion = nil
            completion?(answer)
        }
        if result < 0 {
            retained.release()
            throw .system(operation: "looking up \(host)", code: result)
        }
        return lookup
    }

    /// Blocks: only for a node's start.
    static func wait(_ host: String, port: Int, on loop: EventLoop) throws(EventLoopError) -> [SocketAddress] {
        let lookup = AddressLookup(host: host, completion: nil)
        let result = lookup.ask(loop, port, nil)
        return try lookup.answer(result).get()
    }

    /// The completion is not called any more.
    func cancel() {
        guard completion != nil else { return }
        completion = nil
        // A request that the resolver already has can't be cancelled: its answer is dropped.
        _ = uv_cancel(request.asBase())
    }

    private func ask(_ loop: EventLoop, _ port: Int, _ callback: uv_getaddrinfo_cb?) -> Int32 {
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        return uv_getaddrinfo(loop.loop, request, callback, host, String(port), &hints)
    }

    private func answer(_ status: Int32) -> Answer {
        defer {
            uv_freeaddrinfo(request.pointee.addrinfo)
            request.pointee.addrinfo = nil
        }
        if status < 0 { return .failure(.system(operation: "looking up \(host)", code: status)) }
        var addresses: [SocketAddress] = []
        var next = request.pointee.addrinfo
        while let info = next {
            if let address = info.pointee.ai_addr,
                let copied = SocketAddress(copying: address, bytes: Int(info.pointee.ai_addrlen))
            {
                addresses.append(copied)
            }
            next = info.pointee.ai_next
        }
        return .success(addresses)
    }
}
