package import NIOCore

/// Sends one request after the other to one of several nodes, over kept connections. It can move on to the next node.
///
/// One task uses it at a time.
package final class RequestLane {
    private let client: HTTPSClient
    private let endpoints: [HTTPSEndpoint]
    private var position: Int

    /// Starts with the endpoint at `position`, modulo their number.
    package init(client: HTTPSClient, endpoints: [HTTPSEndpoint], position: Int) {
        precondition(!endpoints.isEmpty, "a lane needs somewhere to go")
        self.client = client
        self.endpoints = endpoints
        self.position = position % endpoints.count
    }

    package var endpoint: HTTPSEndpoint { endpoints[position] }

    /// Sends the request once to the current endpoint.
    package func exchange(_ request: HTTPSRequest, body: ByteBuffer?, timeout: TimeAmount) async
        -> Result<HTTPSResponse, HTTPSError>
    {
        do {
            return .success(try await client.request(request, to: endpoint, body: body, timeout: timeout, over: .kept))
        } catch {
            return .failure(error)
        }
    }

    /// Uses the next endpoint from now on.
    package func moveOn() { position = (position + 1) % endpoints.count }
}
