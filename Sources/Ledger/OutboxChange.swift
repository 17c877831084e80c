public import Basics
public import Security

/// A change of what leaves the cluster.
public enum OutboxChange: Sendable, Equatable {
    /// All through here is delivered, or given up. Never moves back.
    case delivered(channel: String, through: OutboxPosition)
    /// This one is given up; of two with one position the newer counts.
    case failed(channel: String, FailedDelivery)
    /// What was given up is delivered after all, or shall not be.
    case settled(channel: String, OutboxPosition)
    /// A webhook comes into being, or changes. A new one is told of what comes after `from`, and must have a secret;
    /// another one keeps its secret if none is given, and its place. A `secret` ends an earlier `nextSecret`, which exists
    /// from version 0.2 on.
    case putWebhook(
        name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]? = nil, isEnabled: Bool, from: OutboxPosition)
    /// With its channel, and what that has given up.
    case removeWebhook(name: String)
    /// From version 0.2 on.
    case backup(BackupNote)
    /// Ends the pause of a restored cluster. From version 0.2 on.
    case resume
    /// From version 0.3 on.
    case training(TrainingNote)
}

/// What became of a change. Final once the entry that carries it is committed.
public enum OutboxOutcome: Sendable, Equatable {
    case changed
    /// It was so already.
    case unchanged
    case refused(OutboxRefusal)
}

/// Why a change can't be made.
public enum OutboxRefusal: UInt8, Error, Sendable, CaseIterable, CustomStringConvertible, ByteCodable {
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
        case .tooManyChannels: "there are \(Outbox.channelsKept) channels, which is the limit"
        case .tooManyWebhooks: "there are \(Outbox.webhooksKept) webhooks, which is the limit"
        case .unknownWebhook: "there is no such webhook"
        case .unknownChannel: "there is no such channel"
        case .unknownDelivery: "no such delivery was given up, or it is too long ago"
        case .noSecret: "a new webhook needs a secret"
        case .preconditionFailed: "If-Match or If-None-Match does not hold"
        }
    }
}

extension OutboxChange: ByteCodable {
    private enum Tag: UInt8, ByteCodable {
        case delivered = 1
        case failed = 2
        case settled = 3
        case putWebhook = 4
        case removeWebhook = 5
        case backup = 6
        case resume = 7
        case training = 8
    }

    public static let minimumByteCount = 1

    /// About as many as it encodes to.
    package var byteCount: Int {
        if case .putWebhook(_, let url, _, _, _, _) = self { 1_024 + url.utf8.count } else { 512 }
    }

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .delivered(let channel, let position):
            writer.write(Tag.delivered.rawValue)
            writer.writeString(channel)
            position.encode(into: &writer)
        case .failed(let channel, let failure):
            writer.write(Tag.failed.rawValue)
            writer.writeString(channel)
            failure.encode(into: &writer)
        case .settled(let channel, let position):
            writer.write(Tag.settled.rawValue)
            writer.writeString(channel)
            position.encode(into: &writer)
        case .putWebhook(let name, let url, let secret, let nextSecret, let isEnabled, let from):
            writer.write(Tag.putWebhook.rawValue)
            writer.writeString(name)
            writer.writeString(url)
            writer.writeOptional(secret)
            writer.write(isEnabled: isEnabled, nextSecret: nextSecret)
            from.encode(into: &writer)
        case .removeWebhook(let name):
            writer.write(Tag.removeWebhook.rawValue)
            writer.writeString(name)
        case .backup(let note):
            writer.write(Tag.backup.rawValue)
            note.encode(into: &writer)
        case .resume: writer.write(Tag.resume.rawValue)
        case .training(let note):
            writer.write(Tag.training.rawValue)
            note.encode(into: &writer)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        let tag = try Tag(from: &reader)
        switch tag {
        case .delivered, .failed, .settled:
            let channel = try reader.readString(where: OutboxChannel.isValid(name:))
            switch tag {
            case .delivered: self = .delivered(channel: channel, through: try OutboxPosition(from: &reader))
            case .failed: self = .failed(channel: channel, try FailedDelivery(from: &reader))
            default: self = .settled(channel: channel, try OutboxPosition(from: &reader))
            }
        case .putWebhook:
            let name = try reader.readString(where: Webhook.isValid(name:))
            let url = try reader.readString(where: Webhook.isValid(url:))
            let secret = try Bool(from: &reader) ? try reader.readWebhookSecret() : nil
            let (isEnabled, nextSecret) = try reader.readEnabledAndNextSecret()
            self = .putWebhook(
                name: name, url: url, secret: secret, nextSecret: nextSecret, isEnabled: isEnabled,
                from: try OutboxPosition(from: &reader))
        case .removeWebhook: self = .removeWebhook(name: try reader.readString(where: Webhook.isValid(name:)))
        case .backup: self = .backup(try BackupNote(from: &reader))
        case .resume: self = .resume
        case .training: self = .training(try TrainingNote(from: &reader))
        }
    }
}

