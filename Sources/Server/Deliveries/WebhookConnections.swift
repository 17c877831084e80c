import HTTPSClient
import NIOCore
import NIOSSL

/// The connections to webhooks. They are reused for the next request to the same target. All state belongs to the
/// client's event loop.
final class WebhookConnections: @unchecked Sendable {
    /// The host's name is not looked up again, so connections go to the address that was checked.
    struct Target: Hashable {
        let endpoint: HTTPSEndpoint
        let address: NetworkAddress
    }

    private let options: WebhookOptions
    private let client: HTTPSClient
    private var idle: [(target: Target, connection: HTTPSConnection)] = []
    /// Requests under way.
    private var requests: [Target: Int] = [:]
    /// Requests that wait because their target has reached its limit.
    private var waiting: [(target: Target, turn: OneAnswer<Void>)] = []

    init(options: WebhookOptions) {
        self.options = options
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.additionalTrustRoots = options.additionalTrustRoots
        client = HTTPSClient(configuration, proxies: options.proxies)
    }

    /// Sends a request once. The answer's body may be incomplete. Ends soon after the task is cancelled.
    func send(_ request: HTTPSRequest, _ body: [UInt8], to target: Target) async throws -> HTTPSResponse {
        try await client.run { [self] in
            try await beginTurn(target)
            defer { endTurn(target) }
            let connection = try await connection(to: target)
            let answer = await connection.exchange(
                request, body: ByteBuffer(bytes: body), timeout: TimeAmount(options.timeout), needsBody: false)
            if connection.isUsable { idle.append((target, connection)) }
            return try answer.get()
        }
    }

    private func connection(to target: Target) async throws -> HTTPSConnection {
        idle.removeAll { !$0.connection.isUsable }
        if let place = idle.lastIndex(where: { $0.target == target }) { return idle.remove(at: place).connection }
        return try await client.connect(
            to: target.endpoint,
            at: SocketAddress(ipAddress: target.address.description, port: target.endpoint.port),
            timeout: TimeAmount(options.connectTimeout))
    }

    private func beginTurn(_ target: Target) async throws {
        guard requests[target, default: 0] == options.connectionsPerTarget else {
            requests[target, default: 0] += 1
            return
        }
        let turn = OneAnswer<Void>()
        waiting.append((target, turn))
        try await turn.value
    }

    /// Passes the turn to a waiting request.
    private func endTurn(_ target: Target) {
        while let next = waiting.firstIndex(where: { $0.target == target }) {
            // False: that request was cancelled.
            if waiting.remove(at: next).turn.give(.success(())) { return }
        }
        requests[target]! -= 1
        if requests[target] == 0 { requests[target] = nil }
    }
}
