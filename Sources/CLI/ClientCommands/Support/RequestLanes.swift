package import HTTPSClient
import NIOCore

/// Connections that are used at the same time, spread over the nodes. All their work is done on the client's event loop.
package struct RequestLanes: Sendable {
    private let client: HTTPSClient
    private let lanes: [LoopBound<RequestLane>]

    package init(_ cluster: ClusterClient, count: Int) {
        client = cluster.client
        lanes = (0..<count).map {
            LoopBound(
                value: RequestLane(client: cluster.client, endpoints: cluster.endpoints, position: $0))
        }
    }

    /// Opens the connections before anything is measured. Returns the first failure.
    package func open() async -> HTTPSError? {
        let answers = await onEach { lane in
            await lane.exchange(HTTPSRequest("GET", "/health/live", token: nil), body: nil, timeout: .seconds(10))
        }
        return answers.lazy.compactMap { if case .failure(let error) = $0 { error } else { nil } }.first
    }

    package func onEach<Value: Sendable>(_ work: @escaping @Sendable (RequestLane) async -> Value) async -> [Value] {
        await lanes.concurrentMap(on: client.loopExecutor) { await work($0.value) }
    }
}

/// Carries a value of one event loop between tasks of that loop.
package struct LoopBound<Value>: @unchecked Sendable {
    package let value: Value

    package init(value: Value) { self.value = value }
}