extension OutboxOutcome: ByteCodable {
    public static let minimumByteCount = 1

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .changed: writer.write(UInt8(0))
        case .unchanged: writer.write(UInt8(255))
        case .refused(let refusal): refusal.encode(into: &writer)
        }
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        switch reader.peek() {
        case 0: self = .changed
        case 255: self = .unchanged
        default:
            self = .refused(try OutboxRefusal(from: &reader))
            return
        }
        _ = try reader.take(1)
    }
}

/// A receiver outside the cluster that is told of alerts.
public struct Webhook: Sendable, Equatable {
    /// 1...`maximumNameBytes` of a-z, 0-9, `-` and `_`.
    public let name: String
    /// 1...`maximumURLBytes` bytes of visible ASCII. Each node decides by its configuration whether it may be called.
    public let url: String
    /// What deliveries are signed with; sealed, see `WebhookSecret`.
    public internal(set) var secret: [UInt8]
    /// Signs too, while the secret is being changed; sealed in the same way.
    public internal(set) var nextSecret: [UInt8]?
    /// Nothing is delivered while it is not, and nothing is lost: deliveries go on from where they were.
    public let isEnabled: Bool
    public let createdBy: String
    public let createdAtMicroseconds: Int64
    public let changedBy: String
    public let changedAtMicroseconds: Int64

    public static let maximumNameBytes = 48
    public static let maximumURLBytes = 2_048

    public static func isValid(name: String) -> Bool {
        1...maximumNameBytes ~= name.utf8.count && OutboxChannel.isPlain(name)
    }

    public static func isValid(url: String) -> Bool {
        1...maximumURLBytes ~= url.utf8.count && url.utf8.allSatisfy { 0x21...0x7E ~= $0 }
    }

    /// Differs after each change, and fits into a number of JSON.
    public var version: UInt64 {
        var writer = ByteWriter(reservingCapacity: 512 + url.utf8.count)
        encode(into: &writer)
        return SHA256Digest(of: writer.bytes).bytes.prefix(6).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Of its deliveries.
    public var channel: String { Self.channel(of: name) }

    public static func channel(of name: String) -> String { OutboxChannel.webhookPrefix + name }
}

/// What a webhook's deliveries are signed with.
public enum WebhookSecret {
    /// Of the text.
    public static let byteCounts = 16...256
    static let maximumSealedBytes = byteCounts.upperBound + Sealer.overhead

    /// Sealed for this webhook: it opens for no other.
    public static func seal(_ secret: [UInt8], of name: String, _ sealer: Sealer) -> [UInt8] {
        precondition(byteCounts ~= secret.count, "a secret is bounded")
        return sealer.seal(secret, associatedData: Array(name.utf8))
    }

    public static func open(_ sealed: [UInt8], of name: String, _ sealer: Sealer) throws -> [UInt8] {
        try sealer.open(sealed, associatedData: Array(name.utf8))
    }
}

extension Webhook: ByteCodable {
    public static let minimumByteCount = 31

    public func encode(into writer: inout ByteWriter) {
        writer.writeString(name)
        writer.writeString(url)
        writer.writeBlock(secret)
        writer.write(isEnabled: isEnabled, nextSecret: nextSecret)
        writer.writeString(createdBy)
        writer.write(createdAtMicroseconds)
        writer.writeString(changedBy)
        writer.write(changedAtMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        name = try reader.readString(where: Self.isValid(name:))
        url = try reader.readString(where: Self.isValid(url:))
        secret = try reader.readWebhookSecret()
        let (isEnabled, nextSecret) = try reader.readEnabledAndNextSecret()
        self.isEnabled = isEnabled
        self.nextSecret = nextSecret
        createdBy = try reader.readString(where: Command.isValid(author:))
        createdAtMicroseconds = try reader.read()
        changedBy = try reader.readString(where: Command.isValid(author:))
        changedAtMicroseconds = try reader.read()
    }
}

extension ByteWriter {
    /// Bit 0 of a byte is `isEnabled`, and bit 1 announces a next secret. Without one this is the format of version 0.1.
    fileprivate mutating func write(isEnabled: Bool, nextSecret: [UInt8]?) {
        write(UInt8(isEnabled ? 1 : 0) | UInt8(nextSecret == nil ? 0 : 2))
        if let nextSecret { writeBlock(nextSecret) }
    }
}

extension ByteReader {
    fileprivate mutating func readEnabledAndNextSecret() throws(MalformedBytes) -> (Bool, [UInt8]?) {
        let flags = try read(UInt8.self)
        guard flags < 4 else { throw MalformedBytes(offset: offset, reason: "a webhook with the flags \(flags)") }
        return (flags & 1 != 0, flags & 2 != 0 ? try readWebhookSecret() : nil)
    }

    fileprivate mutating func readWebhookSecret() throws(MalformedBytes) -> [UInt8] {
        let secret = try readBlock()
        guard secret.count <= WebhookSecret.maximumSealedBytes else {
            throw MalformedBytes(offset: offset, reason: "a secret of \(secret.count) bytes")
        }
        return [UInt8](secret)
    }
}
