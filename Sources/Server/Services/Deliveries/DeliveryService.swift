public import API
import Basics
public import Coordinator
import Detection
public import Ledger
import LedgerStore

/// What a node needs to call a webhook.
public struct WebhookTarget: Sendable, Equatable {
    public let name: String
    public let url: String
    /// Signs deliveries. Nil if this node lacks the key that the secret is sealed with.
    public let secret: [UInt8]?
    /// Signs too, while the secret is being changed.
    public let nextSecret: [UInt8]?
    public let isEnabled: Bool
    public let subscription: Subscription

    public init(
        name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]? = nil, isEnabled: Bool,
        subscription: Subscription = .standard
    ) {
        self.name = name
        self.url = url
        self.secret = secret
        self.nextSecret = nextSecret
        self.isEnabled = isEnabled
        self.subscription = subscription
    }
}

/// Webhooks, and how far each channel has delivered.
public struct DeliveryService: LedgerService {
    let coordinator: Coordinator

    /// True while this node leads and has applied all entries of earlier leaders. Sends the current state first, then
    /// every change, and ends with the coordinator.
    public func leadershipChanges() -> AsyncStream<Bool> { coordinator.sequencer.notices.listen() }

    /// Channels and webhooks from this node's committed state.
    public func state() async throws(BackendError) -> DeliveryState {
        try await coordinator.read { state, _ in state.deliveries }
    }

    /// The alerts after `position` in this node's PostgreSQL, in log order. The result is complete up to `through`, so
    /// a channel that has delivered these alerts may move there. `limit`: 1...1000.
    public func alerts(
        after position: EntryPosition, limit: Int, deadlineMilliseconds: Int
    ) async throws(BackendError) -> (alerts: [AlertView], through: EntryPosition, hasMore: Bool) {
        let deadline = ContinuousClock.now + .milliseconds(deadlineMilliseconds)
        let stored = try await coordinator.reading {
            try await store.alerts(after: position, limit: limit, deadline: deadline)
        }
        let alerts = try stored.alerts.map(alertView)
        // After a crash the database may lack alerts that were already delivered.
        let last = stored.hasMore ? alerts.last?.position ?? position : EntryPosition.end(of: stored.applied)
        return (alerts, through: max(position, last), hasMore: stored.hasMore)
    }

    /// Waits until this node's PostgreSQL may hold alerts or labels after `position`. Returns false at the deadline.
    public func alertsArrived(after position: EntryPosition, deadline: ContinuousClock.Instant) async -> Bool {
        if await store.alertsArrived(after: position.index, deadline: deadline) { return true }
        // Callers repeat the call at once, so this pause keeps them from spinning.
        if ContinuousClock.now < deadline { try? await Task.sleep(for: .milliseconds(50)) }
        return false
    }

