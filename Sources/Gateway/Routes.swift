import API
import Coordinator
import HTTPTypes
import Ledger
import NIOHTTP1
import Security

/// Who may use a route.
enum Access: Sendable, Equatable {
    /// Everybody, at the port for health checks too, even while the node is overloaded. Exposes no stored data.
    case open
    /// Everybody at the port for clients. The query is ignored.
    case visitor
    /// Everybody with a valid token.
    case anyRole
    case role(AccessRole)

    static let ingest = Access.role(.ingest)
    static let viewer = Access.role(.viewer)
    static let analyst = Access.role(.analyst)
    static let supervisor = Access.role(.supervisor)
    static let `operator` = Access.role(.operator)

    var needsToken: Bool { self != .open && self != .visitor }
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
    let access: Access
    /// The names of query parameters.
    let query: Set<String>
    /// Nil if a body is ignored.
    let body: Body?
    let handler: Handler
    /// What the audit log calls its requests; nil if it does not record them.
    let auditKind: AuditRecord.Kind?
    /// Those in the path, without their braces.
    let parameterNames: [String]

    private init(
        _ method: HTTPMethod, _ path: String, _ access: Access, query: Set<String> = [], body: Body? = nil,
        _ handler: @escaping Handler
    ) {
        self.method = method
        self.path = path
        self.access = access
        self.query = query
        self.body = body
        self.handler = handler
        auditKind = Self.auditKind(method, path, access)
        parameterNames = path.split(separator: "/").filter { $0.hasPrefix("{") }.map {
            String($0.dropFirst().dropLast())
        }
    }

