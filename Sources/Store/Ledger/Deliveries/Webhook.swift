public import Basics
public import Security

/// A receiver outside the cluster that gets alerts or labels.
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
    public let subscription: Subscription
    public let createdBy: String
    public let createdAtMicroseconds: Int64
    public let changedBy: String
    public let changedAtMicroseconds: Int64

    public static let maximumNameBytes = 48
    public static let maximumURLBytes = 2_048

    public static func isValid(name: String) -> Bool {
        1...maximumNameBytes ~= name.utf8.count && ChannelProgress.isPlain(name)
    }

    public static func isValid(url: String) -> Bool {
        1...maximumURLBytes ~= url.utf8.count && url.utf8.allSatisfy { 0x21...0x7E ~= $0 }
    }

    /// Differs after each change, and fits into a number of JSON.
    public var version: UInt64 {
        SHA256Digest(of: encoded).bytes.prefix(6).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Of its deliveries.
    public var channel: String { Self.channel(of: name) }

    public static func channel(of name: String) -> String { ChannelProgress.webhookPrefix + name }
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

extension ByteWriter {
    /// Bit 0 of a byte is `isEnabled`, bit 1 announces a next secret and bit 2 a subscription. Without these two it is the
    /// format of version 0.1.
    mutating func write(isEnabled: Bool, nextSecret: [UInt8]?, subscription: (some ByteCodable)?) {
        var flags: UInt8 = isEnabled ? 1 : 0
        if nextSecret != nil { flags |= 2 }
        if subscription != nil { flags |= 4 }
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
        guard flags < 8 else { throw MalformedBytes(offset: offset, reason: "a webhook with the flags \(flags)") }
        let nextSecret = flags & 2 != 0 ? try readWebhookSecret() : nil
        return (flags & 1 != 0, nextSecret, flags & 4 != 0 ? try Wanted(from: &self) : nil)
    }

    mutating func readWebhookSecret() throws(MalformedBytes) -> [UInt8] {
        let secret = try readBlock()
        guard secret.count <= WebhookSecret.maximumSealedBytes else {
            throw MalformedBytes(offset: offset, reason: "a secret of \(secret.count) bytes")
        }
        return [UInt8](secret)
    }
}
