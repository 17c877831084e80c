import Basics
import Logging
import NIOHTTP1

extension Logger {
    /// With the request's trace, if it has one.
    func tracing(_ request: Request) -> Logger {
        var logger = self
        if let trace = request.traceparent { logger[metadataKey: "traceparent"] = .string(trace) }
        return logger
    }

    /// Names the route, not the path, which may name a customer.
    func answered(_ request: Request, status: Int) {
        guard logLevel <= .debug, let route = request.route, !route.access.isAlwaysServed else { return }
        let microseconds = (monotonicNanoseconds() - request.startNanoseconds) / 1_000
        tracing(request).debug(
            "request answered",
            metadata: [
                "route": "\(route.method.rawValue) \(route.path)", "status": "\(status)",
                "microseconds": "\(microseconds)",
            ])
    }
}
