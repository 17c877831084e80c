import API
import Basics
import Coordinator
import Deliveries
import Foundation
import Gateway
import Kafka
import KafkaIngest
import Ledger
import LedgerStore
import Logging
import Security
import ServiceLifecycle
import Services

/// Delivers alerts and labels: to live streams at every node, and to webhooks and topics while this node leads.
final class NodeDeliveries: Service, NodePart {
    private static let refreshPause = Duration.seconds(1)
    private static let flushMilliseconds = 1_000

    let core: NodeCore
    let stream: AlertStream
    let sender: WebhookSender
    let source: LedgerAlerts
    private let deliverer: AlertDeliverer
    private let settings: NodeConfiguration.Deliveries
    private let publisher: StreamPublisher?
    private let topicChannels: [AlertTopicChannel]
    private let forwarder: TopicForwarder?

    init(_ core: NodeCore) throws(KafkaError) {
        let (coordinator, kafka, logger) = (core.coordinator, core.configuration.kafka, core.coordinator.logger)
        self.core = core
        settings = core.configuration.deliveries
        source = LedgerAlerts(core: core)
        stream = AlertStream(source: source, logger: logger)
        sender = WebhookSender(options: settings.webhooks)
        deliverer = AlertDeliverer(source: source, cursors: LedgerCursors(coordinator: coordinator), logger: logger)
        guard let kafka, !kafka.outgoingTopics.isEmpty else {
            (publisher, topicChannels, forwarder) = (nil, [], nil)
            return
        }
        let publisher = try StreamPublisher(kafka, logger: logger)
        self.publisher = publisher
        topicChannels = [(DeliveryEvent.alert, kafka.alertsTopic), (.label, kafka.labelsTopic)].compactMap {
            event, topic in
            topic.map { AlertTopicChannel(publisher: publisher, topic: $0, event: event) }
        }
        forwarder = TopicForwarder(coordinator: coordinator, publisher: publisher, kafka: kafka, logger: logger)
    }

    /// The problems of the topics that the leader writes to.
    var problems: [ClusterStatus.Problem] { coordinator.sequencer.notices.term == nil ? [] : publisher?.problems ?? [] }

    func run() async {
        await cancelWhenGracefulShutdown { [self] in
            await withTaskGroup(of: Void.self) { group in
                // Brokers that are away must not delay the end.
                group.addTask { await self.closePublisher() }
                group.addTask { await self.source.follow() }
                group.addTask { await self.stream.run() }
                group.addTask { await self.deliverer.run() }
                group.addTask { await self.followWebhooks() }
                group.addTask { await self.followErasures() }
                group.addTask { await self.followLeadership() }
            }
        }
    }

    /// Runs when this task is cancelled. The next leader repeats what the brokers have not acknowledged by then.
    private func closePublisher() async {
        while !Task.isCancelled { try? await Task.sleep(for: .seconds(3_600)) }
        guard let publisher else { return }
        _ = await Task { await publisher.close(flushMilliseconds: Self.flushMilliseconds) }.value
    }

    /// Runs the deliveries of the leader.
    private func followLeadership() async {
        guard await coordinator.backups.waitWhilePaused() else { return }
        var forwarding: Task<Void, Never>?
        for await isLeading in coordinator.deliveries.leadershipChanges() {
            deliverer.setLeading(isLeading)
            forwarding?.cancel()
            publisher?.forgetWaits()
            forwarding = isLeading ? Task { if let forwarder { await forwarder.run() } } : nil
        }
        forwarding?.cancel()
        await forwarding?.value
    }

    /// Streams and channels hold alerts in memory, and must not send those of an erased customer later.
    private func followErasures() async {
        var known: UInt64 = 0
        while await sleepUntilNext(FileWatch.interval) {
            guard coordinator.known(\.privacy.erasureCount) > known,
                let (erasures, index) = try? await coordinator.privacy.appliedErasures(after: known)
            else { continue }
            stream.forget(Set(erasures.flatMap(\.userKeys)), through: .end(of: index))
            deliverer.restart()
            known = erasures.last?.number ?? known
        }
    }

