public import Basics

/// The webhooks, and how far each channel has delivered its events. It is part of the replicated state, so the next
/// leader continues where the last one stopped.
public struct DeliveryState: Sendable, Equatable {
    public static let channelsKept = 64
    public static let webhooksKept = 32

    /// The channels by name. Each webhook has one, which is created and removed with it.
    public private(set) var channels: [String: ChannelProgress] = [:]
    /// The webhooks by name.
    public private(set) var webhooks: [String: Webhook] = [:]

    mutating func reseal(_ resealer: Resealer) {
        for (name, webhook) in webhooks {
            webhooks[name]?.secret = resealer.secret(webhook.secret, of: name)
            webhooks[name]?.nextSecret = webhook.nextSecret.map { resealer.secret($0, of: name) }
        }
    }

    /// Applies a change. Unless the outcome is `changed`, the state stays as it was.
    mutating func apply(
        _ change: DeliveryChange, author: String, timeMicroseconds time: Int64
    ) -> DeliveryChangeOutcome {
        switch change {
        case .delivered(let name, let position): return advance(name, through: position)
        case .failed(let name, let failure): return record(failure, in: name)
        case .settled(let name, let position):
            return updateChannel(name) { channel in
                let before = channel.failures.count
                channel.failures.removeAll { $0.position == position }
                return channel.failures.count < before ? .changed : .refused(.unknownDelivery)
            }
        case .putWebhook(let name, let url, let secret, let nextSecret, let isEnabled, let from, let wanted):
            var subscription = webhooks[name]?.subscription ?? Subscription(wanted?.events ?? [.alert])
            if let events = wanted?.events { subscription.setEvents(events, from: from) }
            if let filter = wanted?.filter { subscription.filter = filter }
            if let format = wanted?.format { subscription.format = format }
            return putWebhook(name, url, secret, nextSecret, isEnabled, subscription, from, author, time)
        case .removeWebhook(let name):
            guard webhooks.removeValue(forKey: name) != nil else { return .refused(.unknownWebhook) }
            channels[Webhook.channel(of: name)] = nil
            return .changed
        }
    }

    private mutating func updateChannel(_ name: String, _ body: (inout ChannelProgress) -> DeliveryChangeOutcome)
        -> DeliveryChangeOutcome
    {
        guard let index = channels.index(forKey: name) else { return .refused(.unknownChannel) }
        return body(&channels.values[index])
    }

    private mutating func advance(_ name: String, through position: EntryPosition) -> DeliveryChangeOutcome {
        guard let channel = channels[name] else {
            // Only a new webhook creates its channel. A late report for a removed one must not bring it back.
            if name.hasPrefix(ChannelProgress.webhookPrefix) { return .refused(.unknownChannel) }
            guard channels.count < Self.channelsKept else { return .refused(.tooManyChannels) }
            channels[name] = ChannelProgress(position: position)
            return .changed
        }
        guard channel.position < position else { return .unchanged }
        channels[name]?.position = position
        return .changed
    }

    private mutating func record(_ failure: FailedDelivery, in name: String) -> DeliveryChangeOutcome {
        updateChannel(name) { channel in
            if channel.failures.contains(failure) { return .unchanged }
            channel.failures.removeAll { $0.position == failure.position }
            channel.failures.append(failure)
            if channel.failures.count > ChannelProgress.failuresKept {
                channel.failures.removeFirst()
                channel.dropped += 1
            }
            return .changed
        }
    }

    private mutating func putWebhook(
        _ name: String, _ url: String, _ secret: [UInt8]?, _ nextSecret: [UInt8]?, _ isEnabled: Bool,
        _ subscription: Subscription, _ from: EntryPosition, _ author: String, _ time: Int64
    ) -> DeliveryChangeOutcome {
        let before = webhooks[name]
        let nextSecret = nextSecret ?? (secret == nil ? before?.nextSecret : nil)
        if let before, before.url == url, before.isEnabled == isEnabled, secret == nil || secret == before.secret,
            nextSecret == before.nextSecret, subscription == before.subscription
        {
            return .unchanged
        }
        guard let secret = secret ?? before?.secret else { return .refused(.noSecret) }
        let channel = Webhook.channel(of: name)
        if before == nil {
            guard webhooks.count < Self.webhooksKept else { return .refused(.tooManyWebhooks) }
            guard channels.count < Self.channelsKept else { return .refused(.tooManyChannels) }
            channels[channel] = ChannelProgress(position: from)
        }
        webhooks[name] = Webhook(
            name: name, url: url, secret: secret, nextSecret: nextSecret, isEnabled: isEnabled,
            subscription: subscription, createdBy: before?.createdBy ?? author,
            createdAtMicroseconds: before?.createdAtMicroseconds ?? time, changedBy: author,
            changedAtMicroseconds: time)
        return .changed
    }
}