    static let all: [Route] = [
        Route(
            .GET, "/transactions", .viewer,
            query: page.union(["merchant_id", "merchant", "device_id", "ip", "decision"])
        ) {
            try await $0.transactions($1)
        },
        Route(.POST, "/transactions", .ingest, body: .transaction) { try await $0.postTransaction($1) },
        Route(.POST, "/transactions/batch", .ingest, body: .lines) { try await $0.postBatch($1) },
        Route(.GET, "/transactions/{id}", .viewer, query: ["consistency"]) { try await $0.transaction($1) },
        Route(.POST, "/transactions/{id}/label", .analyst, body: .json(4096)) { try await $0.postLabel($1) },
        Route(.POST, "/labels", .analyst, body: .lines) { try await $0.postLabels($1) },
        Route(.POST, "/import", .operator, body: .lines) { try await $0.postImport($1) },
        Route(
            .GET, "/export", .analyst,
            query: [
                "from", "to", "decision", "label", "user_id", "merchant", "merchant_id", "format", "limit", "cursor",
            ]
        ) {
            try await $0.exportPayments($1)
        },
        Route(.GET, "/users/{id}/profile", .analyst, query: ["consistency"]) { try await $0.userProfile($1) },
        Route(.GET, "/merchants/{id}/profile", .viewer, query: ["consistency"]) { try await $0.merchantProfile($1) },
        Route(.GET, "/links", .analyst, query: ["user_id", "device_id", "ip", "consistency"]) {
            try await $0.links($1)
        },
        Route(.GET, "/activity", .viewer, query: ["step", "consistency"]) {
            let step = try $1.query.value("step", "must be \"minute\" or \"hour\"") { Activity.Step(rawValue: $0) }
            return try .json(
                try await $0.ledger.activity(per: step ?? .minute, consistency: try $1.query.consistency()))
        },

        Route(
            .GET, "/alerts", .viewer,
            query: page.union([
                "state", "decision", "min_score", "assignee", "older_than_minutes", "rule", "merchant", "merchant_id",
                "min_amount", "currency", "sort",
            ])
        ) {
            try await $0.alerts($1)
        },
        Route(.GET, "/alerts/counts", .viewer, query: ["consistency"]) {
            try .json(try await $0.ledger.alertCounts(for: $1.subject, consistency: try $1.query.consistency()))
        },
        Route(.GET, "/alerts/statistics", .viewer, query: ["days", "consistency"]) {
            let days = try $1.query.number("days", in: 1...366) ?? 30
            return try .json(
                try await $0.ledger.alertStatistics(days: days, consistency: try $1.query.consistency()))
        },
        Route(.POST, "/alerts/next", .analyst) { try await $0.assignNextAlert($1) },
        Route(.POST, "/alerts/reviews", .analyst, body: .json(4 << 20)) { try await $0.postReviews($1) },
        Route(.GET, "/alerts/stream", .analyst, query: ["last_event_id"]) { try $0.alertStream($1) },
        Route(.GET, "/alerts/budget", .viewer, query: ["consistency"]) {
            let budget = try await $0.ledger.alertBudget(consistency: try $1.query.consistency())
            return try .json(budget).tagged(budget.version)
        },
        Route(.PUT, "/alerts/budget", .supervisor, body: .json(4096)) { try await $0.putAlertBudget($1) },
        Route(.GET, "/alerts/{id}", .viewer, query: ["consistency"]) { try await $0.alert($1) },
        Route(.POST, "/alerts/{id}/review", .analyst, body: .json(64 << 10)) { try await $0.postReview($1) },

        Route(.GET, "/rules", .viewer, query: ["version", "consistency"]) { try await $0.rules($1) },
        Route(.PUT, "/rules", .supervisor, query: ["comment"], body: .rules) { try await $0.putRules($1) },
        Route(.GET, "/rules/history", .viewer, query: ["consistency"]) {
            try .json(try await $0.ledger.ruleHistory(consistency: try $1.query.consistency()))
        },
        Route(.POST, "/rules/rollback", .supervisor, body: .json(4096)) { try await $0.rollBackRules($1) },
        Route(.POST, "/rules/validate", .viewer, body: .rules) { try $0.validateRules($1) },
        Route(.GET, "/rules/backtest", .viewer) { r, _ in try .json(await r.ledger.allBacktests()) },
        Route(.POST, "/rules/backtest", .supervisor, query: ["version", "from", "to"], body: .rules) {
            try await $0.postBacktest($1)
        },
        Route(.GET, "/rules/backtest/{id}", .viewer) {
            try .json(try await $0.ledger.backtest(String($1.parameter)))
        },
        Route(.DELETE, "/rules/backtest/{id}", .supervisor) {
            try $1.checkPreconditionWithoutTag()
            return try .json(try await $0.ledger.cancelBacktest(String($1.parameter)))
        },

        Route(.GET, "/lists", .viewer, query: ["contains", "kind", "consistency"]) { try await $0.lists($1) },
        Route(.GET, "/lists/{name}", .analyst, query: ["offset", "limit", "consistency"]) { try await $0.list($1) },
        Route(.PUT, "/lists/{name}", .supervisor, body: .json(4 << 20)) { try await $0.putList($1) },
        Route(.DELETE, "/lists/{name}", .supervisor) { try await $0.deleteList($1) },
        Route(.POST, "/lists/{name}/entries", .supervisor, body: .json(4 << 20)) { try await $0.addEntries($1) },
        Route(.DELETE, "/lists/{name}/entries", .supervisor, body: .json(4 << 20)) { try await $0.removeEntries($1) },
        Route(.POST, "/lists/{name}/entries/remove", .supervisor, body: .json(4 << 20)) {
            try await $0.removeEntries($1)
        },
        Route(.PUT, "/lists/{name}/entries/{value}", .supervisor) { try await $0.addEntries($1) },
        Route(.DELETE, "/lists/{name}/entries/{value}", .supervisor) { try await $0.removeEntries($1) },

        Route(.GET, "/models", .viewer, query: ["consistency"]) {
            try .json(try await $0.ledger.models(consistency: try $1.query.consistency()))
        },
        Route(.POST, "/models", .supervisor, body: .model) { try await $0.pushModel($1) },
        Route(.GET, "/models/compare", .viewer, query: ["a", "b", "consistency"]) { try await $0.compareModels($1) },
        Route(.POST, "/models/rollback", .supervisor) { try await $0.change(.rollBackModel, $1) },
        Route(.DELETE, "/models/shadow", .supervisor) { try await $0.change(.shadowModel(nil), $1) },
        Route(.GET, "/models/{id}", .viewer, query: ["consistency"]) { try await $0.model($1) },
        Route(.DELETE, "/models/{id}", .supervisor) { try await $0.change(.removeModel(try $1.modelID()), $1) },
        Route(.GET, "/models/{id}/artifact", .viewer, query: ["consistency"]) {
            let id = try $1.modelID()
            let artifact = try await $0.ledger.modelArtifact(id, consistency: try $1.query.consistency())
            return $1.reply(Reply(.ok, artifact, contentType: "application/octet-stream"), of: id.rawValue)
        },
        Route(.POST, "/models/{id}/activate", .supervisor) {
            try await $0.change(.activateModel(try $1.modelID()), $1)
        },
        Route(.POST, "/models/{id}/shadow", .supervisor) { try await $0.change(.shadowModel(try $1.modelID()), $1) },

        Route(.GET, "/approvals", .analyst, query: ["state", "limit", "consistency"]) { try await $0.approvals($1) },
        Route(.PUT, "/approvals/setting", .operator, body: .json(4096)) { try await $0.putApprovalSetting($1) },
        Route(.GET, "/approvals/{id}", .analyst, query: ["consistency"]) { try await $0.approval($1) },
        Route(.POST, "/approvals/{id}/approve", .supervisor, body: .json(8192)) {
            try await $0.closeApproval(.approve, $1)
        },
        Route(.POST, "/approvals/{id}/reject", .supervisor, body: .json(8192)) {
            try await $0.closeApproval(.reject, $1)
        },
        Route(.POST, "/approvals/{id}/withdraw", .supervisor, body: .json(8192)) {
            try await $0.closeApproval(.withdraw, $1)
        },
        Route(.POST, "/approvals/{id}/emergency", .operator, body: .json(8192)) {
            try await $0.closeApproval(.emergency, $1)
        },

        Route(.GET, "/revocations", .operator, query: ["consistency"]) { try await $0.revocations($1) },
        Route(.POST, "/revocations", .operator, body: .json(64 << 10)) { try await $0.revoke($1) },
        Route(.DELETE, "/revocations/tokens/{id}", .operator) { try await $0.liftRevocation(.token, $1) },
        Route(.DELETE, "/revocations/subjects/{name}", .operator) { try await $0.liftRevocation(.subject, $1) },

        Route(.GET, "/webhooks", .operator, query: ["consistency"]) {
            try .json(
                WebhookCollection(
                    webhooks: try await $0.ledger.webhooks(failures: 100, consistency: try $1.query.consistency())))
        },
        Route(.GET, "/webhooks/{name}", .operator, query: ["consistency"]) { try await $0.webhook($1) },
        Route(.PUT, "/webhooks/{name}", .operator, body: .json(16 << 10)) { try await $0.putWebhook($1) },
        Route(.DELETE, "/webhooks/{name}", .operator) { try await $0.deleteWebhook($1) },
        Route(.POST, "/webhooks/{name}/test", .operator) { try await $0.testWebhook($1) },
        Route(.POST, "/webhooks/{name}/replay", .operator, body: .json(4096)) { try await $0.replayWebhook($1) },

        Route(.GET, "/keys", .operator) { r, _ in try .json(try await r.backend.lifecycle.keyStatus()) },
        Route(.POST, "/keys/{id}/activate", .operator) { try await $0.activateKey($1) },
        Route(.GET, "/retention", .supervisor) { r, _ in try .json(try await r.backend.lifecycle.retentionPolicy()) },
        Route(.PUT, "/retention", .operator, body: .json(4096)) {
            try await $0.setRetention(try await $0.retentionPolicy(of: $1), $1)
        },
        Route(.DELETE, "/retention", .operator) { try await $0.setRetention(nil, $1) },
        Route(.POST, "/retention/dry-run", .supervisor, query: ["cursor"], body: .json(4096)) {
            try await $0.countExpired($1)
        },
        Route(.GET, "/holds", .supervisor) { try await $0.holds($1) },
        Route(.PUT, "/users/{id}/hold", .supervisor, body: .json(4096)) { try await $0.putHold($1) },
        Route(.DELETE, "/users/{id}/hold", .supervisor) { try await $0.deleteHold($1) },
        Route(.GET, "/users/{id}/export", .supervisor, query: ["cursor"]) { try await $0.export($1) },
        Route(.POST, "/users/{id}/erasure", .supervisor) { try await $0.erase($1) },
        Route(.GET, "/erasures/{number}", .supervisor) { try await $0.erasure($1) },

        Route(.GET, "/pipeline", .operator) { r, _ in try .json(try await r.backend.pipeline()) },
        Route(.POST, "/pipeline/pause", .operator) { try $0.pausePipeline(true, $1) },
        Route(.POST, "/pipeline/resume", .operator) { try $0.pausePipeline(false, $1) },
        Route(.POST, "/pipeline/reset", .operator, body: .json(4096)) { try await $0.resetStream($1) },
        Route(.GET, "/pipeline/dead-letters", .operator, query: ["after", "limit"]) { try await $0.deadLetters($1) },

        Route(
            .GET, "/audit", .supervisor,
            query: page.union(["subject", "kind", "device_id", "ip", "sort", "format"])
        ) {
            try await $0.auditRecords($1)
        },

        Route(.GET, "/cluster", .viewer) { r, _ in try .json(r.backend.status) },
        Route(.POST, "/cluster/verify", .operator) { r, _ in try await r.postVerify() },
        Route(.GET, "/cluster/digest/{index}", .operator) { try await $0.digest($1) },
        Route(.GET, "/cluster/history", .operator, query: ["limit"]) {
            try .json(try await $0.backend.history(limit: try $1.query.limit()))
        },
        Route(.POST, "/cluster/members", .operator, body: .json(4096)) { try await $0.postMember($1) },
        Route(.DELETE, "/cluster/members/{id}", .operator) { try await $0.deleteMember($1) },
        Route(.POST, "/cluster/replace", .operator, body: .json(4096)) { try await $0.replaceMember($1) },
        Route(.POST, "/cluster/leader", .operator, body: .json(4096)) { try await $0.transferLeadership($1) },
        Route(.POST, "/cluster/upgrade/finish", .operator) {
            try await $0.perform(.finishUpgrade(author: $1.subject), $1)
        },
        Route(.POST, "/cluster/snapshot", .operator) { try await $0.perform(.snapshot, $1) },
        Route(.GET, "/cluster/backup", .operator) { r, _ in try .json(try await r.backend.backupStatus()) },
        Route(.POST, "/cluster/backup", .operator) {
            $0.note("make a full backup", $1)
            return try .json(try await $0.backend.requestBackup(), .accepted)
        },
        Route(.POST, "/cluster/resume", .operator) {
            $0.note("resume webhooks and Kafka", $1)
            return try .json(try await $0.ledger.resume())
        },
        Route(.POST, "/cluster/repair", .operator, body: .json(4096)) { try await $0.postRepair($1) },
        Route(.PUT, "/cluster/maintenance", .operator, body: .json(4096)) { try await $0.putMaintenance($1) },

        Route(.GET, "/console", .visitor) { _, _ in .redirect(to: "/console/") },
        Route(.GET, "/console/", .visitor) { try $0.consoleFile("index.html", $1) },
        Route(.GET, "/console/session", .anyRole) { try $0.consoleSession($1) },
        Route(.POST, "/console/session", .visitor, body: .json(8192)) { try await $0.logIn($1) },
        Route(.DELETE, "/console/session", .visitor) { try $0.logOut($1) },
        Route(.GET, "/console/sign-on", .visitor) { r, _ in try r.consoleSignOn() },
        Route(.GET, "/console/{file}", .visitor) { try $0.consoleFile(try $1.name(), $1) },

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

    private static let page: Set<String> = ["user_id", "from", "to", "limit", "cursor", "consistency"]

    /// How a client finds the outcome of a write after its deadline.
    var adviceWhenUnknown: String {
        switch path {
        case "/transactions", "/transactions/batch":
            "the request may or may not have been taken. Repeat it with the same Idempotency-Key or the same "
                + "transaction_id; it then has its effect once"
        case "/labels", "/transactions/{id}/label":
            "labels may or may not have been taken. Repeat the request; a label that was taken has its effect once"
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
                + "asking again"
        }
    }
}

/// A path of the API with its routes.
final class RoutePath: Sendable {
    /// Identifies the path in metrics.
    let number: Int
    let template: String
    private let routes: [Route]
    private let parts: [Substring]

