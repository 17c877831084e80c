public import API
import Basics
public import Ledger
import LedgerStore
import Raft
import Security

/// What a node needs to call a webhook.
public struct WebhookTarget: Sendable, Equatable {
    public let name: String
    public let url: String
    /// Signs deliveries. Nil if this node lacks the key that the secret is sealed with.
    public let secret: [UInt8]?
    /// Signs too, while the secret is being changed.
    public let nextSecret: [UInt8]?
    public let isEnabled: Bool

    public init(name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]? = nil, isEnabled: Bool) {
        self.name = name
        self.url = url
        self.secret = secret
        self.nextSecret = nextSecret
        self.isEnabled = isEnabled
    }
}

extension Coordinator {
    /// The most outbox changes in one call.
    public static let outboxChangesPerRequest = 1_024

    /// True while this node leads and has folded all entries of earlier leaders. Sends the current state first, then
    /// every change, and ends with the coordinator.
    public func leadershipChanges() -> AsyncStream<Bool> { sequencer.notices.listen() }

    /// Channels and webhooks from this node's committed state.
    public func outbox() async throws(BackendError) -> Outbox { try await read { state, _ in state.outbox } }

    /// The alerts after `position` in this node's PostgreSQL, in log order. The result is complete up to `through`, so
    /// a channel that has delivered these alerts may move there. `limit`: 1...1000.
    public func outbox(
        after position: OutboxPosition, limit: Int, deadlineMilliseconds: Int
    ) async throws(BackendError) -> (alerts: [AlertView], through: OutboxPosition, hasMore: Bool) {
        let deadline = ContinuousClock.now + .milliseconds(deadlineMilliseconds)
        let stored = try await reading { try await store.alerts(after: position, limit: limit, deadline: deadline) }
        let alerts = try views(stored.alerts)
        // After a crash the database may lack alerts that were already delivered.
        let last = stored.hasMore ? alerts.last?.position ?? position : OutboxPosition.end(of: stored.applied)
        return (alerts, through: max(position, last), hasMore: stored.hasMore)
    }

    /// Waits until this node's PostgreSQL may hold alerts after `position`. Returns false at the deadline.
    public func alertsArrived(after position: OutboxPosition, deadline: ContinuousClock.Instant) async -> Bool {
        if await store.alertsArrived(after: position.index, deadline: deadline) { return true }
        // Callers repeat the call at once, so this pause keeps them from spinning.
        if ContinuousClock.now < deadline { try? await Task.sleep(for: .milliseconds(50)) }
        return false
    }

