package import NIOCore
package import NIOHTTP1
import NIOSSL

/// A keep-alive connection with at most one request at a time. It closes itself after a minute without requests.
///
/// Confined to its event loop, so it may be passed between that loop's tasks. Every method except `cancel` checks this.
package final class HTTPSConnection: ChannelInboundHandler, @unchecked Sendable {
    package typealias InboundIn = HTTPClientResponsePart
    package typealias OutboundOut = HTTPClientRequestPart
    package typealias Exchange = Result<HTTPSResponse, HTTPSError>

    static let maxBodyBytes = 64 << 20

    package let endpoint: HTTPSEndpoint
    private let authority: CertificateFile?
    private let loop: any EventLoop
    private let isBare: Bool
    private var context: ChannelHandlerContext?
    private var waiting: UnsafeContinuation<Exchange, Never>?
    private var needsBody = true
    private var response: HTTPSResponse?
    private var keepsAlive = true
    private var deadline = NIODeadline.distantFuture
    private var timer: Scheduled<Void>?
    private var timerDeadline = NIODeadline.distantFuture
    /// Why the connection is closed or about to close.
    private(set) var ending: HTTPSError?
    private var hasEnded: Bool { ending != nil }

    init(endpoint: HTTPSEndpoint, authority: CertificateFile?, loop: any EventLoop, isBare: Bool) {
        self.endpoint = endpoint
        self.authority = authority
        self.loop = loop
        self.isBare = isBare
    }

    /// False once the connection is closed or about to close.
    package var isUsable: Bool { !hasEnded && context != nil }

    /// Sends a request and waits for its answer. Any failure closes the connection.
    ///
    /// - Parameter needsBody: false if the answer's head is enough. The body is still read so that the connection can
    ///   be reused, but only for one second and up to 64 KB.
    package func exchange(
        _ request: HTTPSRequest, body: ByteBuffer?, timeout: TimeAmount, needsBody: Bool = true
    ) async -> Exchange {
        loop.preconditionInEventLoop()
        precondition(waiting == nil, "one request at a time on a connection")
        if let ending { return .failure(ending) }
        guard let context else { return .failure(.connection(endpoint, "closed")) }
        self.needsBody = needsBody
        deadline = .now() + timeout
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                waiting = continuation
                setTimer()
                if isBare {
                    return context.writeAndFlush(NIOAny(request.encoded(for: endpoint, body: body)), promise: nil)
                }
                let head = request.head(for: endpoint, bodyByteCount: body?.readableBytes ?? 0)
                context.write(wrapOutboundOut(.head(head)), promise: nil)
                if let body { context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil) }
                context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
            }
        } onCancel: {
            cancel()
        }
    }

    /// Closes the connection without waiting.
    package func close() {
        loop.preconditionInEventLoop()
        end(.connection(endpoint, "closed"))
    }

    /// Like `close`, but from any thread.
    func cancel() { loop.execute { self.end(.connection(self.endpoint, "cancelled")) } }

    package func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if hasEnded { context.close(promise: nil) }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        if self.context === context { self.context = nil }
    }

    /// Each address of a host that is tried gets a channel with this handler. This is the one that has connected.
    func settle(on channel: any Channel) -> any Channel {
        context = try? channel.pipeline.syncOperations.context(handler: self)
        if hasEnded { context?.close(promise: nil) }
        return channel
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            response = HTTPSResponse(status: Int(head.status.code), headers: head.headers)
            keepsAlive = head.isKeepAlive
            guard !needsBody else { return }
            deadline = min(deadline, .now() + .seconds(1))
            loop.scheduleTask(deadline: deadline) { self.endIfLate() }
        case .body(var part):
            response?.body.writeBuffer(&part)
            let limit = needsBody ? Self.maxBodyBytes : 64 << 10
            if response?.body.readableBytes ?? 0 > limit { end(.malformed(endpoint, "a body past \(limit) bytes")) }
        case .end:
            guard let response, let continuation = waiting.take() else { return }
            self.response = nil
            deadline = .now() + .seconds(60)
            if !keepsAlive { end(.connection(endpoint, "closed")) }
            continuation.resume(returning: .success(response))
        }
    }

    package func channelInactive(context: ChannelHandlerContext) {
        end(.connection(endpoint, "closed by the server"))
        context.fireChannelInactive()
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let tls = try? context.pipeline.syncOperations.handler(type: NIOSSLClientHandler.self)
        if let known = error as? HTTPSError {
            end(known)
        } else if error is HTTPParserError {
            end(.malformed(endpoint, String(describing: error)))
        } else if let reason = ConnectionFault.handshakeReason(
            error, host: endpoint.host, certificate: tls?.peerCertificate, authority: authority)
        {
            end(.handshake(endpoint, reason, isLasting: !ConnectionFault.isInterruption(error)))
        } else {
            end(.connection(endpoint, ConnectionFault.reason(error)))
        }
    }

    private func end(_ error: HTTPSError) {
        ending = ending ?? error
        let continuation = waiting.take()
        // This may call `channelInactive`, which would report a less specific reason.
        context?.close(promise: nil)
        guard let continuation else { return }
        if let response, !needsBody {
            continuation.resume(returning: .success(response))
        } else {
            continuation.resume(returning: .failure(error))
        }
    }

    /// One timer for the whole connection, restarted when it fires early. A timer for each request would cost more than
    /// sending the request.
    private func setTimer() {
        guard deadline < timerDeadline else { return }
        timer?.cancel()
        timerDeadline = deadline
        timer = loop.scheduleTask(deadline: deadline) { [weak self] in
            guard let self else { return }
            timerDeadline = .distantFuture
            endIfLate()
            if !hasEnded { setTimer() }
        }
    }

    private func endIfLate() {
        if deadline <= .now(), !hasEnded { end(waiting == nil ? .connection(endpoint, "idle") : .timeout(endpoint)) }
    }
}

/// A connection to one of several nodes. It is reopened after a failure, and can move to the next node.
///
/// Confined to the client's event loop.
package final class RequestLane {
    private let client: HTTPSClient
    private let endpoints: [HTTPSEndpoint]
    private let isBare: Bool
    private var position: Int
    private var connection: HTTPSConnection?

    /// Starts with the endpoint at `position`, modulo their number. `isBare` is that of `HTTPSClient.connect`.
    package init(client: HTTPSClient, endpoints: [HTTPSEndpoint], position: Int, isBare: Bool = false) {
        precondition(!endpoints.isEmpty, "a lane needs somewhere to go")
        self.client = client
        self.endpoints = endpoints
        self.isBare = isBare
        self.position = position % endpoints.count
    }

    package var endpoint: HTTPSEndpoint { endpoints[position] }

    /// Opens the connection if necessary.
    package func connect() async throws(HTTPSError) {
        if let connection, connection.isUsable { return }
        connection = nil
        connection = try await client.connect(to: endpoint, isBare: isBare)
    }

    /// Sends the request once to the current endpoint.
    package func exchange(_ request: HTTPSRequest, body: ByteBuffer?, timeout: TimeAmount) async
        -> Result<HTTPSResponse, HTTPSError>
    {
        do throws(HTTPSError) {
            try await connect()
        } catch {
            return .failure(error)
        }
        guard let connection else { return .failure(.connection(endpoint, "closed")) }
        return await connection.exchange(request, body: body, timeout: timeout)
    }

    /// Uses the next endpoint from now on.
    package func moveOn() {
        close()
        position = (position + 1) % endpoints.count
    }

    package func close() {
        connection?.close()
        connection = nil
    }
}
