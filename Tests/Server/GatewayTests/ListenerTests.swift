import Gateway
import NIOCore
import NIOEmbedded
import ServiceLifecycle
import SocketFixture
import Synchronization
import TestSupport
import Testing

@Suite struct `A port of the gateway` {
    @Test func `closes at a graceful shutdown, ends idle connections, and answers the request in work`() async throws {
        try await TestGateway.run { gateway in
            let port = gateway.port
            let idle = try LoopbackSocket.connected(to: port)
            gateway.backend.state.withLock { $0.isHeld = true }
            async let held = gateway.post(TestGateway.document())
            try await gateway.waitUntilHeld()
            await gateway.services.triggerGracefulShutdown()
            #expect(try await onThread { idle.ends() })
            try await eventually("the port closes") { (try? LoopbackSocket.connected(to: port)) == nil }
            gateway.backend.release()
            let response = try await held
            #expect(response.status == 202)
            #expect(response.headers["connection"] == "close")
            try await gateway.stopped()
        }
    }

    private final class ReadCounter: ChannelOutboundHandler, Sendable {
        typealias OutboundIn = Never

        let reads = Atomic(0)

        func read(context: ChannelHandlerContext) { reads.add(1, ordering: .relaxed) }
    }

    @Test func `accepts nothing at its limit, and goes on when a connection has closed`() throws {
        let (loop, counter) = (EmbeddedEventLoop(), ReadCounter())
        let server = EmbeddedChannel(handlers: [counter, SocketLimit(2)], loop: loop)
        let accepted = (0..<2).map { _ in EmbeddedChannel(loop: loop) }
        for channel in accepted {
            server.pipeline.fireChannelRead(channel as any Channel)
            server.read()
        }
        #expect(counter.reads.load(ordering: .relaxed) == 1)
        for channel in accepted { channel.close(promise: nil) }
        loop.run()
        #expect(counter.reads.load(ordering: .relaxed) == 2)
    }
}
