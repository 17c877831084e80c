import Glibc
import Logging
package import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import ServiceLifecycle

/// One port of the gateway: accepts connections on threads of its own, and gives each its handlers.
struct Listener {
    let responder: Responder
    let connections: Connections
    /// Nil for plain HTTP.
    let certificate: GatewayCertificate?
    let eventLoops: Int
    let logger: Logger

    /// Returns when the task is cancelled or a graceful shutdown has begun, and all connections have ended.
    func run(host: String, port: Int, onListening: (_ port: Int) -> Void = { _ in }) async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: eventLoops)
        do {
            try await serve(host: host, port: port, on: group, onListening: onListening)
        } catch is CancellationError {
            // The usual end of a service that is not stopped gracefully.
        } catch {
            try? await group.shutdownGracefully()
            if (error as? IOError)?.errnoCode == EADDRINUSE { throw GatewayError.addressInUse("\(host):\(port)") }
            throw error
        }
        try await group.shutdownGracefully()
    }

    /// In a function of its own, because the server uses its event loop when it is released.
    private func serve(
        host: String, port: Int, on group: MultiThreadedEventLoopGroup, onListening: (Int) -> Void
    ) async throws {
        let server = try await ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 1_024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(SocketLimit(connections.maxSockets))
                }
            }
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .bind(host: host, port: port) { channel in
                channel.eventLoop.makeCompletedFuture { try addHandlers(to: channel) }
            }
        let port = server.channel.localAddress?.port ?? port
        logger.info("listening", metadata: ["address": "\(host):\(port)"])
        onListening(port)
        try await withThrowingDiscardingTaskGroup { tasks in
            try await server.executeThenClose { accepted in
                try await withGracefulShutdownHandler {
                    for try await connection in accepted { tasks.addTask { await connection.run() } }
                } onGracefulShutdown: {
                    server.channel.close(promise: nil)
                }
            }
        }
    }

    private func addHandlers(to channel: any Channel) throws -> Connection {
        // One small read at a time, so that what a refused client sends takes little memory.
        try channel.syncOptions?.setOption(.maxMessagesPerRead, value: 1)
        try channel.syncOptions?.setOption(
            .recvAllocator, value: AdaptiveRecvByteBufferAllocator(minimum: 64, initial: 2_048, maximum: 32_768))
        let configuration = responder.configuration
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = configuration.maxHeaderBytes
        limits.maxHeaderListSize = configuration.maxHeaderBytes
        limits.maxHeaderFieldCount = configuration.maxHeaders
        if let certificate {
            try channel.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: certificate.context))
        }
        let connection = connections.add(channel)
        try channel.pipeline.syncOperations.addHandlers([
            IdleStateHandler(readTimeout: .milliseconds(configuration.idleTimeoutMilliseconds)),
            ByteToMessageHandler(
                HTTPRequestDecoder(limitConfiguration: limits), maximumBufferSize: 2 * configuration.maxHeaderBytes),
            RequestHandler(responder: responder, connection: connection),
        ])
        return connection
    }
}

/// Stops a listening socket from accepting while too many of its connections are open.
package final class SocketLimit: ChannelDuplexHandler {
    package typealias InboundIn = any Channel
    package typealias OutboundIn = Never

    private var free: Int
    private var isReadHeld = false

    package init(_ limit: Int) { free = limit }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        free -= 1
        unwrapInboundIn(data).closeFuture.hop(to: context.eventLoop).assumeIsolated().whenComplete { [self] _ in
            free += 1
            if isReadHeld { read(context: context) }
        }
        context.fireChannelRead(data)
    }

    package func read(context: ChannelHandlerContext) {
        isReadHeld = free <= 0
        if !isReadHeld { context.read() }
    }
}
