package import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// Why a forwarded request got no answer.
package struct ForwardingError: Error {
    /// False if the server certainly has not got the request.
    package let mayBeSent: Bool
    package let reason: HTTPSError
}

extension HTTPSClient {
    /// Sends a request over its own connection and passes the bytes of the answer on as they come, its head included.
    ///
    /// Throws `ForwardingError` only before the first byte. It uses no proxy.
    ///
    /// - Parameters:
    ///   - silence: how long the server may send nothing.
    ///   - pass: gets the next piece once it has returned, so that a slow reader slows the server down.
    package func forward(
        _ request: HTTPSRequest, body: ByteBuffer, to endpoint: HTTPSEndpoint, silence: TimeAmount,
        pass: @Sendable (_ piece: ByteBuffer, _ isFirst: Bool) async throws -> Void
    ) async throws {
        let connection: NIOAsyncChannel<ByteBuffer, HTTPClientRequestPart>
        do {
            connection = try await open(endpoint, silence: silence)
        } catch {
            throw ForwardingError(mayBeSent: false, reason: fault(error, endpoint))
        }
        var head = request.head(for: endpoint, bodyByteCount: body.readableBytes)
        head.headers.add(name: "connection", value: "close")
        let parts: [HTTPClientRequestPart] = [.head(head), .body(.byteBuffer(body)), .end(nil)]
        try await connection.executeThenClose { answer, server in
            var isAnswered = false
            do {
                try await server.write(contentsOf: parts)
                for try await piece in answer {
                    let isFirst = !isAnswered
                    isAnswered = true
                    try await pass(piece, isFirst)
                }
                if !isAnswered { throw HTTPSError.connection(endpoint, "closed by the server") }
            } catch {
                guard !isAnswered else { throw error }
                let reason = fault(error, endpoint)
                if case .handshake = reason { throw ForwardingError(mayBeSent: false, reason: reason) }
                throw ForwardingError(mayBeSent: true, reason: reason)
            }
        }
    }

    private func open(
        _ endpoint: HTTPSEndpoint, silence: TimeAmount
    ) async throws -> NIOAsyncChannel<ByteBuffer, HTTPClientRequestPart> {
        let tls = endpoint.isEncrypted ? try tlsContext() : nil
        let serverName = endpoint.isNumeric ? nil : endpoint.host
        return try await ClientBootstrap(group: loop)
            .connectTimeout(.seconds(3))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .connect(host: endpoint.host, port: endpoint.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if let tls {
                        try pipeline.addHandler(NIOSSLClientHandler(context: tls, serverHostname: serverName))
                    }
                    try pipeline.addHandlers([
                        HTTPRequestEncoder(), IdleStateHandler(readTimeout: silence), SilenceLimit(endpoint),
                    ])
                    return try NIOAsyncChannel(wrappingChannelSynchronously: channel)
                }
            }
    }

    private func fault(_ error: any Error, _ endpoint: HTTPSEndpoint) -> HTTPSError {
        if let error = error as? HTTPSError { return error }
        if case ChannelError.connectTimeout = error { return .timeout(endpoint) }
        if let reason = ConnectionFault.handshakeReason(
            error, host: endpoint.host, certificate: nil, authority: authority)
        {
            return .handshake(endpoint, reason, isLasting: !ConnectionFault.isInterruption(error))
        }
        return .connection(endpoint, ConnectionFault.reason(error))
    }
}

/// Reports that the server has been silent for too long.
private final class SilenceLimit: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let endpoint: HTTPSEndpoint

    init(_ endpoint: HTTPSEndpoint) { self.endpoint = endpoint }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.fireErrorCaught(HTTPSError.timeout(endpoint)) }
        context.fireUserInboundEventTriggered(event)
    }
}