    /// Picks up webhooks that were created or changed at any node.
    private func followWebhooks() async {
        var known: [String: Webhook]?
        while !Task.isCancelled {
            do throws(BackendError) {
                let webhooks = try await coordinator.deliveries.state().webhooks
                if webhooks != known {
                    deliverer.setChannels(channels(of: try await coordinator.deliveries.webhookTargets()))
                }
                known = webhooks
            } catch {
                if !Task.isCancelled { logger.warning("webhooks can't be read", metadata: ["error": "\(error)"]) }
            }
            _ = await sleepUntilNext(Self.refreshPause)
        }
    }

    private func channels(of targets: [WebhookTarget]) -> [any AlertChannel] {
        var channels: [any AlertChannel] = topicChannels
        for target in targets where target.isEnabled {
            do throws(WebhookError) {
                let endpoint = try WebhookEndpoint(target, policy: settings.webhooks.policy)
                let channel = WebhookChannel(endpoint, sender: sender, options: settings.channel) { [self] in
                    try await coordinator.deliveries.disableWebhook(target.name, goneFrom: target.url)
                }
                channels.append(channel)
            } catch {
                // The webhook was accepted when this or another node's configuration allowed it.
                logger.error("a webhook is not served", metadata: ["webhook": "\(target.name)", "reason": "\(error)"])
            }
        }
        return channels
    }
}

extension WebhookEndpoint {
    /// Throws if this node may not call the webhook.
    init(_ target: WebhookTarget, policy: TargetPolicy) throws(WebhookError) {
        var hasher = Hasher()
        hasher.combine(target.url)
        hasher.combine(target.secret)
        hasher.combine(target.nextSecret)
        hasher.combine(target.subscription)
        // The revision is a hash of the settings. It is comparable within one process only.
        try self.init(
            name: target.name, url: try WebhookURL(target.url, policy: policy), secret: target.secret ?? [],
            nextSecret: target.nextSecret, revision: UInt64(bitPattern: Int64(hasher.finalize())))
        isChat = target.subscription.format != .json
    }
}

/// The alerts and labels in this node's PostgreSQL, for channels and live streams.
struct LedgerAlerts: AlertSource, NodePart {
    private static let deadlineMilliseconds = 5_000
    private static let patience = Duration.seconds(5)

    let core: NodeCore
    var news = AlertNews()
    var selection = EventSelection.all([.alert])

    func selecting(_ selection: EventSelection) -> any AlertSource {
        LedgerAlerts(core: core, news: news, selection: selection)
    }

    func alerts(after position: EntryPosition, limit: Int) async throws -> OutgoingAlerts {
        let wanted = try await subscription()
        let page = try await coordinator.deliveries.events(
            of: wanted, after: position, limit: limit, deadlineMilliseconds: Self.deadlineMilliseconds)
        // The cursor must not pass an event that the webhook has just asked for.
        guard try await subscription() == wanted else { return try await alerts(after: position, limit: limit) }
        let passing = page.events.filter { $0.passes(wanted.filter) }
        var outgoing =
            switch wanted.format {
            case .json: passing.map { OutgoingAlert($0) }
            case .slack(let url): try await CaseAnnouncer(core: core, consoleURL: url).newCases(passing, wanted.filter)
            }
        if let last = page.events.last?.position, last != outgoing.last?.position {
            outgoing.append(OutgoingAlert(nil, position: last, id: "", userKey: 0, document: []))
        }
        return (outgoing, through: page.through)
    }

    private func subscription() async throws -> Subscription {
        switch selection {
        case .all(let events): return Subscription(events)
        case .webhook(let name, let isChat):
            let wanted = try await coordinator.deliveries.state().webhooks[name]?.subscription
            guard let wanted, (wanted.format != .json) == isChat else { return Subscription([]) }
            return wanted
        }
    }