    private init(_ number: Int, _ template: String) {
        self.number = number
        self.template = template
        routes = Route.all.filter { $0.path == template }
        parts = template.split(separator: "/", omittingEmptySubsequences: false)
    }

    /// HEAD is answered like GET, without the body.
    func route(_ method: HTTPMethod) -> Route? {
        routes.first { $0.method == method || (method == .HEAD && $0.method == .GET) }
    }

    var allowedMethods: String {
        (routes.map(\.method.rawValue) + (route(.HEAD) == nil ? [] : ["HEAD"])).joined(separator: ", ")
    }

    private static let all = Route.all.map(\.path).reduce(into: [String]()) { if $0.last != $1 { $0.append($1) } }
        .enumerated().map { RoutePath($0, $1) }
    private static let plain = Dictionary(
        uniqueKeysWithValues: all.filter { !$0.template.contains("{") }.map { ($0.template[...], $0) })
    private static let patterns = all.filter { $0.template.contains("{") }
    private static let transactions = plain["/transactions"]!

    /// The path of a request and its parameters, which are not decoded and never empty. A path without parameters takes
    /// precedence, then one that has the method: an entry of a list may have the name of a route.
    static func find(_ target: Substring, _ method: HTTPMethod) -> (path: RoutePath?, parameters: [Substring]) {
        // This path is about a thousand times as frequent as all others.
        if target == "/transactions" { return (transactions, []) }
        if let path = plain[target] { return (path, []) }
        let parts = target.split(separator: "/", omittingEmptySubsequences: false)
        var found: (RoutePath?, [Substring]) = (nil, [])
        for path in patterns where path.parts.count == parts.count {
            guard let parameters = path.parameters(parts) else { continue }
            if path.route(method) != nil { return (path, parameters) }
            found = (path, parameters)
        }
        return found
    }

    private func parameters(_ given: [Substring]) -> [Substring]? {
        var parameters: [Substring] = []
        for (part, wanted) in zip(given, parts) {
            if wanted.hasPrefix("{") {
                guard !part.isEmpty else { return nil }
                parameters.append(part)
            } else if part != wanted {
                return nil
            }
        }
        return parameters
    }
}

extension Gateway {
    /// Method and path of every route, such as "GET /alerts/{id}". For tests.
    package static var routes: [String] { Route.all.map { "\($0.method.rawValue) \($0.path)" } }
}
