public import Basics

/// A change of what leaves the cluster.
public enum DeliveryChange: Sendable, Equatable {
    /// Everything through this position is delivered or given up. The channel's position never moves back.
    case delivered(channel: String, through: EntryPosition)
    /// A delivery is given up. It replaces an earlier failure with the same position.
    case failed(channel: String, FailedDelivery)
    /// A delivery that was given up has succeeded after all, or is no longer wanted.
    case settled(channel: String, EntryPosition)
    /// Creates or changes a webhook. A new one gets the events after `from`, and must have a secret. An existing one
    /// keeps its position, and its secret if none is given. A `secret` ends an earlier `nextSecret`.
    case putWebhook(
        name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]? = nil, isEnabled: Bool, from: EntryPosition,
        subscription: SubscriptionChange? = nil)
    /// Removes a webhook with its channel and its failed deliveries.
    case removeWebhook(name: String)
}

extension DeliveryChange: ListedChange {
    public static let kind = ChangeKind("webhooks", tag: 9, plain: 14, conditional: 18, reply: 15)

    public func resealed(by resealer: Resealer) -> Self {
        guard
            case .putWebhook(let name, let url, let secret, let next, let isEnabled, let from, let subscription) = self
        else {
            return self
        }
        return .putWebhook(
            name: name, url: url, secret: secret.map { resealer.secret($0, of: name) },
            nextSecret: next.map { resealer.secret($0, of: name) }, isEnabled: isEnabled, from: from,
            subscription: subscription)
    }

    /// Refuses the change if its precondition does not hold. A fault of the request itself is reported instead, and a
    /// repeated change that has no effect passes, because its first attempt may have been applied.
    public func refusal(in state: ControlState, if precondition: Precondition) -> DeliveryChangeOutcome? {
        var trial = state.deliveries
        switch self {
        case .putWebhook(let name, _, _, _, _, _, _), .removeWebhook(let name):
            guard !precondition.holds(for: trial.webhooks[name]?.version) else { return nil }
        case .delivered, .failed, .settled: return nil
        }
        let effect = trial.apply(self, author: "", timeMicroseconds: 0).effect
        return effect == .changed || effect == .unchanged && !precondition.isRepeated
            ? .refused(.preconditionFailed) : nil
    }

    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> DeliveryChangeOutcome {
        state.deliveries.apply(self, author: entry.author, timeMicroseconds: entry.timeMicroseconds)
    }
}

public enum DeliveryChangeOutcome: ChangeOutcome {
    case changed
    /// The state already was as the change asks.
    case unchanged
    case refused(DeliveryRefusal)

    public var effect: ChangeEffect {
        switch self {
        case .changed: .changed
        case .unchanged: .unchanged
        case .refused: .refused
        }
    }
}

/// Why a change can't be made.
public enum DeliveryRefusal: UInt8, Error, Sendable, CaseIterable, CustomStringConvertible, ByteCodable {
    case tooManyChannels = 1
    case tooManyWebhooks = 2
    case unknownWebhook = 3
    case unknownChannel = 4
    case unknownDelivery = 5
    /// A new webhook without a secret.
    case noSecret = 6
    /// The webhook does not meet the change's `Precondition`.
    case preconditionFailed = 7

    public var description: String {
        switch self {
        case .tooManyChannels: "there are \(DeliveryState.channelsKept) channels, which is the limit"
        case .tooManyWebhooks: "there are \(DeliveryState.webhooksKept) webhooks, which is the limit"
        case .unknownWebhook: "there is no such webhook"
        case .unknownChannel: "there is no such channel"
        case .unknownDelivery: "no such delivery was given up, or it is too long ago"
        case .noSecret: "a new webhook needs a secret"
        case .preconditionFailed: "If-Match or If-None-Match does not hold"
        }
    }
}

extension DeliveryChange: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case delivered = 1
        case failed = 2
        case settled = 3
        case putWebhook = 4
        case removeWebhook = 5
    }

    /// Rough sizes in bytes of a webhook without its URL and subscription, and of any other change.
    private static let webhookBytes = 1_024
    private static let otherChangeBytes = 512

    public var byteCount: Int {
        guard case .putWebhook(_, let url, _, _, _, _, let subscription) = self else { return Self.otherChangeBytes }
        return Self.webhookBytes + url.utf8.count + (subscription?.encoded.count ?? 0)
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .delivered(let channel, let position): writer.put(Tag.delivered, channel, position)
        case .failed(let channel, let failure): writer.put(Tag.failed, channel, failure)
        case .settled(let channel, let position): writer.put(Tag.settled, channel, position)
        case .putWebhook(let name, let url, let secret, let nextSecret, let isEnabled, let from, let subscription):
            writer.put(Tag.putWebhook, name, url, secret)
            writer.write(isEnabled: isEnabled, nextSecret: nextSecret, subscription: subscription)
            from.encode(into: &writer)
        case .removeWebhook(let name): writer.put(Tag.removeWebhook, name)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let tag = try Tag(from: &reader)
        switch tag {
        case .delivered, .failed, .settled:
            let channel = try reader.readString(where: ChannelProgress.isValid(name:))
            switch tag {
            case .delivered: self = .delivered(channel: channel, through: try EntryPosition(from: &reader))
            case .failed: self = .failed(channel: channel, try FailedDelivery(from: &reader))
            default: self = .settled(channel: channel, try EntryPosition(from: &reader))
            }
        case .putWebhook:
            let name = try reader.readString(where: Webhook.isValid(name:))
            let url = try reader.readString(where: Webhook.isValid(url:))
            let secret = try Bool(from: &reader) ? try reader.readWebhookSecret() : nil
            let (isEnabled, nextSecret, subscription) = try reader.readWebhookOptions(SubscriptionChange.self)
            self = .putWebhook(
                name: name, url: url, secret: secret, nextSecret: nextSecret, isEnabled: isEnabled,
                from: try EntryPosition(from: &reader), subscription: subscription)
        case .removeWebhook: self = .removeWebhook(name: try reader.readString(where: Webhook.isValid(name:)))
        }
    }
}

extension DeliveryChangeOutcome {
    /// An outcome is one byte: one of these two, or a `DeliveryRefusal`.
    private static let changedTag: UInt8 = 0
    private static let unchangedTag: UInt8 = 255

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .changed: writer.write(Self.changedTag)
        case .unchanged: writer.write(Self.unchangedTag)
        case .refused(let refusal): refusal.encode(into: &writer)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch reader.peek() {
        case Self.changedTag: self = .changed
        case Self.unchangedTag: self = .unchanged
        default:
            self = .refused(try DeliveryRefusal(from: &reader))
            return
        }
        _ = try reader.take(1)
    }
}
