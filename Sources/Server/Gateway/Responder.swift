import API
import Basics
import Coordinator
import HTTPTypes
import Logging
import NIOCore
import NIOHTTP1
import Security
import Services
import Synchronization

/// Answers the requests of all connections. The handlers of the routes are in files by subject.
final class Responder: Sendable {
    let configuration: GatewayConfiguration
    let services: LedgerServices
    let backend: any GatewayBackend
    let parser: TransactionParser
    let batchParser: TransactionBatchParser
    let detectionMetrics: DetectionMetrics
    /// Those of clients, not those that only ask for health and metrics.
    let connections: Connections
    let date = DateField()
    /// Audit records of forbidden requests and of the console's sessions. Further ones are only counted.
    let recordsWithoutRole = Quota(100, per: .seconds(60))
    let exportsInFlight = Atomic<Int>(0)
    let trialsInFlight = Atomic<Int>(0)
    let isReadingFile = Atomic<Bool>(false)
    let verifier: TokenVerifier
    let provider: IdentityProvider?
    private let registry: PrometheusRegistry
    private let logger: Logger
    private let requestMetrics: RequestMetrics
    private let bodies: BodyBudget
    let clientLimits: CurrentLimits
    let shedder: LoadShedder
    private var limiter: ClientLimiter? { clientLimits.limiter }
    private let requestsInFlight = Atomic<Int>(0)
    private let batchesInFlight = Atomic<Int>(0)
    private let internalErrors = Atomic<UInt64>(0)

    init(
        configuration: GatewayConfiguration, services: LedgerServices, backend: any GatewayBackend,
        verifier: TokenVerifier, provider: IdentityProvider?, registry: PrometheusRegistry, logger: Logger
    ) {
        self.configuration = configuration
        self.services = services
        self.backend = backend
        self.verifier = verifier
        self.provider = provider
        self.registry = registry
        self.logger = logger
        parser = TransactionParser(maxDocumentBytes: configuration.maxDocumentBytes) { services.coordinator.intake }
        batchParser = TransactionBatchParser(
            maxBytes: configuration.maxBatchBytes, maxLines: configuration.maxBatchLines,
            maxLineBytes: configuration.maxDocumentBytes
        ) { services.coordinator.intake }
        connections = Connections(limit: configuration.maxConnections)
        bodies = BodyBudget(limit: configuration.maxBodyBytesInMemory)
        clientLimits = CurrentLimits(configuration.clientLimits, registry: registry)
        shedder = LoadShedder(milliseconds: configuration.overloadMilliseconds, registry: registry)
        requestMetrics = RequestMetrics(registry)
        detectionMetrics = DetectionMetrics(registry)
        func gauge(_ name: String, _ help: String, _ value: @escaping @Sendable (Responder) -> Int) {
            registry.describe(name, help)
            let gauge = registry.gauge(name)
            registry.onCollect { [weak self] in
                if let self { gauge.set(Int64(value(self))) }
            }
        }
        gauge("redoubt_http_requests_in_flight", "Requests in work.") { $0.requestsInFlight.load(ordering: .relaxed) }
        gauge("redoubt_http_batches_in_flight", "Batches in work.") { $0.batchesInFlight.load(ordering: .relaxed) }
        gauge("redoubt_http_connections", "Open connections of clients.") { $0.connections.count }
        gauge("redoubt_http_body_bytes", "Memory for the bodies of requests.") { $0.bodies.reserved }
        gauge("redoubt_verified_tokens_cached", "Verified tokens that are remembered.") { $0.verifier.cachedTokens }
    }

    /// A route that only changes or reads the control state needs no service.
    var ledger: Coordinator { services.coordinator }
    /// The time that the cluster's nodes agree on, since 1970 UTC.
    var nowMicroseconds: Int64 { ledger.clock.now }

    func maxBodyBytes(_ request: Request) -> Int { request.route?.body?.maxBytes(configuration) ?? 0 }

    /// Checks all of a request but its body, and reserves memory for that.
    ///
    /// - Parameter refusal: what requests for stored data get on this connection; nil if they are served.
    func admit(_ request: inout Request, _ refusal: Problem?) throws(Problem) {
        guard request.head.uri.utf8.count <= configuration.maxTargetBytes else {
            throw Problem(.targetTooLong, "path and query are longer than \(configuration.maxTargetBytes) bytes")
        }
        // Simple health checks send none.
        let hosts = request.head.headers["host"].count
        guard
            request.head.version != .http1_1 || hosts == 1 || hosts == 0 && request.route?.access.isAlwaysServed == true
        else {
            throw Problem(.malformedRequest, "a request of HTTP/1.1 has one Host header")
        }
        guard let path = request.path else { throw Problem(.notFound, "there is nothing at this path") }
        guard let route = request.route else {
            let allowed = path.allowedMethods
            throw Problem(.methodNotAllowed, "only \(allowed) is allowed here", fields: [.allow: allowed])
        }
        if route.access == .monitoring, !request.isAtHealthPort { request.principal = try principal(request, .viewer) }
        if route.access.isAlwaysServed { return }
        if let refusal { throw refusal }
        if route.access.needsToken {
            request.principal = try principal(request, route.access)
            try limiter?.admit(request)
            if !request.rawQuery.isEmpty { request.query = try QueryParameters(request.rawQuery, known: route.query) }
        }
        guard let body = route.body else { return }
        try check(request[.contentType], body.contentTypes)
        let limit = maxBodyBytes(request)
        guard request.declaredLength <= limit else { throw .bodyTooLarge(limit) }
        request.reservation = BodyReservation(bodies)
        try request.reserve(request.declaredLength)
    }

