import API
import Basics
import Coordinator
public import Deliveries
import Detection
import Ledger
import NIOHTTP1
public import Services

extension Route {
    static let deliveries: [Route] = [
        Route(.GET, "/webhooks", .operator, query: ["consistency"]) {
            try .json(
                WebhookCollection(
                    webhooks: try await $0.services.deliveries.webhooks(
                        failures: 100, consistency: try $1.query.consistency())))
        },
        Route(.GET, "/webhooks/{name}", .operator, query: ["consistency"]) { try await $0.webhook($1) },
        Route(.PUT, "/webhooks/{name}", .operator, body: .json(16 << 10)) { try await $0.putWebhook($1) },
        Route(.DELETE, "/webhooks/{name}", .operator) { try await $0.deleteWebhook($1) },
        Route(.POST, "/webhooks/{name}/test", .operator, keeps: .reply) { try await $0.testWebhook($1) },
        Route(.POST, "/webhooks/{name}/replay", .operator, body: .json(4096), keeps: .reply) {
            try await $0.replayWebhook($1)
        },
    ]
}

extension Responder {
    func webhook(_ request: Request) async throws -> Reply {
        let name = try request.webhookName()
        let webhooks = try await services.deliveries.webhooks(
            failures: .max, consistency: try request.query.consistency())
        guard let webhook = webhooks.first(where: { $0.name == name }) else {
            throw Problem(.notFound, "there is no webhook \"\(name)\"")
        }
        return try .json(webhook).tagged(webhook.version)
    }

    func putWebhook(_ request: Request) async throws -> Reply {
        let name = try request.webhookName()
        var fields = try DocumentFields(request.body)
        let url = fields.string("url")
        if let url, !Webhook.isValid(url: url) {
            fields.note("url", "must be 1 to \(Webhook.maximumURLBytes) bytes of visible ASCII")
        } else if let url {
            do throws(WebhookError) {
                _ = try WebhookURL(url, policy: configuration.webhookTargets)
            } catch .invalidURL(let reason) {
                fields.note("url", reason)
            } catch {
                fields.note("url", "\(error)")
            }
        }
        let secret = fields.secret("secret")
        let nextSecret = fields.secret("next_secret")
        let isEnabled = fields.optionalBoolean("enabled") ?? true
        let events = fields.choices("events", \DeliveryEvent.name)
        let filter = fields.isPresent("filter") ? fields.object("filter") { $0.deliveryFilter() } : nil
        let format = fields.deliveryFormat()
        try fields.finish()
        let precondition = try request.precondition()
        // Secrets must not be logged, and a URL may contain one.
        note("put the webhook \(name)", request)
        return try .json(
            try await services.deliveries.putWebhook(
                name, url: url!, secret: secret, nextSecret: nextSecret, isEnabled: isEnabled,
                subscription: SubscriptionChange(events: events, filter: filter, format: format), if: precondition,
                author: request.author))
    }

    func deleteWebhook(_ request: Request) async throws -> Reply {
        let name = try request.webhookName()
        let precondition = try request.precondition()
        note("remove the webhook \(name)", request)
        return try .json(try await services.deliveries.removeWebhook(name, if: precondition, author: request.author))
    }

    func testWebhook(_ request: Request) async throws -> Reply {
        let name = try request.webhookName()
        note("test the webhook \(name)", request)
        return try .json(try await backend.testWebhook(name))
    }

    func replayWebhook(_ request: Request) async throws -> Reply {
        let name = try request.webhookName()
        var fields = try DocumentFields(request.body, isOptional: true)
        let position: EntryPosition? = fields.optionalString("position").flatMap { text in
            EntryPosition(sentBack: text) ?? fields.fault("position", EntryPosition.fault)
        }
        try fields.finish()
        note("replay \(position.map { "\($0)" } ?? "failed deliveries") to the webhook \(name)", request)
        return try .json(try await backend.replayWebhook(name, position: position))
    }
}

extension DocumentFields {
    fileprivate mutating func deliveryFilter() -> DeliveryFilter {
        var filter = DeliveryFilter()
        filter.decisions = choices("decisions", \Decision.name) ?? []
        filter.kinds = choices("kinds", \EventKind.name) ?? []
        filter.rules = Set(optionalNames("rules", count: 1...DeliveryFilter.maximumValues, maxLength: 64) ?? [])
            .sorted()
        filter.minimumScore = optionalDecimal("min_score", in: 0...1)
        filter.labels = choices("labels", \Verdict.name) ?? []
        return filter
    }

    /// Nil if the request leaves the format as it is.
    fileprivate mutating func deliveryFormat() -> DeliveryFormat? {
        switch (optionalString("format"), optionalString("console_url")) {
        case (nil, nil): nil
        case ("json", nil): .json
        case ("slack", let url?) where DeliveryFormat.isValid(consoleURL: url): .slack(consoleURL: url)
        case ("slack", _):
            fault("console_url", "must be where analysts open the console, such as https://redoubt.example/console/")
        case (nil, _), ("json", _): fault("console_url", "needs the format slack")
        default: fault("format", "must be json or slack")
        }
    }

    /// The cases that an optional array names, each once.
    fileprivate mutating func choices<Choice: CaseIterable>(_ field: String, _ name: (Choice) -> String) -> [Choice]? {
        guard let given = optionalNames(field, count: 1...DeliveryFilter.maximumValues, maxLength: 64) else {
            return nil
        }
        let known = Choice.allCases.map(name)
        if let place = given.firstIndex(where: { !known.contains($0) }) {
            return fault("\(field)[\(place)]", "must be one of \(known.joined(separator: ", "))")
        }
        return Choice.allCases.filter { given.contains(name($0)) }
    }

    fileprivate mutating func secret(_ name: String) -> [UInt8]? {
        guard let secret = optionalString(name).map({ Array($0.utf8) }) else { return nil }
        let counts = WebhookSecret.byteCounts
        if !counts.contains(secret.count) { note(name, "must have \(counts.lowerBound) to \(counts.upperBound) bytes") }
        return secret
    }
}

extension Request {
    fileprivate func webhookName() throws(Problem) -> String {
        let fault = "must be 1 to \(Webhook.maximumNameBytes) of a-z, 0-9, - and _"
        if let name = try? name(), Webhook.isValid(name: name) { return name }
        // No webhook can have this name. A client that wants to create one gets the fault.
        throw head.method == .PUT ? .invalid("name", fault) : Problem(.notFound, "a webhook's name \(fault)")
    }
}

extension OutgoingAlert {
    public init(_ event: EventView) {
        switch event {
        case .alert(let alert):
            self.init(
                position: alert.position, id: "\(alert.transaction.id)", userKey: alert.userKey,
                document: alert.document)
        case .label(let change):
            let id = "\(change.transaction.id)"
            var json = JSONWriter(capacity: 1024)
            json.object { json in
                json.field("id", Self.labelID(of: id, at: change.position))
                json.field("position", change.position.description)
                json.writeFields(of: change.label)
                json.field("previous", nullable: change.previous?.name)
                json.name("transaction")
                json.write(change.transaction)
            }
            self.init(.label, position: change.position, id: id, userKey: change.userKey, document: json.bytes)
        }
    }
}
