public import API
public import Coordinator
import NIOHTTP1
public import Services

extension Route {
    static let counters: [Route] = [
        Route(.GET, "/counters", .viewer, query: ["consistency"]) {
            try .json(try await $0.backend.counters.counters(consistency: try $1.query.consistency()))
        }
    ]
}

public protocol CounterBackend: Sendable {
    func counters(consistency: ReadConsistency) async throws(BackendError) -> CounterList
}

extension CounterService: CounterBackend {}
