public import Basics
public import Security

/// A receiver outside the cluster that gets alerts or labels.
public struct Webhook: Sendable, Equatable {
    /// 1...`maximumNameBytes` of a-z, 0-9, `-` and `_`.
    public let name: String
    /// 1...`maximumURLBytes` bytes of visible ASCII. Each node decides by its configuration whether it may be called.
    public let url: String
    /// The secret that signs deliveries. It is sealed: see `WebhookSecret`.
    public internal(set) var secret: [UInt8]
    /// A second secret that signs too while the secret is being changed. It is sealed in the same way.
    public internal(set) var nextSecret: [UInt8]?
    /// A disabled webhook gets nothing and loses nothing: deliveries later continue from where they were.
    public let isEnabled: Bool
    public let subscription: Subscription
    public let createdBy: String
    public let createdAtMicroseconds: Int64
    public let changedBy: String
    public let changedAtMicroseconds: Int64

    public static let maximumNameBytes = 48
    public static let maximumURLBytes = 2_048
    private static let visibleASCII = UInt8(ascii: "!")...UInt8(ascii: "~")
    /// A version has 48 bits, so it is exact as a number of JSON.
    private static let versionBytes = 6

    public static func isValid(name: String) -> Bool {
        1...maximumNameBytes ~= name.utf8.count && ChannelProgress.isPlain(name)
    }

    public static func isValid(url: String) -> Bool {
        1...maximumURLBytes ~= url.utf8.count && url.utf8.allSatisfy { visibleASCII ~= $0 }
    }

    /// A hash of the webhook, which differs after each change.
    public var version: UInt64 {
        SHA256Digest(of: encoded).bytes.prefix(Self.versionBytes).reduce(0) { $0 << UInt8.bitWidth | UInt64($1) }
    }

    /// The name of the channel that tracks its deliveries.
    public var channel: String { Self.channel(of: name) }

    public static func channel(of name: String) -> String { ChannelProgress.webhookPrefix + name }
}

/// What a webhook's deliveries are signed with.
public enum WebhookSecret {
    /// The allowed sizes of a secret before sealing.
    public static let byteCounts = 16...256
    static let maximumSealedBytes = byteCounts.upperBound + Sealer.overhead

    /// Seals the secret for this webhook, so that it opens for no other.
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
        writer.put(name, url, secret)
        writer.write(
            isEnabled: isEnabled, nextSecret: nextSecret, subscription: subscription == .standard ? nil : subscription)
        writer.put(createdBy, createdAtMicroseconds, changedBy, changedAtMicroseconds)
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        name = try reader.readString(where: Self.isValid(name:))
        url = try reader.readString(where: Self.isValid(url:))
        secret = try reader.readWebhookSecret()
        let (isEnabled, nextSecret, subscription) = try reader.readWebhookOptions(Subscription.self)
        self.isEnabled = isEnabled
        self.nextSecret = nextSecret
        self.subscription = subscription ?? .standard
        createdBy = try reader.readString(where: Command.isValid(author:))
        createdAtMicroseconds = try reader.read()
        changedBy = try reader.readString(where: Command.isValid(author:))
        changedAtMicroseconds = try reader.read()
    }
}

/// The bits of the byte that begins a webhook's options. The next secret and the subscription follow if their bits are
/// set.
private enum WebhookFlag {
    static let isEnabled: UInt8 = 1
    static let hasNextSecret: UInt8 = 2
    static let hasSubscription: UInt8 = 4
    static let all = isEnabled | hasNextSecret | hasSubscription
}

extension ByteWriter {
    mutating func write(isEnabled: Bool, nextSecret: [UInt8]?, subscription: (some ByteCodable)?) {
        var flags: UInt8 = isEnabled ? WebhookFlag.isEnabled : 0
        if nextSecret != nil { flags |= WebhookFlag.hasNextSecret }
        if subscription != nil { flags |= WebhookFlag.hasSubscription }
        write(flags)
        if let nextSecret { writeBlock(nextSecret) }
        subscription?.encode(into: &self)
    }
}

extension ByteReader {
    mutating func readWebhookOptions<Wanted: ByteCodable>(_: Wanted.Type) throws(MalformedBytes) -> (
        isEnabled: Bool, nextSecret: [UInt8]?, subscription: Wanted?
    ) {
        let flags = try read(UInt8.self)
        guard flags <= WebhookFlag.all else {
            throw MalformedBytes(offset: offset, reason: "a webhook with the flags \(flags)")
        }
        let nextSecret = flags & WebhookFlag.hasNextSecret != 0 ? try readWebhookSecret() : nil
        let subscription = flags & WebhookFlag.hasSubscription != 0 ? try Wanted(from: &self) : nil
        return (flags & WebhookFlag.isEnabled != 0, nextSecret, subscription)
    }

    mutating func readWebhookSecret() throws(MalformedBytes) -> [UInt8] {
        let secret = try readBlock()
        guard secret.count <= WebhookSecret.maximumSealedBytes else {
            throw MalformedBytes(offset: offset, reason: "a secret of \(secret.count) bytes")
        }
        return [UInt8](secret)
    }
}
