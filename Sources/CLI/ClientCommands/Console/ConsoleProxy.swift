import API
import Basics
package import HTTPSClient
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

/// Serves the console on this machine: passes each request to a live node, with a token of its own.
///
/// A browser's connection carries one request, and the node's answer as it comes. Only a browser that has the
/// `ConsoleSecret` is served.
package final class ConsoleProxy: Sendable {
    private typealias Browser = NIOAsyncChannel<HTTPServerRequestPart, ByteBuffer>

    private struct Request: Sendable {
        let head: HTTPRequestHead
        var body = ByteBuffer()

        /// A node that gets it a second time does nothing twice.
        var isRepeatable: Bool {
            head.method == .GET || head.method == .HEAD || head.headers.contains(name: "idempotency-key")
        }
    }

    /// A node could not do it now, and has done nothing. The answer is complete.
    private struct Unavailable: Error {
        let answer: ByteBuffer
    }

    private static let maxConnections = 256
    /// That of a batch of payments, the largest body of the API.
    private static let maxBodyBytes = 8 << 20
    /// These belong to a connection or a browser.
    private static let ownHeaders: Set<String> = [
        "authorization", "connection", "content-length", "cookie", "expect", "host", "keep-alive", "te", "trailer",
        "transfer-encoding", "upgrade", nodeHeader,
    ]
    /// Its value is the URL of the only node that may answer.
    private static let nodeHeader = "redoubt-node"

    private let client: HTTPSClient
    private let nodes: [HTTPSEndpoint]
    private let token: String
    /// The place of the node that answered last.
    private let place = Mutex(0)

    package init(client: HTTPSClient, nodes: [HTTPSEndpoint], token: String) {
        self.client = client
        self.nodes = nodes
        self.token = token
    }

    /// Serves until the task is cancelled.
    ///
    /// - Parameters:
    ///   - port: zero selects a free one.
    ///   - onListening: gets the port and its secret once it accepts connections.
    package func run(port: Int, onListening: @Sendable (ConsoleSecret) -> Void) async throws {
        let server = try await ServerBootstrap(group: NIOSingletons.posixEventLoopGroup)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .bind(host: "127.0.0.1", port: port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    // Live streams have a heartbeat, and no answer takes longer.
                    try channel.pipeline.syncOperations.addHandlers([
                        IdleStateHandler(allTimeout: .seconds(90)), IdleEnd(),
                        ByteToMessageHandler(HTTPRequestDecoder()),
                    ])
                    return try Browser(
                        wrappingChannelSynchronously: channel, configuration: .init(isOutboundHalfClosureEnabled: true))
                }
            }
        let secret = ConsoleSecret(port: server.channel.localAddress?.port ?? port)
        onListening(secret)
        try await server.executeThenClose { browsers in
            try await withThrowingTaskGroup(of: Void.self) { group in
                var count = 0
                for try await browser in browsers {
                    if count == Self.maxConnections { _ = try await group.next() } else { count += 1 }
                    group.addTask { await self.serve(browser, secret) }
                }
                group.cancelAll()
            }
        }
    }

    private func serve(_ browser: Browser, _ secret: ConsoleSecret) async {
        // After an error the connection is closed, and the browser tries again.
        try? await browser.executeThenClose { parts, answer in
            try await withThrowingTaskGroup(of: Void.self) { group in
                var request: Request?
                var isComplete = false
                // This ends when the browser leaves.
                for try await part in parts where !isComplete {
                    switch part {
                    case .head(let head): request = Request(head: head)
                    case .body(var piece):
                        // The rest of a body that is too large is dropped.
                        if let bytes = request?.body.readableBytes, bytes <= Self.maxBodyBytes {
                            request?.body.writeBuffer(&piece)
                        }
                    case .end:
                        isComplete = true
                        guard let request else { return }
                        group.addTask {
                            defer { answer.finish() }
                            try await self.respond(to: request, secret, answer)
                        }
                    }
                }
                group.cancelAll()
            }
        }
    }

    private func respond(
        to request: Request, _ secret: ConsoleSecret, _ answer: NIOAsyncChannelOutboundWriter<ByteBuffer>
    ) async throws {
        if let fault = Self.fault(request.head) {
            return try await answer.write(Self.problem(403, "foreign-request", fault))
        }
        if secret.isInLink(of: request.head) { return try await answer.write(Self.redirect(setting: secret.cookie)) }
        guard secret.isInCookie(of: request.head) else {
            let detail = "open the whole link that `redoubt console` has printed. Its secret is new at each start"
            return try await answer.write(Self.problem(403, "foreign-request", detail))
        }
        guard request.body.readableBytes <= Self.maxBodyBytes else {
            return try await answer.write(Self.problem(413, "too-large", "the body is larger than 8 MiB"))
        }
        let headers = request.head.headers.map { ($0.name.lowercased(), $0.value) }
        var fields = Dictionary(headers.filter { !Self.ownHeaders.contains($0.0) }) { "\($0), \($1)" }
        fields["connection"] = "close"
        let forwarded = HTTPSRequest(request.head.method.rawValue, request.head.uri, token: token, fields: fields)
        let chosen = request.head.headers.first(name: Self.nodeHeader)
        let places: [Int]
        if let chosen {
            guard let node = HTTPSEndpoint(chosen).flatMap(nodes.firstIndex(of:)) else {
                return try await answer.write(Self.problem(404, "not-found", "the console has no node \(chosen)"))
            }
            places = [node]
        } else {
            let first = place.withLock { $0 }
            places = nodes.indices.map { (first + $0) % nodes.count }
        }
        var refusal: ByteBuffer?
        var reasons: [String] = []
        for next in places {
            var isAnswered = false
            do {
                return try await client.forward(
                    forwarded, body: request.body, to: nodes[next], silence: .seconds(request.isRepeatable ? 20 : 60)
                ) { piece in
                    if !exchange(&isAnswered, with: true) {
                        if Self.isUnavailable(piece) { throw Unavailable(answer: piece) }
                        if chosen == nil { self.place.withLock { $0 = next } }
                    }
                    try await answer.write(piece)
                }
            } catch let error as Unavailable {
                refusal = error.answer
            } catch let error as HTTPSError where !isAnswered {
                guard !error.mayBeSent || request.isRepeatable else {
                    let detail = "\(error). See whether it was done before you repeat it"
                    return try await answer.write(Self.problem(504, "outcome-unknown", detail))
                }
                reasons.append("\(error)")
            }
        }
        let detail = "no node can be reached: \(reasons.joined(separator: "; "))"
        try await answer.write(refusal ?? Self.problem(503, "unavailable", detail))
    }

    /// Why a request may come from a page of another origin; nil if it can't.
    private static func fault(_ head: HTTPRequestHead) -> String? {
        let hosts = head.headers["host"]
        let name = hosts.first.map { $0.hasPrefix("[") ? $0.prefix { $0 != "]" } : $0.prefix { $0 != ":" } }
        guard hosts.count == 1, let name, ["localhost", "127.0.0.1", "[::1"].contains(name.lowercased()) else {
            return "the Host must be localhost or a loopback address"
        }
        guard head.headers["origin"].allSatisfy({ $0 == "http://\(hosts[0])" }) else {
            return "the request comes from another origin"
        }
        guard head.method == .GET || head.method == .HEAD || head.headers[ConsoleSession.header] == ["1"] else {
            return "a change takes the header \(ConsoleSession.header): 1"
        }
        return nil
    }

    /// Nodes write a short answer at once.
    private static func isUnavailable(_ answer: ByteBuffer) -> Bool {
        answer.readableBytesView.starts(with: "HTTP/1.1 503 ".utf8)
            && String(buffer: answer).contains("\"urn:redoubt:problem:unavailable\"")
    }

    /// The answer to the link. It takes the secret out of the browser's address bar.
    private static func redirect(setting cookie: String) -> ByteBuffer {
        ByteBuffer(
            string: """
                HTTP/1.1 303 See Other\r
                Location: \(ConsoleSecret.home)\r
                Set-Cookie: \(cookie)\r
                Content-Length: 0\r
                Cache-Control: no-store\r
                Connection: close\r
                \r

                """)
    }

    /// A whole answer, as nodes give it.
    private static func problem(_ status: Int, _ name: String, _ detail: String) -> ByteBuffer {
        let status = HTTPResponseStatus(statusCode: status)
        var json = JSONWriter()
        json.object { json in
            json.field("type", "urn:redoubt:problem:\(name)")
            json.field("title", status.reasonPhrase)
            json.field("status", Int(status.code))
            json.field("detail", detail)
        }
        let head = """
            HTTP/1.1 \(status.code) \(status.reasonPhrase)\r
            Content-Type: application/problem+json\r
            Content-Length: \(json.bytes.count)\r
            Cache-Control: no-store\r
            Connection: close\r
            \r

            """
        return ByteBuffer(bytes: Array(head.utf8) + json.bytes)
    }
}

/// Closes a connection that nobody uses.
private final class IdleEnd: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
        context.fireUserInboundEventTriggered(event)
    }
}
