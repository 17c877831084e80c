import Basics
import ClientCommands
import DataCommands
import HTTPSClient
import NIOCore

/// An open loop of checkouts.
///
/// Customers don't wait for each other, so a slow cluster must not slow the load down. Each free connection claims the
/// next request of one schedule, and sends it when it is due. If all connections are busy, the wait counts as latency.
/// A request that has waited too long is counted as unsent, so that no backlog spills into the next phase.
///
/// Confined to the event loop of its `LoadLane`s.
final class CheckoutLoad: @unchecked Sendable {
    private static let longestWait = Duration.seconds(1)

    private let cluster: ClusterClient
    private let phases: [CheckoutSchedule.Phase]
    private let customers: Int
    private let isBare: Bool
    private let paymentRequest: HTTPSRequest
    private var schedule: CheckoutSchedule
    private var random = SeededRandom(seed: .random(in: 0...(.max)))
    /// Both have one element for each second.
    private var payments, outcomes: [RequestTally]
    private var firstError: String?

    init(_ cluster: ClusterClient, phases: [CheckoutSchedule.Phase], customers: Int, isBare: Bool) {
        self.cluster = cluster
        self.phases = phases
        self.customers = customers
        self.isBare = isBare
        paymentRequest = HTTPSRequest(
            "POST", "/transactions", token: cluster.token, contentType: "application/json", wait: true)
        schedule = CheckoutSchedule(phases)
        let empty = Array(repeating: RequestTally(), count: phases.reduce(0) { $0 + $1.seconds })
        payments = empty
        outcomes = empty
    }

    func run(connections: Int) async throws -> CheckoutBenchResult {
        _ = try await LoadLane.onEach(of: connections, to: cluster.endpoints, trustedBy: cluster.client) {
            lane, opened in
            // Time for every connection to claim its first request.
            await self.post(over: lane, began: opened + .milliseconds(100))
        }
        return CheckoutBenchResult(phases, payments: payments, outcomes: outcomes, firstError: firstError)
    }

    private func post(over lane: LoadLane, began: ContinuousClock.Instant) async {
        while let next = schedule.next() {
            let due = began + next.due
            await lane.sleep(until: due)
            if let reference = next.reference {
                let request = BusinessPayment.outcomeRequest(for: reference, token: cluster.token)
                let fate = await send(request, BusinessPayment.outcome, over: lane, due: due)
                outcomes[next.second].record(fate, after: .now - due)
                continue
            }
            let payment = BusinessPayment(customer: .random(in: 0..<customers, using: &random), using: &random)
            let fate = await send(paymentRequest, payment.json(isBare: isBare), over: lane, due: due)
            let now = ContinuousClock.now
            payments[next.second].record(fate, after: now - due)
            if fate == .taken, !isBare {
                schedule.addOutcome(
                    of: next, reference: payment.reference, due: now - began + BusinessPayment.outcomeDelay)
            }
        }
    }

    private func send(
        _ request: HTTPSRequest, _ body: ByteBuffer, over lane: LoadLane, due: ContinuousClock.Instant
    ) async -> RequestTally.Fate {
        guard .now < due + Self.longestWait else {
            firstError = firstError ?? "No connection was free for a second. See --connections."
            return .unsent
        }
        switch await lane.exchange(request, body: body) {
        case .success(let response) where response.isSuccess: return .taken
        case .success(let response) where response.status == 429:
            return .refused(hasRetryAfter: response.retryAfterSeconds != nil)
        case .success(let response):
            firstError = firstError ?? "\(HTTPSError.refused(lane.endpoint, status: response.status, response.problem))"
        case .failure(let error): firstError = firstError ?? "\(error)"
        }
        return .failed
    }
}