extension DeliveryState {
    /// Equal content gives equal bytes.
    func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(channels.count))
        for (name, channel) in channels.sorted(by: { $0.key < $1.key }) {
            writer.put(name, channel)
        }
        writer.writeArray(webhooks.sorted { $0.key < $1.key }.map(\.value))
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        let nameLengthBytes = MemoryLayout<UInt16>.size
        let count = try reader.readCount(elementsOfAtLeast: nameLengthBytes + ChannelProgress.minimumByteCount)
        for _ in 0..<count {
            let name = try reader.readString(where: ChannelProgress.isValid(name:))
            channels[name] = try ChannelProgress(from: &reader)
        }
        let all = try reader.readArray(of: Webhook.self, atMost: Self.webhooksKept)
        for webhook in all { webhooks[webhook.name] = webhook }
        guard count <= Self.channelsKept, channels.count == count, webhooks.count == all.count else {
            throw MalformedBytes(offset: reader.offset, reason: "\(count) channels, or a name twice")
        }
    }
}

/// The progress of one channel by which events or dead letters leave the cluster, and the deliveries that it has given
/// up.
public struct ChannelProgress: Sendable, Equatable {
    /// Everything through this position is delivered or given up. It never moves back.
    public internal(set) var position: EntryPosition
    /// Oldest first; at most `failuresKept`.
    public internal(set) var failures: [FailedDelivery] = []
    /// The number of failures that were dropped to make room for newer ones.
    public internal(set) var dropped: UInt64 = 0

    public static let failuresKept = 1_000
    public static let maximumNameBytes = 64
    /// The name of a webhook's channel begins with this.
    public static let webhookPrefix = "webhook:"

    /// 1...64 bytes of a-z, 0-9, `-`, `_` and `:`.
    public static func isValid(name: String) -> Bool {
        1...maximumNameBytes ~= name.utf8.count
            && name.split(separator: ":", omittingEmptySubsequences: false).allSatisfy { isPlain($0) }
    }

    static func isPlain(_ text: some StringProtocol) -> Bool {
        text.utf8.allSatisfy {
            UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0 || UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0
                || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_")
        }
    }
}

/// A delivery that was given up.
public struct FailedDelivery: Sendable, Equatable {
    /// The position of the event that was to be delivered.
    public let position: EntryPosition
    /// The transaction that the event is about, if any.
    public let id: TransactionID?
    public let attempts: UInt32
    /// An explanation for people, of at most `maximumReasonBytes` bytes.
    public let reason: String
    /// Microseconds since 1970 UTC.
    public let failedAtMicroseconds: Int64

    public static let maximumReasonBytes = 256

    public init(
        position: EntryPosition, id: TransactionID?, attempts: UInt32, reason: String, failedAtMicroseconds: Int64
    ) {
        self.position = position
        self.id = id
        self.attempts = attempts
        self.reason = reason.bounded(toBytes: Self.maximumReasonBytes)
        self.failedAtMicroseconds = failedAtMicroseconds
    }
}

extension ChannelProgress: ByteCodable {
    public static let minimumByteCount = 24

    public func encode(into writer: inout ByteWriter) { writer.put(position, dropped, failures) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        position = try EntryPosition(from: &reader)
        dropped = try reader.read()
        failures = try reader.readArray(atMost: Self.failuresKept)
    }
}

extension FailedDelivery: ByteCodable {
    public static let minimumByteCount = 27

    public func encode(into writer: inout ByteWriter) {
        writer.put(position, id, attempts, reason, failedAtMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        position = try EntryPosition(from: &reader)
        id = try reader.readOptional()
        attempts = try reader.read()
        reason = try reader.readString { $0.bounded(toBytes: Self.maximumReasonBytes) == $0 }
        failedAtMicroseconds = try reader.read()
    }
}