    /// Stores cursors, failed deliveries, and failed deliveries that succeeded later. Returns one outcome for each
    /// change, once all are committed on a majority.
    @discardableResult
    public func note(
        _ changes: [DeliveryChange], deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> [DeliveryChangeOutcome] {
        try await coordinator.change(ChangeList(changes), by: "", deadlineMilliseconds: deadlineMilliseconds).outcome
            .all
    }

    /// Sorted by name, each with at most `failures` of its failed deliveries.
    public func channels(failures: Int) async throws(BackendError) -> [DeliveryChannel] {
        try await state().channels.sorted { $0.key < $1.key }.map {
            DeliveryChannel($0.key, $0.value, failures: failures)
        }
    }

    // MARK: Webhooks

    /// Sorted by name, with at most `failures` failures each.
    public func webhooks(
        failures: Int, consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> [WebhookStatus] {
        let state = try await coordinator.control(consistency).deliveries
        return state.webhooks.values.sorted { $0.name < $1.name }.map { webhook in
            var status = WebhookStatus(
                name: webhook.name, url: webhook.url, enabled: webhook.isEnabled, createdBy: webhook.createdBy,
                createdAt: RFC3339.text(webhook.createdAtMicroseconds), changedBy: webhook.changedBy,
                changedAt: RFC3339.text(webhook.changedAtMicroseconds), version: webhook.version,
                hasNextSecret: webhook.nextSecret != nil, events: webhook.subscription.events.map(\.name),
                filter: WebhookFilter(webhook.subscription.filter), format: webhook.subscription.format.name,
                deliveries: DeliveryChannel(webhook.channel, state.channels[webhook.channel], failures: failures))
            status.consoleURL = webhook.subscription.format.consoleURL
            return status
        }
    }

    /// Sorted by name, from this node's committed state.
    public func webhookTargets() async throws(BackendError) -> [WebhookTarget] {
        try await state().webhooks.values.sorted { $0.name < $1.name }.map { webhook in
            WebhookTarget(
                name: webhook.name, url: webhook.url,
                secret: try? WebhookSecret.open(webhook.secret, of: webhook.name, sealer),
                nextSecret: webhook.nextSecret.flatMap { try? WebhookSecret.open($0, of: webhook.name, sealer) },
                isEnabled: webhook.isEnabled, subscription: webhook.subscription)
        }
    }

    /// Also finds a webhook that another node has just acknowledged.
    public func webhookTarget(_ name: String) async throws(BackendError) -> WebhookTarget {
        try await coordinator.waitForState(.linearizable, deadline: coordinator.requestDeadline)
        guard let target = try await webhookTargets().first(where: { $0.name == name }) else {
            throw .notFound(what: "webhook \"\(name)\"")
        }
        return target
    }

    /// Creates or changes a webhook. A new webhook needs a secret and gets the alerts from now on; an existing one
    /// keeps its secret if `secret` is nil, and its next secret if both are. The caller has checked the fields and whether
    /// the URL may be called. Throws `conflict` (`preconditionFailed`) if the webhook does not meet the precondition.
    public func putWebhook(
        _ name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]? = nil, isEnabled: Bool,
        subscription: SubscriptionChange? = nil, if precondition: Precondition? = nil, author: Author
    ) async throws(BackendError) -> WebhookReceipt {
        var secret = secret
        if let subscription {
            // A kind that is added must start after everything that was acknowledged.
            let before = try await coordinator.control().deliveries.webhooks[name]?.subscription
            let format = subscription.format ?? before?.format ?? .json
            let events = subscription.events ?? before?.events ?? [.alert]
            if format != .json {
                guard events == [.alert] else {
                    throw .invalid([InvalidField(field: "events", reason: "must be only alert with the format slack")])
                }
                // A chat checks no signature.
                if before == nil, secret == nil { secret = (0..<32).map { _ in .random(in: .min ... .max) } }
            }
        }
        return try await change(
            .putWebhook(
                name: name, url: url, secret: secret.map { WebhookSecret.seal($0, of: name, sealer) },
                nextSecret: nextSecret.map { WebhookSecret.seal($0, of: name, sealer) }, isEnabled: isEnabled,
                from: .end(of: coordinator.stateIndex), subscription: subscription), of: name, if: precondition,
            author: author)
    }

    public func removeWebhook(
        _ name: String, if precondition: Precondition? = nil, author: Author
    ) async throws(BackendError) -> WebhookReceipt {
        try await change(.removeWebhook(name: name), of: name, if: precondition, author: author)
    }

    private func change(
        _ change: DeliveryChange, of webhook: String, if precondition: Precondition?, author: Author
    ) async throws(BackendError) -> WebhookReceipt {
        let made = try await coordinator.change(ChangeList([change]), if: precondition, by: author)
        if case .refused(let refusal)? = made.outcome.all.first {
            switch refusal {
            case .noSecret: throw .invalid([InvalidField(field: "secret", reason: "must be given for a new webhook")])
            case .preconditionFailed: throw .conflict(code: .preconditionFailed, detail: "\(refusal)")
            case .tooManyWebhooks, .tooManyChannels: throw .conflict(code: .tooManyWebhooks, detail: "\(refusal)")
            case .unknownWebhook, .unknownChannel, .unknownDelivery: throw .notFound(what: "webhook \"\(webhook)\"")
            }
        }
        return WebhookReceipt(name: webhook, changed: made.outcome.effect == .changed, logIndex: made.index)
    }
}

extension WebhookFilter {
    fileprivate init(_ filter: DeliveryFilter) {
        func given(_ names: [String]) -> [String]? { names.isEmpty ? nil : names }
        self.init()
        decisions = given(filter.decisions.map(\.name))
        kinds = given(filter.kinds.map(\.name))
        rules = given(filter.rules)
        labels = given(filter.labels.map(\.name))
        minScore = filter.minimumScore
    }
}

extension DeliveryChannel {
    /// - Parameter failures: the most failures to return, oldest first. All of them, up to a thousand for each channel,
    ///   would be megabytes.
    init(_ name: String, _ channel: ChannelProgress?, failures: Int) {
        let kept = channel?.failures ?? []
        self.init(
            name: name, position: "\(channel?.position ?? .start)", failureCount: kept.count,
            failures: kept.prefix(failures).map { failure in
                DeliveryFailure(
                    position: "\(failure.position)", id: failure.id.map { "\($0)" }, attempts: failure.attempts,
                    reason: failure.reason, failedAt: RFC3339.text(failure.failedAtMicroseconds))
            }, dropped: channel?.dropped ?? 0)
    }
}
