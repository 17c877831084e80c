import API
import Coordinator
import HTTPTypes
import Ledger
import NIOHTTP1
import Security

/// Who may use a route.
enum RouteAccess: Sendable, Equatable {
    /// Everybody, at the port for health checks too, even while the node is overloaded. Exposes no stored data.
    case open
    /// Like `open`, but the port for clients takes the role viewer, because the answer shows how the rules decide.
    case monitoring
    /// Everybody at the port for clients. The query is ignored.
    case visitor
    /// Everybody with a valid token.
    case anyRole
    case role(AccessRole)
    /// The application and analysts: both learn of frauds.
    case reporter

    static let ingest = RouteAccess.role(.ingest)
    static let viewer = RouteAccess.role(.viewer)
    static let analyst = RouteAccess.role(.analyst)
    static let supervisor = RouteAccess.role(.supervisor)
    static let `operator` = RouteAccess.role(.operator)

    var needsToken: Bool { self != .open && self != .visitor }
    /// Whether the route is served at both ports, and exempt from the limits of load and rate.
    var isAlwaysServed: Bool { self == .open || self == .monitoring }
}

/// One method at one path.
final class Route: Sendable {
    typealias Handler = @Sendable (Responder, Request) async throws -> Reply

    /// The bodies that a route accepts.
    struct Body: Sendable {
        /// Error messages name the first one.
        let contentTypes: [String]
        let maxBytes: @Sendable (GatewayConfiguration) -> Int

        static let transaction = Body(contentTypes: ["application/json"]) { $0.maxDocumentBytes }
        static let lines = Body(contentTypes: ["application/x-ndjson", "application/ndjson"]) { $0.maxBatchBytes }
        static let rules = Body(
            contentTypes: [
                "application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml", "text/plain", "application/json",
            ]
        ) { _ in 512 << 10 }
        /// Slightly more than a model may have, so that the error names the model's own limit.
        static let model = Body(contentTypes: ["application/octet-stream", "application/x-www-form-urlencoded"]) { _ in
            (4 << 20) + 4096
        }

        var hasLines: Bool { contentTypes[0] == "application/x-ndjson" }
        var isText: Bool { contentTypes[0] != "application/octet-stream" }

        static func json(_ maxBytes: Int) -> Body { Body(contentTypes: ["application/json"]) { _ in maxBytes } }
    }

    let method: HTTPMethod
    let path: String
    let access: RouteAccess
    /// The names of query parameters.
    let query: Set<String>
    /// Nil if a body is ignored.
    let body: Body?
    let takesPayments: Bool
    let keeps: Kept
    let handler: Handler
    /// What the audit log calls its requests; nil if it does not record them.
    let auditKind: AuditRecord.Kind?
    let loadKind: LoadShedder.Kind?
    let customer: CustomerPlace?
    /// Those in the path, without their braces.
    let parameterNames: [String]

    init(
        _ method: HTTPMethod, _ path: String, _ access: RouteAccess, query: Set<String> = [], body: Body? = nil,
        keeps: Kept = .outcome,
        _ handler: @escaping Handler
    ) {
        self.method = method
        self.path = path
        self.access = access
        self.query = query
        self.body = body
        self.handler = handler
        takesPayments = method == .POST && ["/transactions", "/transactions/batch"].contains(path)
        // Payments have keys of their own kind.
        self.keeps = method == .GET || takesPayments || !access.needsToken ? .nothing : keeps
        auditKind = Self.auditKind(method, path, access)
        loadKind = LoadShedder.Kind(method, path, access)
        customer = CustomerPlace(path: path, query: query)
        parameterNames = path.split(separator: "/").filter { $0.hasPrefix("{") }.map {
            String($0.dropFirst().dropLast())
        }
    }

    /// The rows are in the files of their features.
    static let all: [Route] = [
        payments, labels, outcomes, imports, exports, cases, alerts, rules, rates, counters, lists, models, access,
        deliveries,
        keys,
        privacy, kafka, suggestions, blocks, allowances, observing, placeholders, reports,
        audit, cluster, backups, console, health,
    ].flatMap(\.self)

    static let page: Set<String> = ["user_id", "from", "to", "limit", "cursor", "consistency"]

    /// How a client finds the outcome of a write after its deadline.
    var adviceWhenUnknown: String {
        switch path {
        case "/transactions", "/transactions/batch":
            "the request may or may not have been taken. Repeat it with the same Idempotency-Key or the same "
                + "transaction_id; it then has its effect once"
        case "/labels", "/transactions/{id}/label":
            "labels may or may not have been taken. Repeat the request; a label that was taken has its effect once"
        case "/outcomes", "/transactions/{id}/outcome":
            "outcomes may or may not have been taken. Repeat the request; an outcome has its effect once"
        case "/import": "the batch may or may not have been taken. Repeat it; it then has its effect once"
        case "/alerts/next":
            "an alert may or may not be assigned to you. Repeat the request with the same Idempotency-Key, or look at GET "
                + "/alerts?state=assigned first"
        case "/alerts/reviews":
            "reviews may or may not be made. Repeat the request with the same Idempotency-Key, or look at GET /alerts first"
        case "/alerts/{id}/review":
            "the review may or may not be made. Repeat it with the same Idempotency-Key, or look at GET /alerts/{id} first"
        default:
            "the change may or may not be made. See \(path.hasPrefix("/cluster") ? "GET /cluster" : "what is there") before "
                + "asking again, unless the request has an Idempotency-Key"
        }
    }
}
