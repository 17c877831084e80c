package import NIOCore
package import NIOHTTP1
import NIOPosix
import NIOSSL

/// One connection of a benchmark's load, with one request at a time. It is opened again after a failure.
///
/// libcurl would take processor time from the nodes on the same machine, and delay the answers that are measured. So
/// this writes a request's bytes, and reads the answer with a `BareResponseDecoder`.
///
/// All lanes are confined to one event loop: use them only in `onEach`.
package final class LoadLane: ChannelInboundHandler, @unchecked Sendable {
    package typealias InboundIn = HTTPClientResponsePart
    package typealias Exchange = Result<HTTPSResponse, HTTPSError>

    private static let loop = NIOSingletons.posixEventLoopGroup.next()
    private static let executor = LoopTaskExecutor(loop)
    private static let timeout = TimeAmount.seconds(30)

    package let endpoint: HTTPSEndpoint
    private let tls: NIOSSLContext
    private var channel: (any Channel)?
    private var waiting: UnsafeContinuation<Exchange, Never>?
    private var response = HTTPSResponse()
    private var sentAt = NIODeadline.now()

    private init(to endpoint: HTTPSEndpoint, tls: NIOSSLContext) {
        self.endpoint = endpoint
        self.tls = tls
    }

    /// Opens connections to the nodes in turn, and then runs `work` for each of them at once.
    ///
    /// - Parameter work: also gets the time at which all were open.
    package static func onEach<Value: Sendable>(
        of count: Int, to endpoints: [HTTPSEndpoint], trustedBy client: HTTPSClient,
        _ work: @escaping @Sendable (LoadLane, ContinuousClock.Instant) async -> Value
    ) async throws -> [Value] {
        let health = HTTPSRequest("GET", "/health/live", token: nil)
        // libcurl has the better words for a wrong address or certificate.
        for endpoint in endpoints { _ = try await client.request(health, to: endpoint, timeout: timeout) }
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.trustRoots = .certificates(try client.certificates())
        let tls = try NIOSSLContext(configuration: configuration)
        let lanes = (0..<count).map { LoadLane(to: endpoints[$0 % endpoints.count], tls: tls) }
        // One timer for all, because one for each request would cost more than sending it.
        let watch = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            for lane in lanes where lane.waiting != nil && lane.sentAt + timeout < .now() {
                lane.end(.timeout(lane.endpoint))
            }
        }
        defer {
            watch.cancel()
            loop.execute { for lane in lanes { lane.channel?.close(promise: nil) } }
        }
        for answer in await run(lanes, { await $0.exchange(health, body: ByteBuffer()) }) { _ = try answer.get() }
        let opened = ContinuousClock.now
        return await run(lanes) { await work($0, opened) }
    }

    private static func run<Value: Sendable>(
        _ lanes: [LoadLane], _ work: @escaping @Sendable (LoadLane) async -> Value
    ) async -> [Value] {
        await withTaskGroup { group in
            for lane in lanes { group.addTask(executorPreference: executor) { await work(lane) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    /// Sleeps without a change of threads.
    package func sleep(until instant: ContinuousClock.Instant) async {
        guard instant > .now else { return }
        await withCheckedContinuation { continuation in
            _ = Self.loop.scheduleTask(in: TimeAmount(instant - .now)) { continuation.resume() }
        }
    }

    /// Nothing in the request is checked.
    package func exchange(_ request: HTTPSRequest, body: ByteBuffer) async -> Exchange {
        do {
            if channel == nil { channel = try await connect() }
        } catch {
            return .failure(.unreachable(endpoint, "\(error)"))
        }
        guard let channel, channel.isActive else {
            channel = nil
            return .failure(.unreachable(endpoint, "closed by the server"))
        }
        sentAt = .now()
        return await withUnsafeContinuation { continuation in
            waiting = continuation
            channel.writeAndFlush(bytes(of: request, body), promise: nil)
        }
    }

    private func connect() async throws -> any Channel {
        let isNumeric = (try? SocketAddress(ipAddress: endpoint.host, port: endpoint.port)) != nil
        return try await ClientBootstrap(group: Self.loop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture {
                    let encryption = try NIOSSLClientHandler(
                        context: tls, serverHostname: isNumeric ? nil : endpoint.host)
                    try channel.pipeline.syncOperations.addHandlers(encryption, BareResponseDecoder(), self)
                }
            }.connect(host: endpoint.host, port: endpoint.port).get()
    }

    private func bytes(of request: HTTPSRequest, _ body: ByteBuffer) -> ByteBuffer {
        var buffer = ByteBufferAllocator().buffer(capacity: 768 + body.readableBytes)
        func write(_ separator: StaticString, _ text: String) {
            buffer.writeStaticString(separator)
            buffer.writeString(text)
        }
        write("", request.method)
        write(" ", request.path)
        write(" HTTP/1.1\r\nhost: ", endpoint.authority)
        write("\r\ncontent-length: ", String(body.readableBytes))
        for (name, value) in request.fields {
            write("\r\n", name)
            write(": ", value)
        }
        buffer.writeStaticString("\r\n\r\n")
        buffer.writeImmutableBuffer(body)
        return buffer
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            response = HTTPSResponse(status: Int(head.status.code), headers: head.headers)
            if !head.isKeepAlive { channel = nil }
        case .body(let body): response.body = body
        case .end: waiting.take()?.resume(returning: .success(response))
        }
    }

    package func channelInactive(context: ChannelHandlerContext) {
        if context.channel === channel { end(.connection(endpoint, "closed by the server")) }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if context.channel === channel { end(.connection(endpoint, "\(error)")) }
    }

    private func end(_ error: HTTPSError) {
        channel.take()?.close(promise: nil)
        waiting.take()?.resume(returning: .failure(error))
    }
}
