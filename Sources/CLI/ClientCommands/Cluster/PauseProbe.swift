import HTTPSClient
import NIOCore
import Synchronization

/// Measures for how long a cluster pauses: it keeps sending each node a read that a majority must confirm.
final class PauseProbe: Sendable {
    private let request: HTTPSRequest
    private let isRunning = Atomic(true)
    private let longestPauses = Mutex<[Task<Duration, Never>]>([])

    /// Returns when each node has answered once, so that connecting does not count. A node that does not answer is down for
    /// another reason, and is not measured.
    init(_ cluster: ClusterClient, endpoints: [HTTPSEndpoint]) async {
        // The transaction does not exist: no confirmed read costs less.
        request = HTTPSRequest("GET", "/transactions/txn_" + String(repeating: "0", count: 26), token: cluster.token)
        let executor = cluster.client.loopExecutor
        let lanes = await endpoints.concurrentMap(on: executor) { [request] endpoint -> LoopBound<RequestLane>? in
            let lane = RequestLane(client: cluster.client, endpoints: [endpoint], position: 0)
            guard case .success = await lane.exchange(request, body: nil, timeout: .seconds(2)) else { return nil }
            return LoopBound(value: lane)
        }
        let tasks = lanes.compactMap { $0 }.map { lane in
            Task(executorPreference: executor) { await self.longestPause(lane.value) }
        }
        longestPauses.withLock { $0 = tasks }
    }

    /// Ends the probing. Returns the longest wait for a read from any node, in milliseconds.
    func stop() async -> Double {
        isRunning.store(false, ordering: .relaxed)
        var longest = Duration.zero
        for pause in longestPauses.withLock({ $0 }) { longest = max(longest, await pause.value) }
        return (longest.seconds * 1_000).rounded(places: 1)
    }

    private func longestPause(_ lane: RequestLane) async -> Duration {
        let began = ContinuousClock.now
        var longest = Duration.zero
        var since: ContinuousClock.Instant?
        while isRunning.load(ordering: .relaxed) {
            let sent = ContinuousClock.now
            let answer = await lane.exchange(request, body: nil, timeout: .seconds(10))
            if case .success(let response) = answer, response.status == 404 || response.isSuccess {
                longest = max(longest, ContinuousClock.now - (since ?? sent))
                since = nil
            } else {
                since = since ?? sent
            }
            // A snapshot can take hours, and each read costs an audit record and an early commit in PostgreSQL. The
            // longest interval is still shorter than the pause of an election.
            let interval = min(.milliseconds(5) + (.now - (since ?? began)) / 50, Duration.milliseconds(250))
            try? await Task.sleep(for: interval)
        }
        return longest
    }
}
