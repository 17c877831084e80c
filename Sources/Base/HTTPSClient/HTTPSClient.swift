import Basics
import Foundation
package import NIOCore
import NIOHTTP1
import NIOPosix
package import NIOSSL
import Synchronization

/// An HTTP/1.1 client without a connection pool. All connections are on one event loop.
///
/// `run` starts a task on the loop. Connections may be opened and used only there.
package final class HTTPSClient: Sendable {
    let loop: any EventLoop
    private let executor: LoopTaskExecutor
    private let configuration: TLSConfiguration
    private let proxies: ProxyRules
    private let trust: Mutex<Trust>

    private struct Trust {
        /// The files of authorities.
        var files: FileWatch
        /// Nil for those of the configuration.
        var authority: CertificateFile?
        /// By whether they are for tunnels.
        var contexts: [Bool: NIOSSLContext] = [:]
    }

    /// Also trusts the authorities in `SSL_CERT_FILE`. That file and those among `additionalTrustRoots` are read again
    /// for new connections when they have changed.
    package convenience init(_ configuration: TLSConfiguration, proxies: ProxyRules = .environment) {
        var configuration = configuration
        // Hosts set it for all their programs, and OpenSSL also ignores a file that it can't read.
        if let path = ProcessInfo.processInfo.environment["SSL_CERT_FILE"], access(path, R_OK) == 0 {
            configuration.additionalTrustRoots.append(.file(path))
        }
        var paths: [String] = []
        for case .file(let path) in configuration.additionalTrustRoots { paths.append(path) }
        self.init(configuration, trusting: Trust(files: FileWatch(paths)), proxies: proxies)
    }

    private init(_ configuration: TLSConfiguration, trusting trust: Trust, proxies: ProxyRules) {
        loop = NIOSingletons.posixEventLoopGroup.next()
        executor = LoopTaskExecutor(loop)
        self.configuration = configuration
        self.proxies = proxies
        self.trust = Mutex(trust)
    }

    /// Trusts only the authorities in a file, in PEM or DER form. It is read again for new
    /// connections when it has changed.
    package convenience init(authorityPath: String, proxies: ProxyRules = .environment) throws(HTTPSError) {
        var trust = Trust(files: FileWatch([authorityPath]))
        trust.authority = try Self.authorities(in: authorityPath)
        self.init(.makeClientConfiguration(), trusting: trust, proxies: proxies)
    }

    var authority: CertificateFile? { trust.withLock { $0.authority } }

    /// Runs `work` on the client's event loop.
    package func run<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws -> Value {
        let task = Task(executorPreference: executor, operation: work)
        return try await withTaskCancellationHandler {
            try await task.value
        } onCancel: {
            task.cancel()
        }
    }

    /// Sleeps on the client's loop, without a change of threads.
    package func sleep(until instant: ContinuousClock.Instant) async {
        guard instant > .now else { return }
        await withCheckedContinuation { continuation in
            _ = loop.scheduleTask(in: TimeAmount(instant - .now)) { continuation.resume() }
        }
    }

    /// The executor of the client's loop, for task groups.
    package var loopExecutor: any TaskExecutor { executor }

    /// Opens a connection. The first request waits for the handshake, and for the answer of a proxy.
    ///
    /// - Parameters:
    ///   - address: the address to connect to; nil to resolve the host's name.
    ///   - isBare: for benchmarks; see `BareResponseDecoder`.
    package func connect(
        to endpoint: HTTPSEndpoint, at address: SocketAddress? = nil, timeout: TimeAmount = .seconds(3),
        isBare: Bool = false
    ) async throws(HTTPSError) -> HTTPSConnection {
        let connection = HTTPSConnection(endpoint: endpoint, authority: authority, loop: loop, isBare: isBare)
        // A host name is sent in the handshake and checked. For an IP address, the peer's address is checked.
        let serverName = endpoint.isNumeric ? nil : endpoint.host
        let number = address?.ipAddress
        let proxy = try proxies.server(for: endpoint, at: number)
        let peer = proxy?.endpoint ?? endpoint
        do {
            let tls = endpoint.isEncrypted ? try tlsContext(isTunnel: proxy != nil) : nil
            let bootstrap = ClientBootstrap(group: loop)
                .connectTimeout(timeout)
                .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let pipeline = channel.pipeline.syncOperations
                        if let tls, let proxy {
                            try pipeline.addHandler(ProxyTunnel(through: proxy, to: endpoint, at: number))
                            try pipeline.addHandler(ProxyTunnel.encryption(tls, to: endpoint))
                        } else if let tls {
                            try pipeline.addHandler(NIOSSLClientHandler(context: tls, serverHostname: serverName))
                        }
                        if isBare {
                            try pipeline.addHandler(BareResponseDecoder())
                        } else {
                            try pipeline.addHandler(WriteJoiner())
                            try pipeline.addHTTPClientHandlers()
                        }
                        try pipeline.addHandler(connection)
                    }
                }
            let channel = try await withTaskCancellationHandler {
                if let address, proxy == nil {
                    try await bootstrap.connect(to: address).get()
                } else {
                    try await bootstrap.connect(host: peer.host, port: peer.port).map { connection.settle(on: $0) }
                        .get()
                }
            } onCancel: {
                connection.cancel()
            }
            guard channel.isActive else { throw connection.ending ?? HTTPSError.connection(endpoint, "closed") }
            return connection
        } catch let error as HTTPSError {
            throw error
        } catch ChannelError.connectTimeout {
            if proxy == nil { throw .timeout(endpoint) }
            throw .connection(endpoint, "the proxy \(peer): no answer in time")
        } catch {
            let reason = ConnectionFault.reason(error)
            throw .connection(endpoint, proxy == nil ? reason : "the proxy \(peer): \(reason)")
        }
    }

    /// Created when it is first needed. After a failure the next use tries again, because configured files may be
    /// missing at first. Files that change and can't be used leave it as it is until they change again.
    func tlsContext(isTunnel: Bool = false) throws -> NIOSSLContext {
        try trust.withLock { trust in
            if trust.files.hasChanged() {
                if let path = trust.authority?.path, let file = try? CertificateFile(path: path) {
                    trust.authority = file
                }
                for (kind, old) in trust.contexts {
                    let new = try? makeContext(trust.authority, isTunnel: kind)
                    trust.contexts[kind] = new ?? old
                }
            }
            let context = try trust.contexts[isTunnel] ?? makeContext(trust.authority, isTunnel: isTunnel)
            trust.contexts[isTunnel] = context
            return context
        }
    }

    private func makeContext(_ authority: CertificateFile?, isTunnel: Bool) throws -> NIOSSLContext {
        var configuration = configuration
        configuration.applicationProtocols = ["http/1.1"]
        if let authority { configuration.trustRoots = .certificates(authority.certificates) }
        // `ProxyTunnel.encryption` checks the names.
        if isTunnel { configuration.certificateVerification = .noHostnameVerification }
        do {
            return try NIOSSLContext(configuration: configuration)
        } catch {
            // NIOSSL does not say which file it can't use.
            for case .file(let path) in configuration.additionalTrustRoots { _ = try Self.authorities(in: path) }
            throw error
        }
    }

    private static func authorities(in path: String) throws(HTTPSError) -> CertificateFile {
        do throws(CertificateFile.Unusable) {
            return try CertificateFile(path: path)
        } catch {
            throw .authority(path, error.reason)
        }
    }

    /// Sends one request over its own connection.
    package func request(
        _ request: HTTPSRequest, to endpoint: HTTPSEndpoint, body: ByteBuffer? = nil, timeout: TimeAmount
    ) async throws -> HTTPSResponse {
        try await run {
            let connection = try await self.connect(to: endpoint)
            let exchange = await connection.exchange(request, body: body, timeout: timeout)
            connection.close()
            return try exchange.get()
        }
    }
}