    /// Answers an admitted request.
    func respond(to request: Request) async -> Reply {
        do {
            return try await reply(to: request)
        } catch let problem as Problem {
            return problem.reply
        } catch let owners as CustomerOwners {
            return Problem(owners).reply
        } catch {
            let error = error as? BackendError ?? .internal(String(describing: error))
            return Problem(error, advice: request.route?.adviceWhenUnknown ?? "") {
                let id =
                    "req_" + String(internalErrors.wrappingAdd(1, ordering: .relaxed).newValue, radix: 16)
                    + "_" + String(monotonicNanoseconds(), radix: 16)
                logger.tracing(request).error("request failed", metadata: ["request_id": "\(id)", "error": "\(error)"])
                return id
            }.reply
        }
    }

    /// Records an answered request in the metrics.
    func record(_ request: Request, _ reply: Reply) {
        logger.answered(request, status: reply.status.code)
        requestMetrics.record(
            request.path, status: reply.status.code, nanoseconds: monotonicNanoseconds() - request.startNanoseconds)
    }

    private func reply(to request: Request) async throws -> Reply {
        guard let route = request.route else { preconditionFailure("a request without a route is not admitted") }
        if route.access.isAlwaysServed { return try await route.handler(self, request) }
        let inFlight = requestsInFlight.wrappingAdd(1, ordering: .relaxed).newValue
        defer { requestsInFlight.wrappingSubtract(1, ordering: .relaxed) }
        guard inFlight <= configuration.maxRequestsInFlight else {
            throw Problem(
                .overloaded, "\(configuration.maxRequestsInFlight) requests are in work on this node",
                retryAfterSeconds: 1)
        }
        try refuseForeignCustomer(of: request, route)
        return try await unlessOverloaded(route) { try await decodeAndHandle(request, route) }
    }

    private func decodeAndHandle(_ request: Request, _ route: Route) async throws -> Reply {
        guard let body = route.body else { return try await handle(request, route) }
        var request = request
        try await request.decodeBody(body, configuration)
        if let limiter, body.hasLines { try limiter.admitLines(of: request, atMost: configuration.maxBatchLines) }
        return try await handle(request, route)
    }

    /// The subject and roles of the request's token. Throws if they don't suffice.
    private func principal(_ request: Request, _ access: RouteAccess) throws(Problem) -> Principal {
        let principal = try verified(try request.token())
        if case .role(let role) = access == .reporter && !principal.may(.ingest) ? .analyst : access,
            !principal.may(role)
        {
            throw Problem(
                .forbidden, "this takes the role \"\(role.rawValue)\"" + (access == .reporter ? " or \"ingest\"" : ""),
                fields: [.wwwAuthenticate: "Bearer realm=\"redoubt\", error=\"insufficient_scope\""])
        }
        return principal
    }

    func verified(_ token: String) throws(Problem) -> Principal {
        let principal: Principal
        do {
            principal = try verifier.verify(bearer: token)
        } catch {
            throw .unauthorized(error.description, isTokenInvalid: true)
        }
        // After the verifier's cache, so a revocation counts for cached tokens too.
        if services.access.isRevoked(principal) { throw .unauthorized(Self.revokedDetail, isTokenInvalid: true) }
        services.access.tokenUses.record(principal)
        return principal
    }

    /// What a refused request should wait for before it is checked again: its token's key may be new.
    func keyRefresh(after problem: Problem, of request: Request) -> Task<Void, Never>? {
        guard let provider, problem.kind.status == .unauthorized, let token = try? request.token() else { return nil }
        return provider.refresh(for: token)
    }

    private func check(_ contentType: String?, _ accepted: [String]) throws(Problem) {
        guard let contentType, contentType != accepted[0] else { return }
        guard accepted.contains(contentType.prefix { $0 != ";" && $0 != " " }.lowercased()) else {
            throw Problem(.unsupportedContentType, "the body must be \(accepted[0])")
        }
    }

    /// Runs a write. If it has no outcome in time and could take effect twice, the answer does not ask for a repetition.
    ///
    /// - Parameter advice: how to repeat it safely; that of the route if nil.
    func write<Value: Sendable>(
        _ request: Request, isRepeatable: Bool, advice: String? = nil,
        _ work: () async throws(BackendError) -> Value
    ) async throws -> Value {
        do throws(BackendError) {
            return try await work()
        } catch {
            guard error == .deadlineExceeded, !isRepeatable, request.author.key == nil else { throw error }
            throw Problem(outcomeUnknown: .outcomeUnknownOnce, advice ?? request.route?.adviceWhenUnknown ?? "")
        }
    }

    /// Runs a batch on other threads, because it would delay the other connections of this event loop.
    func batch<Value: Sendable>(_ work: @Sendable () async throws -> Value) async throws -> Value {
        let inWork = batchesInFlight.wrappingAdd(1, ordering: .relaxed).newValue
        defer { batchesInFlight.wrappingSubtract(1, ordering: .relaxed) }
        guard inWork <= configuration.maxBatchesInFlight else {
            throw Problem(
                .overloaded, "\(configuration.maxBatchesInFlight) batches are in work on this node",
                retryAfterSeconds: 1)
        }
        return try await withTaskExecutorPreference(globalConcurrentExecutor) { try await work() }
    }

    /// Logs an operator's change before it is attempted.
    func note(_ change: some CustomStringConvertible, _ request: Request) {
        request.notes?.describe(change)
        logger.notice(
            "administration", metadata: ["subject": "\(request.subject)", "change": "\(change)"])
    }

    func metrics() async -> Reply {
        await services.coordinator.measuring {
            // A node that is stopping, is no member, or waits for its disk, keeps the last values.
            guard let counters = try? await counters(consistency: .local) else { return }
            await detectionMetrics.update(from: services, counters: counters)
        }
        return Reply(.ok, registry.exposition(), contentType: PrometheusText.contentType)
    }
}
