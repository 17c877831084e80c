import API
import Coordinator
import NIOHTTP1
import Services

extension Route {
    static let counters: [Route] = [
        Route(.GET, "/counters", .viewer, query: ["consistency"]) {
            try .json(try await $0.counters(consistency: try $1.query.consistency()))
        }
    ]
}

extension Responder {
    func counters(consistency: ReadConsistency) async throws(BackendError) -> CounterList {
        var list = try await services.counters.counters(consistency: consistency)
        guard backend.mayLackStreamedPayments else { return list }
        for index in list.counters.indices { list.counters[index].exact = false }
        return list
    }
}
