import NIOHTTP1

extension Route {
    static let health: [Route] = [
        Route(.GET, "/health/live", .open) { _, _ in .health("live") },
        Route(.GET, "/health/ready", .open) { $0.readiness($1) },
        Route(.GET, "/health/leader", .open) { r, _ in
            let isLeader = r.backend.health.isLeader
            return .health(isLeader ? "leader" : "not leader", isGood: isLeader)
        },
        Route(.GET, "/metrics", .monitoring) { r, _ in await r.metrics() },
        Route(.GET, "/openapi.yaml", .open) { _, _ in .openAPI },
    ]
}

extension Responder {
    /// Strangers don't get the reason, because it may quote PostgreSQL's errors, with hosts and user names.
    fileprivate func readiness(_ request: Request) -> Reply {
        guard let reason = backend.health.reasonNotReady else { return .health("ready") }
        let isTrusted = request.isAtHealthPort || (try? verified(request.token())) != nil
        return .health("not ready", isGood: false, reason: isTrusted ? reason : nil)
    }
}
