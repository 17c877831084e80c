import Synchronization

/// Durations of requests by route and status.
final class RequestMetrics: Sendable {
    private static let name = "redoubt_http_request_duration_seconds"

    private let registry: PrometheusRegistry
    /// Keyed by path and status, so that a request creates no strings.
    private let histograms = Mutex<[Int: PrometheusHistogram]>([:])

    init(_ registry: PrometheusRegistry) {
        self.registry = registry
        registry.describe(
            Self.name,
            "Time from a request's head to the end of its response (of a stream: to its beginning), by route and status."
        )
    }

    /// - Parameter path: nil for a path that the API does not have.
    func record(_ path: RoutePath?, status: Int, nanoseconds: Int64) {
        let histogram = histograms.withLock { histograms in
            let key = (path?.number ?? -1) << 16 | status
            if let known = histograms[key] { return known }
            let made = registry.histogram(
                Self.name, [("route", path?.template ?? "other"), ("status", String(status))])
            histograms[key] = made
            return made
        }
        histogram.recordNanoseconds(nanoseconds)
    }
}