    /// Stores cursors, failed deliveries, and failed deliveries that succeeded later. Returns one outcome for each
    /// change, once all are committed on a majority.
    @discardableResult
    public func noteDeliveries(
        _ changes: [OutboxChange], deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> [OutboxOutcome] {
        try await carry(changes, author: "", deadlineMilliseconds: deadlineMilliseconds).outcomes
    }

    /// Sorted by name, each with at most `failures` of its failed deliveries.
    public func deliveryChannels(failures: Int) async throws(BackendError) -> [DeliveryChannel] {
        try await outbox().channels.sorted { $0.key < $1.key }.map {
            DeliveryChannel($0.key, $0.value, failures: failures)
        }
    }

    // MARK: Webhooks

    /// Sorted by name, with at most `failures` failures each.
    public func webhooks(
        failures: Int, consistency: ReadConsistency = .linearizable
    ) async throws(BackendError) -> [WebhookStatus] {
        let outbox = try await read(consistency) { state, _ in state.outbox }
        return outbox.webhooks.values.sorted { $0.name < $1.name }.map { webhook in
            WebhookStatus(
                name: webhook.name, url: webhook.url, enabled: webhook.isEnabled, createdBy: webhook.createdBy,
                createdAt: RFC3339.text(webhook.createdAtMicroseconds), changedBy: webhook.changedBy,
                changedAt: RFC3339.text(webhook.changedAtMicroseconds), version: webhook.version,
                hasNextSecret: webhook.nextSecret != nil,
                deliveries: DeliveryChannel(webhook.channel, outbox.channels[webhook.channel], failures: failures))
        }
    }

    /// Sorted by name, from this node's committed state.
    public func webhookTargets() async throws(BackendError) -> [WebhookTarget] {
        try await outbox().webhooks.values.sorted { $0.name < $1.name }.map { webhook in
            WebhookTarget(
                name: webhook.name, url: webhook.url,
                secret: try? WebhookSecret.open(webhook.secret, of: webhook.name, sealer),
                nextSecret: webhook.nextSecret.flatMap { try? WebhookSecret.open($0, of: webhook.name, sealer) },
                isEnabled: webhook.isEnabled)
        }
    }

    /// Also finds a webhook that another node has just acknowledged.
    public func webhookTarget(_ name: String) async throws(BackendError) -> WebhookTarget {
        try await folded(.linearizable, deadline: requestDeadline)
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
        if precondition: Precondition? = nil, author: String
    ) async throws(BackendError) -> WebhookReceipt {
        guard nextSecret == nil || clusterVersion >= .v0_2 else {
            throw .conflict(code: .upgradeNotFinished, detail: "a webhook has one secret until the upgrade is finished")
        }
        return try await change(
            .putWebhook(
                name: name, url: url, secret: secret.map { WebhookSecret.seal($0, of: name, sealer) },
                nextSecret: nextSecret.map { WebhookSecret.seal($0, of: name, sealer) }, isEnabled: isEnabled,
                from: .end(of: foldedIndex)), of: name, if: precondition, author: author)
    }

    public func removeWebhook(
        _ name: String, if precondition: Precondition? = nil, author: String
    ) async throws(BackendError) -> WebhookReceipt {
        try await change(.removeWebhook(name: name), of: name, if: precondition, author: author)
    }

    private func change(
        _ change: OutboxChange, of webhook: String, if precondition: Precondition?, author: String
    ) async throws(BackendError) -> WebhookReceipt {
        try check(precondition)
        let (outcomes, index) = try await carry([change], if: precondition, author: author)
        if case .refused(let refusal) = outcomes[0] {
            switch refusal {
            case .noSecret: throw .invalid([InvalidField(field: "secret", reason: "must be given for a new webhook")])
            case .preconditionFailed: throw .conflict(code: .preconditionFailed, detail: "\(refusal)")
            case .tooManyWebhooks, .tooManyChannels: throw .conflict(code: .tooManyWebhooks, detail: "\(refusal)")
            case .unknownWebhook, .unknownChannel, .unknownDelivery: throw .notFound(what: "webhook \"\(webhook)\"")
            }
        }
        return WebhookReceipt(name: webhook, changed: outcomes[0] == .changed, logIndex: index.rawValue)
    }

    private func carry(
        _ changes: [OutboxChange], if precondition: Precondition? = nil, author: String,
        deadlineMilliseconds: Int? = nil
    ) async throws(BackendError) -> (outcomes: [OutboxOutcome], index: LogIndex) {
        guard 1...Self.outboxChangesPerRequest ~= changes.count else {
            throw .internal("\(changes.count) changes of the outbox at once")
        }
        let proposal = Proposal.outbox(author: Self.bounded(author: author), changes, if: precondition)
        let (index, answer) = try await carry(proposal, deadlineMilliseconds: deadlineMilliseconds)
        guard case .outbox(let outcomes) = answer, outcomes.count == changes.count else {
            throw .internal("no outcome for each change of the outbox")
        }
        return (outcomes, index)
    }
}

extension DeliveryChannel {
    /// - Parameter failures: the most failures to return, oldest first. All of them, up to a thousand for each channel,
    ///   would be megabytes.
    init(_ name: String, _ channel: OutboxChannel?, failures: Int) {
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
