import Basics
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

    package enum Payments {
        /// The function creates a new payment as JSON.
        case bare(() -> ByteBuffer)
        /// Each waits for its decision, and gets its outcome later.
        case business(customers: Int)
    }

    private static let maxOpenRequests = 512
    private static let maxAcknowledgements = 200_000
    /// The connections to each node that are opened before the first payment, so that a probe needs no handshake.
    private static let warmConnections = 16

    private let client: HTTPSClient
    private let token: String
    private let payments: Payments
    /// References must differ from those of earlier runs.
    private var random = SeededRandom(seed: .random(in: 0...(.max)))
    private var openRequests = 0
    private var isRunning = false

    /// The acknowledgements since the last start.
    package private(set) var acknowledgements: [Acknowledgement] = []
    /// These three counters are never reset.
    package private(set) var posts = 0
    package private(set) var failures = 0
    package private(set) var firstFailure: String?

    package init(client: HTTPSClient, token: String, payments: Payments) {
        self.client = client
        self.token = token
        self.payments = payments
    }

    /// The current time on the same clock.
    package static var now: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000) }

    /// Posts in the background to these nodes in turn until `stop`.
    package func start(at endpoints: [HTTPSEndpoint]) async throws {
        precondition(!isRunning && !endpoints.isEmpty, "one run at a time, at one node or more")
        let health = HTTPSRequest("GET", "/health/live", token: nil)
        for endpoint in endpoints {
            try await withThrowingDiscardingTaskGroup { [client] group in
                for _ in 0..<Self.warmConnections {
                    group.addTask {
                        _ = try await client.request(health, to: endpoint, timeout: .seconds(10), over: .kept)
                    }
                }
            }
        }
        isRunning = true
        acknowledgements.removeAll(keepingCapacity: true)
        Task(executorPreference: client.loopExecutor) { await self.post(at: endpoints) }
    }

    /// Waits for more acknowledgements, so that no pause is measured from a cold start or before the first outcomes.
    /// Returns false after the time limit.
    package func flow(seconds: Int64) async -> Bool {
        let more = if case .business = payments { 120 } else { 20 }
        let goal = acknowledgements.count + more
        let deadline = NIODeadline.now() + .seconds(seconds)
        while acknowledgements.count < goal {
            guard NIODeadline.now() < deadline else { return false }
            try? await Task.sleep(for: .milliseconds(10))
        }
        return true
    }

    /// Waits for outstanding answers.
    package func stop() async {
        isRunning = false
        while openRequests > 0 { try? await Task.sleep(for: .milliseconds(5)) }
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
        defer { openRequests -= 1 }
        switch payments {
        case .bare(let payment): _ = await pay(payment(), waits: false, at: endpoint)
        case .business(let customers):
            let payment = BusinessPayment(customer: .random(in: 0..<customers, using: &random), using: &random)
            guard await pay(payment.json(), waits: true, at: endpoint) else { return }
            await client.sleep(until: .now + BusinessPayment.outcomeDelay)
            let request = BusinessPayment.outcomeRequest(for: payment.reference, token: token)
            _ = await send(request, BusinessPayment.outcome, to: endpoint)
        }
    }

    private func pay(_ body: ByteBuffer, waits: Bool, at endpoint: HTTPSEndpoint) async -> Bool {
        let request = HTTPSRequest("POST", "/transactions", token: token, contentType: "application/json", wait: waits)
        let sent = Self.now
        guard await send(request, body, to: endpoint) else { return false }
        if acknowledgements.count < Self.maxAcknowledgements {
            acknowledgements.append(Acknowledgement(sent: sent, received: Self.now))
        }
        return true
    }

    /// Returns whether it succeeded.
    private func send(_ request: HTTPSRequest, _ body: ByteBuffer, to endpoint: HTTPSEndpoint) async -> Bool {
        let lane = RequestLane(client: client, endpoints: [endpoint], position: 0)
        posts += 1
        switch await lane.exchange(request, body: body, timeout: .seconds(20)) {
        case .success(let response) where response.isSuccess: return true
        case .success(let response): fail(.refused(endpoint, status: response.status, response.problem))
        case .failure(let error): fail(error)
        }
        return false
    }

    private func fail(_ error: HTTPSError) {
        failures += 1
        firstFailure = firstFailure ?? error.description
    }
}
