package import NIOCore

/// The connections to one server, kept for later requests. Requests may come from any task at the same time, and each
/// has a connection to itself. All state belongs to the client's event loop.
package final class KeptConnections: @unchecked Sendable {
    /// Further connections are closed after their request.
    private static let idleLimit = 32

    private let client: HTTPSClient
    private let endpoint: HTTPSEndpoint
    private var idle: [HTTPSConnection] = []

    package init(to endpoint: HTTPSEndpoint, client: HTTPSClient) {
        self.client = client
        self.endpoint = endpoint
    }

    deinit {
        for connection in idle { connection.cancel() }
    }

    /// Sends a request once. It fails if the server closes a kept connection at that moment.
    package func send(_ request: HTTPSRequest, body: ByteBuffer, timeout: TimeAmount) async throws -> HTTPSResponse {
        try await client.run { [self] () async throws -> HTTPSResponse in
            let connection = try await take()
            switch await connection.exchange(request, body: body, timeout: timeout) {
            case .success(let response):
                // A server that refuses may not have read the body.
                if idle.count < Self.idleLimit, response.isSuccess || body.readableBytes == 0 {
                    idle.append(connection)
                } else {
                    connection.close()
                }
                return response
            case .failure(let error):
                // The others may be dead too, and each would cost a time-out.
                while let other = idle.popLast() { other.close() }
                throw error
            }
        }
    }

    private func take() async throws -> HTTPSConnection {
        idle.removeAll { !$0.isUsable }
        if let kept = idle.popLast() { return kept }
        return try await client.connect(to: endpoint)
    }
}
