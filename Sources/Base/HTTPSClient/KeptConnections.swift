package import NIOCore

/// Connections that are kept for later requests to the same server. Requests may come from any task at the same time, and
/// each has a connection to itself. All state belongs to the client's event loop.
package final class KeptConnections: @unchecked Sendable {
    package struct Server: Hashable, Sendable {
        let endpoint: HTTPSEndpoint
        let address: SocketAddress?

        /// - Parameter address: connections go there, and the host's name is not looked up.
        package init(_ endpoint: HTTPSEndpoint, at address: SocketAddress? = nil) {
            self.endpoint = endpoint
            self.address = address
        }
    }

    package struct Options: Sendable {
        /// Further connections to a server are closed after their request.
        package var idleLimit = 32
        package var connectTimeout = TimeAmount.seconds(3)
        /// If false, the body of an answer may be incomplete.
        package var needsBody = true
        /// A server that refuses a large request may not have read its body, which spoils the connection.
        package var closesAfterRefusal = true

        package init() {}
    }

    private let client: HTTPSClient
    private let options: Options
    private var idle: [(server: Server, connection: HTTPSConnection)] = []

    package init(client: HTTPSClient, options: Options = Options()) {
        self.client = client
        self.options = options
    }

    deinit {
        for kept in idle { kept.connection.cancel() }
    }

    /// Sends a request once. It fails if the server closes a kept connection at that moment.
    package func send(
        _ request: HTTPSRequest, body: ByteBuffer, to server: Server, timeout: TimeAmount
    ) async throws -> HTTPSResponse {
        try await client.run { [self] () async throws -> HTTPSResponse in
            let connection = try await connection(to: server)
            switch await connection.exchange(request, body: body, timeout: timeout, needsBody: options.needsBody) {
            case .success(let response):
                let mayBeSpoiled = options.closesAfterRefusal && !response.isSuccess && body.readableBytes > 0
                if !mayBeSpoiled, idle.count(where: { $0.server == server }) < options.idleLimit {
                    idle.append((server, connection))
                } else {
                    connection.close()
                }
                return response
            case .failure(let error):
                // The others may be dead too, and each would cost a time-out.
                while let other = removeIdleConnection(to: server) { other.close() }
                throw error
            }
        }
    }

    private func connection(to server: Server) async throws -> HTTPSConnection {
        idle.removeAll { !$0.connection.isUsable }
        if let kept = removeIdleConnection(to: server) { return kept }
        return try await client.connect(to: server.endpoint, at: server.address, timeout: options.connectTimeout)
    }

    private func removeIdleConnection(to server: Server) -> HTTPSConnection? {
        idle.lastIndex { $0.server == server }.map { idle.remove(at: $0).connection }
    }
}
