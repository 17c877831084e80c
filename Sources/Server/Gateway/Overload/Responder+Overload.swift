import Basics
import Coordinator
import NIOHTTP1

extension LoadShedder.Kind {
    /// Nil for a route that is served however great the load is.
    init?(_ method: HTTPMethod, _ path: String, _ access: RouteAccess) {
        switch (method, path) {
        case (.POST, "/transactions"): self = .decision
        case (.POST, "/transactions/{id}/outcome"): self = .outcome
        case (.POST, "/transactions/batch"), (.POST, "/outcomes"), (.POST, "/import"): self = .batch
        case (.GET, _) where access.needsToken && !Route.impersonalPaths.contains(path): self = .read
        default: return nil
        }
    }
}

extension Responder {
    /// Answers a request unless the `LoadShedder` refuses it.
    func unlessOverloaded(_ route: Route, _ answer: () async throws -> Reply) async throws -> Reply {
        guard let kind = route.loadKind else { return try await answer() }
        guard let ticket = shedder.admit(kind, nowNanoseconds: monotonicNanoseconds()) else { return Self.overloaded }
        var hasSucceeded = false
        defer {
            shedder.finish(
                ticket, hasSucceeded: hasSucceeded, leader: ledger.leadership?.leader,
                nowNanoseconds: monotonicNanoseconds())
        }
        let reply = try await answer()
        hasSucceeded = !reply.hasWaitedForKafka
        return reply
    }

    /// Prepared, because refusals may outnumber all other answers.
    private static let overloaded = Problem(
        .overloaded, "the cluster gets more than it can answer in time; nothing of this request was taken",
        retryAfterSeconds: 1
    ).reply
}
