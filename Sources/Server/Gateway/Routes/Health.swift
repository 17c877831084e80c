import NIOHTTP1

extension Route {
    static let health: [Route] = [
        Route(.GET, "/health/live", .open) { _, _ in .health("live") },
        Route(.GET, "/health/ready", .open) { r, _ in
            let health = r.backend.health
            return .health(
                health.isReady ? "ready" : "not ready", isGood: health.isReady, reason: health.reasonNotReady)
        },
        Route(.GET, "/health/leader", .open) { r, _ in
            let isLeader = r.backend.health.isLeader
            return .health(isLeader ? "leader" : "not leader", isGood: isLeader)
        },
        Route(.GET, "/metrics", .open) { r, _ in await r.metrics() },
        Route(.GET, "/openapi.yaml", .open) { _, _ in .openAPI },
    ]
}
