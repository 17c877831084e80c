import HTTPSClient
import NIOCore
import NIOSSL

/// Limits the requests that are under way to each webhook. All state belongs to the client's event loop.
final class WebhookConnections: @unchecked Sendable {
    /// The host's name is not looked up again, so connections go to the address that was checked.
    struct Target: Hashable {
        let endpoint: HTTPSEndpoint
        let address: NetworkAddress
    }

    private let options: WebhookOptions
    private let client: HTTPSClient
    private let kept: KeptConnections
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
        var keeping = KeptConnections.Options()
        keeping.idleLimit = options.connectionsPerTarget
        keeping.connectTimeout = TimeAmount(options.connectTimeout)
        keeping.needsBody = false
        keeping.closesAfterRefusal = false
        kept = KeptConnections(client: client, options: keeping)
    }

    /// Sends a request once. The answer's body may be incomplete. Ends soon after the task is cancelled.
    func send(_ request: HTTPSRequest, _ body: [UInt8], to target: Target) async throws -> HTTPSResponse {
        try await client.run { [self] in
            try await beginTurn(target)
            defer { endTurn(target) }
            let address = try SocketAddress(ipAddress: target.address.description, port: target.endpoint.port)
            return try await kept.send(
                request, body: ByteBuffer(bytes: body), to: .init(target.endpoint, at: address),
                timeout: TimeAmount(options.timeout))
        }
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
