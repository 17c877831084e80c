import HTTPSClient
import NIOCore

/// Limits the requests that are under way to each webhook. All state belongs to the client's event loop.
final class WebhookConnections: @unchecked Sendable {
    /// The host's name is not looked up again, so connections go to the address that was checked.
    struct Target: Hashable {
        let endpoint: HTTPSEndpoint
        let address: NetworkAddress
    }

    private let options: WebhookOptions
    private let client: HTTPSClient
    /// Requests under way.
    private var requests: [Target: Int] = [:]
    /// Requests that wait because their target has reached its limit.
    private var waiting: [(target: Target, turn: OneAnswer<Void>)] = []

    init(options: WebhookOptions) {
        self.options = options
        client = HTTPSClient(additionalAuthorityPaths: options.authorityPaths, proxies: options.proxies)
    }

    /// Sends a request once. The answer's body may be incomplete. Ends soon after the task is cancelled.
    func send(_ request: HTTPSRequest, _ body: [UInt8], to target: Target) async throws -> HTTPSResponse {
        try await client.run { [self] in
            try await beginTurn(target)
            defer { endTurn(target) }
            var connection = HTTPSClient.Connection.kept
            connection.address = target.address.description
            connection.timeout = TimeAmount(options.connectTimeout)
            return try await client.request(
                request, to: target.endpoint, body: ByteBuffer(bytes: body), timeout: TimeAmount(options.timeout),
                over: connection, needsBody: false)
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