/// Joins the head of a request and a small body, so that they take one TLS record.
private final class WriteJoiner: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private var held: ByteBuffer?

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let bytes = unwrapOutboundIn(data)
        if promise == nil, bytes.readableBytes <= 4_096 {
            held.setOrWriteImmutableBuffer(bytes)
        } else {
            release(context)
            context.write(data, promise: promise)
        }
    }

    func flush(context: ChannelHandlerContext) {
        release(context)
        context.flush()
    }

    private func release(_ context: ChannelHandlerContext) {
        if let bytes = held.take() { context.write(wrapOutboundOut(bytes), promise: nil) }
    }
}

/// Runs tasks on an event loop, so that a task that uses the loop's connections never changes threads.
package final class LoopTaskExecutor: TaskExecutor {
    private let loop: any EventLoop

    package init(_ loop: any EventLoop) {
        self.loop = loop
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let unowned = UnownedJob(job)
        loop.execute { unowned.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

/// A server's address.
package struct HTTPSEndpoint: Sendable, Hashable, CustomStringConvertible {
    package let host: String
    package let port: Int
    /// False for plain HTTP.
    package let isEncrypted: Bool

    package init(host: String, port: Int, isEncrypted: Bool = true) {
        self.host = host
        self.port = port
        self.isEncrypted = isEncrypted
    }

    /// Parses `https://host`, `https://host:port` or `https://[v6]:port`, with or without a slash at the end.
    package init?(_ text: String, allowsPlainHTTP: Bool = false) {
        guard let parts = URLComponents(string: text), let scheme = parts.scheme?.lowercased(),
            scheme == "https" || scheme == "http" && allowsPlainHTTP,
            ["", "/"].contains(parts.path), parts.user == nil, parts.query == nil, parts.fragment == nil,
            let host = parts.host?.trimmingCharacters(in: ["[", "]"]), !host.isEmpty
        else { return nil }
        let port = parts.port ?? (scheme == "https" ? 443 : 80)
        guard (1...65_535).contains(port) else { return nil }
        self.init(host: host, port: port, isEncrypted: scheme == "https")
    }

    /// The value of the Host header.
    package var authority: String {
        let name = host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host
        return port == (isEncrypted ? 443 : 80) ? name : "\(name):\(port)"
    }

    package var description: String { "\(isEncrypted ? "https" : "http")://\(authority)" }

    /// True if the host is an IP address.
    var isNumeric: Bool { (try? SocketAddress(ipAddress: host, port: port)) != nil }
}

/// Why a request got no usable answer.
package enum HTTPSError: Error, Sendable, CustomStringConvertible {
    /// The connection failed, or broke before the answer was complete.
    case connection(HTTPSEndpoint, String)
    /// The TLS handshake failed, so no request was sent. If `isLasting`, it would fail again.
    case handshake(HTTPSEndpoint, String, isLasting: Bool)
    /// The answer did not arrive in time.
    case timeout(HTTPSEndpoint)
    /// The answer is not valid HTTP/1.1 or exceeds this client's limits.
    case malformed(HTTPSEndpoint, String)
    /// The authority file is missing or invalid.
    case authority(String, String)
    /// The server answered with an error status. The text is the detail of the problem document, if there is one.
    case refused(HTTPSEndpoint, status: Int, String)

    package var description: String {
        switch self {
        case .connection(let endpoint, let reason): "\(endpoint): no connection (\(reason))"
        case .handshake(let endpoint, let reason, _): "\(endpoint): \(reason)"
        case .timeout(let endpoint): "\(endpoint): no answer in time"
        case .malformed(let endpoint, let reason): "\(endpoint): not a valid answer (\(reason))"
        case .authority(let path, let reason): "The certificate authority \(path) cannot be used: \(reason)"
        case .refused(let endpoint, let status, let text): "\(endpoint): \(status) \(text)"
        }
    }
}
