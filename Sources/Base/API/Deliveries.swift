/// A channel through which alerts or dead letters leave the cluster.
public struct DeliveryChannel: Codable, Equatable, Sendable {
    public var name: String
    /// Everything up to here is delivered or has failed for good.
    public var position: String
    /// The number of failed deliveries that are stored. `failures` contains the oldest of them.
    public var failureCount: Int
    public var failures: [DeliveryFailure]
    /// The number of failures that were replaced by newer ones.
    public var dropped: UInt64

    public init(name: String, position: String, failureCount: Int, failures: [DeliveryFailure], dropped: UInt64) {
        self.name = name
        self.position = position
        self.failureCount = failureCount
        self.failures = failures
        self.dropped = dropped
    }
}

/// A delivery that failed for good.
public struct DeliveryFailure: Codable, Equatable, Sendable {
    public var position: String
    /// The transaction that the delivery was about, if any.
    public var id: String?
    public var attempts: UInt32
    /// The error of the last attempt.
    public var reason: String
    public var failedAt: String

    public init(position: String, id: String?, attempts: UInt32, reason: String, failedAt: String) {
        self.position = position
        self.id = id
        self.attempts = attempts
        self.reason = reason
        self.failedAt = failedAt
    }
}

/// The conditions on what a webhook gets. Nil is no condition.
public struct WebhookFilter: Codable, Equatable, Sendable {
    public var decisions, kinds, rules, labels: [String]?
    public var minScore: Float?

    public init() {}
}

/// A webhook and the state of its deliveries. Its secret is never shown.
public struct WebhookStatus: Codable, Equatable, Sendable {
    public var name, url: String
    public var enabled: Bool
    public var createdBy, createdAt, changedBy, changedAt: String
    /// Differs after each change.
    public var version: UInt64
    /// Whether two secrets sign.
    public var hasNextSecret: Bool
    /// "alert", "label" or both.
    public var events: [String]
    public var filter: WebhookFilter
    /// "json" or "slack".
    public var format: String
    /// Only for the format "slack".
    public var consoleURL: String?
    /// Everything up to here is delivered or has failed for good.
    public var position: String
    /// The number of failed deliveries that are stored. A list of webhooks contains only the oldest of them.
    public var failureCount: Int
    public var failures: [DeliveryFailure]
    /// The number of failures that were replaced by newer ones.
    public var dropped: UInt64

    public init(
        name: String, url: String, enabled: Bool, createdBy: String, createdAt: String, changedBy: String,
        changedAt: String, version: UInt64, hasNextSecret: Bool = false, events: [String], filter: WebhookFilter,
        format: String, deliveries: DeliveryChannel
    ) {
        self.name = name
        self.url = url
        self.enabled = enabled
        self.createdBy = createdBy
        self.createdAt = createdAt
        self.changedBy = changedBy
        self.changedAt = changedAt
        self.version = version
        self.hasNextSecret = hasNextSecret
        self.events = events
        self.filter = filter
        self.format = format
        position = deliveries.position
        failureCount = deliveries.failureCount
        failures = deliveries.failures
        dropped = deliveries.dropped
    }
}

/// Sorted by name.
public struct WebhookCollection: Codable, Equatable, Sendable {
    public var webhooks: [WebhookStatus]

    public init(webhooks: [WebhookStatus]) { self.webhooks = webhooks }
}

/// A committed change of a webhook.
public struct WebhookReceipt: Codable, Equatable, Sendable {
    public var name: String
    /// False if the webhook was already so.
    public var changed: Bool
    public var logIndex: UInt64

    public init(name: String, changed: Bool, logIndex: UInt64) {
        self.name = name
        self.changed = changed
        self.logIndex = logIndex
    }
}

public struct WebhookTestAnswer: Codable, Equatable, Sendable {
    public var delivered: Bool
    /// Nil without an answer.
    @Nullable public var status: Int?
    /// Nil if the test was delivered.
    @Nullable public var reason: String?
    public var durationMs: Int64

    public init(delivered: Bool, status: Int?, reason: String?, durationMs: Int64) {
        self.delivered = delivered
        self.status = status
        self.reason = reason
        self.durationMs = durationMs
    }
}

/// The result of repeating failed deliveries.
public struct ReplayAnswer: Codable, Equatable, Sendable {
    public var delivered: Int
    /// The failed deliveries that are still stored.
    public var left: Int
    /// The error of the last failure.
    @Nullable public var reason: String?

    public init(delivered: Int = 0, left: Int = 0, reason: String? = nil) {
        self.delivered = delivered
        self.left = left
        self.reason = reason
    }
}
