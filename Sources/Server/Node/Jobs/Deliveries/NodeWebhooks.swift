import API
import Coordinator
import Deliveries
import Gateway
import Ledger
import Services

/// Tests and replays, which the node that gets the request performs.
extension NodeBackend {
    /// The most deliveries in one replay.
    private static let replayLimit = 100
    /// A node that stops waits for its requests, so a replay must be short.
    private static let replayDuration = Duration.seconds(10)

    func testWebhook(_ name: String) async throws(BackendError) -> WebhookTestAnswer {
        let report = await sending.sender.test(try await endpoint(name))
        let reason: String? =
            switch report.outcome {
            case .delivered: nil
            case .failed(let reason, _), .refused(let reason): reason
            }
        return WebhookTestAnswer(
            delivered: reason == nil, status: report.status, reason: reason,
            durationMs: Int64(report.duration / .milliseconds(1)))
    }

    func replayWebhook(_ name: String, position: EntryPosition?) async throws(BackendError) -> ReplayAnswer {
        let channel = WebhookChannel(
            try await endpoint(name), sender: sending.sender, options: configuration.deliveries.channel)
        let state = try await coordinator.deliveries.state()
        let failures = state.channels[channel.name]?.failures ?? []
        let format = state.webhooks[name]?.subscription.format ?? .json
        let wanted = failures.filter { position == nil || $0.position == position }.prefix(Self.replayLimit)
        guard !wanted.isEmpty || position == nil else {
            throw .notFound(what: "delivery of webhook \"\(name)\" that was given up there")
        }
        var given: [GivenUpDelivery] = []
        var deleted = 0
        for failure in wanted {
            let (alert, isDeleted) = try await sending.source.event(at: failure.position, as: format)
            if isDeleted {
                try await coordinator.deliveries.note([.settled(channel: channel.name, failure.position)])
                deleted += 1
            }
            guard let alert else { continue }
            given.append(
                GivenUpDelivery(
                    channel: channel.name, alert: alert, attempts: Int(failure.attempts),
                    reason: failure.reason))
        }
        do {
            var answer = try await Redelivery.run(given, through: channel, until: .now + Self.replayDuration) {
                try await coordinator.deliveries.note([.settled(channel: $0.channel, $0.alert.position)])
            }
            // The failures beyond the limit, and those whose alerts this node does not have yet.
            answer.left += (position == nil ? failures.count : wanted.count) - given.count - deleted
            return answer
        } catch let error as BackendError {
            throw error
        } catch {
            throw .unavailable(reason: "the replay was cut short", retryAfterSeconds: 1)
        }
    }

    private func endpoint(_ name: String) async throws(BackendError) -> WebhookEndpoint {
        let target = try await coordinator.deliveries.webhookTarget(name)
        do throws(WebhookError) {
            return try WebhookEndpoint(target, policy: configuration.deliveries.webhooks.policy)
        } catch {
            throw .invalid([InvalidField(field: "url", reason: "\(error)")])
        }
    }
}