    /// The event at a position. `isDeleted`: this node has applied its entry, and retention or an erasure has deleted it.
    func event(
        at position: EntryPosition, as format: DeliveryFormat
    ) async throws(BackendError) -> (event: OutgoingAlert?, isDeleted: Bool) {
        try coordinator.checkReads()
        try coordinator.checkTables()
        let page = try await coordinator.deliveries.events(
            of: Subscription(DeliveryEvent.allCases), after: position.previous, limit: 1,
            deadlineMilliseconds: Self.deadlineMilliseconds)
        guard let event = page.events.first, event.position == position else { return (nil, page.through >= position) }
        guard let url = format.consoleURL else { return (OutgoingAlert(event), false) }
        let message = try await CaseAnnouncer(core: core, consoleURL: url).messages(about: [event], passing: nil).first
        return (message, message == nil)
    }

    func newest() async throws -> EntryPosition { .end(of: store.progress.applied) }

    /// Reports new alerts until the task is cancelled.
    func follow() async {
        var told = EntryPosition.start
        while !Task.isCancelled {
            guard await coordinator.deliveries.alertsArrived(after: told, deadline: .now + Self.patience) else {
                continue
            }
            let applied = EntryPosition.end(of: store.progress.applied)
            if applied > told {
                told = applied
                news.announce(told)
            } else {
                // The database lost entries in a crash and will get them again.
                try? await Task.sleep(for: .milliseconds(20))
            }
        }
    }
}

/// The delivery cursors in the ledger.
struct LedgerCursors: DeliveryCursors {
    /// The leader stores the cursors. The next leader repeats what was not stored in time.
    private static let deadlineMilliseconds = 2_000

    let coordinator: Coordinator

    func cursor(of channel: String) async throws -> EntryPosition? {
        try await coordinator.deliveries.state().channels[channel]?.position
    }

    func advance(_ cursors: [String: EntryPosition]) async throws {
        try await note(
            cursors.sorted { $0.key < $1.key }.map { .delivered(channel: $0.key, through: $0.value) })
    }

    func giveUp(_ delivery: GivenUpDelivery) async throws {
        let failure = FailedDelivery(
            position: delivery.alert.position, id: TransactionID(delivery.alert.id),
            attempts: UInt32(clamping: delivery.attempts), reason: delivery.reason,
            failedAtMicroseconds: wallClockMicroseconds())
        try await note([.failed(channel: delivery.channel, failure)])
    }

    private func note(_ changes: [DeliveryChange]) async throws {
        let outcomes = try await coordinator.deliveries.note(changes, deadlineMilliseconds: Self.deadlineMilliseconds)
        for outcome in outcomes {
            // The webhook was removed meanwhile, so there is nothing to store.
            if case .refused(let refusal) = outcome, refusal != .unknownChannel { throw refusal }
        }
    }
}

/// The channel to the topic of alerts or of labels. It waits for brokers without a limit and gives up nothing.
struct AlertTopicChannel: AlertChannel {
    let publisher: StreamPublisher
    let topic: String
    let event: DeliveryEvent

    var name: String { event == .alert ? "kafka:alerts" : "kafka:labels" }
    var selection: EventSelection { .all([event]) }
    var revision: UInt64 { 0 }

    var options: ChannelOptions {
        ChannelOptions(
            start: .beginning, parallelism: 256, window: 2_000,
            retries: RetryPolicy(attempts: .max, shortest: .milliseconds(200), longest: .seconds(10)),
            circuit: Circuit.Options(failures: 5, shortest: .seconds(1), longest: .seconds(10)))
    }

    func deliver(_ alert: OutgoingAlert, attempt: Int) async -> AttemptOutcome {
        let record = OutgoingRecord.alert(
            id: alert.deliveryID, position: alert.position, userKey: alert.userKey, json: alert.document, topic: topic)
        do throws(KafkaError) {
            try await publisher.publish([record])
            return .delivered
        } catch {
            return error.kind == .tooLarge
                ? .refused(reason: error.message) : .failed(reason: error.message, retryAfter: nil)
        }
    }
}
