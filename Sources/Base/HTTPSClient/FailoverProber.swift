package import NIOCore

/// Posts a payment every 5 ms and records the times of the acknowledgements, to measure pauses.
///
/// Confined to the client's event loop.
package final class FailoverProber: @unchecked Sendable {
    /// Times in microseconds of the machine's monotonic clock.
    package struct Acknowledgement: Sendable {
        package let sent: Int64
        package let received: Int64
    }

    private static let maxOpenRequests = 512
    private static let maxAcknowledgements = 200_000
    /// The connections to each node that are opened before the first payment, so that a probe needs no handshake.
    private static let warmConnections = 16

    private let client: HTTPSClient
    private let request: HTTPSRequest
    private let payment: () -> ByteBuffer
    private var idle: [HTTPSEndpoint: [RequestLane]] = [:]
    private var openRequests = 0
    private var isRunning = false

    /// The acknowledgements since the last start.
    package private(set) var acknowledgements: [Acknowledgement] = []
    /// These three counters are never reset.
    package private(set) var posts = 0
    package private(set) var failures = 0
    package private(set) var firstFailure: String?

    /// - Parameter payment: creates a new payment as JSON.
    package init(client: HTTPSClient, token: String, payment: @escaping () -> ByteBuffer) {
        self.client = client
        self.payment = payment
        request = HTTPSRequest("POST", "/transactions", token: token, contentType: "application/json")
    }

    /// The current time on the same clock.
    package static var now: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000) }

    /// Posts in the background to these nodes in turn until `stop`.
    package func start(at endpoints: [HTTPSEndpoint]) async throws {
        precondition(!isRunning && !endpoints.isEmpty, "one run at a time, at one node or more")
        let health = HTTPSRequest("GET", "/health/live", token: nil)
        for endpoint in endpoints {
            for _ in 0..<Self.warmConnections {
                let lane = RequestLane(client: client, endpoints: [endpoint], position: 0)
                idle[endpoint, default: []].append(lane)
                _ = try await lane.exchange(health, body: nil, timeout: .seconds(10)).get()
            }
        }
        isRunning = true
        acknowledgements.removeAll(keepingCapacity: true)
        Task(executorPreference: client.loopExecutor) { await self.post(at: endpoints) }
    }

    /// Waits for 20 more acknowledgements, so that no pause is measured from a cold start. Returns false after the time
    /// limit.
    package func flow(seconds: Int64) async -> Bool {
        let goal = acknowledgements.count + 20
        let deadline = NIODeadline.now() + .seconds(seconds)
        while acknowledgements.count < goal {
            guard NIODeadline.now() < deadline else { return false }
            try? await Task.sleep(for: .milliseconds(10))
        }
        return true
    }

    /// Waits for outstanding answers and closes the connections.
    package func stop() async {
        isRunning = false
        while openRequests > 0 { try? await Task.sleep(for: .milliseconds(5)) }
        for lane in idle.values.joined() { lane.close() }
        idle = [:]
    }

    private func post(at endpoints: [HTTPSEndpoint]) async {
        var turn = 0
        while isRunning {
            turn += 1
            let endpoint = endpoints[turn % endpoints.count]
            if openRequests < Self.maxOpenRequests {
                openRequests += 1
                Task(executorPreference: client.loopExecutor) { await self.post(at: endpoint) }
            }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    private func post(at endpoint: HTTPSEndpoint) async {
        let lane = idle[endpoint]?.popLast() ?? RequestLane(client: client, endpoints: [endpoint], position: 0)
        let sent = Self.now
        posts += 1
        switch await lane.exchange(request, body: payment(), timeout: .seconds(20)) {
        case .success(let response) where response.isSuccess:
            if acknowledgements.count < Self.maxAcknowledgements {
                acknowledgements.append(Acknowledgement(sent: sent, received: Self.now))
            }
        case .success(let response): fail(.refused(endpoint, status: response.status, response.problem))
        case .failure(let error): fail(error)
        }
        idle[endpoint, default: []].append(lane)
        openRequests -= 1
    }

    private func fail(_ error: HTTPSError) {
        failures += 1
        firstFailure = firstFailure ?? error.description
    }
}
