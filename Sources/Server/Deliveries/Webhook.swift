package import HTTPSClient

/// A receiver of alerts over HTTP.
public struct WebhookEndpoint: Sendable, Equatable, CustomStringConvertible {
    public static let minSecretBytes = 16

    /// Its channel is `webhook:<name>`.
    public let name: String
    public let url: WebhookURL
    /// Signs the deliveries.
    let secret: [UInt8]
    /// Also signs them for Standard Webhooks, while the secret is being changed.
    let nextSecret: [UInt8]?
    /// Changes with the URL, the secrets and the subscription.
    public let revision: UInt64
    /// The documents of its alerts are a `SlackMessage` each, and are sent as they are.
    public var isChat = false

    /// Throws `secretTooShort`.
    public init(name: String, url: WebhookURL, secret: [UInt8], nextSecret: [UInt8]? = nil, revision: UInt64)
        throws(WebhookError)
    {
        guard secret.count >= Self.minSecretBytes, (nextSecret ?? secret).count >= Self.minSecretBytes else {
            throw .secretTooShort(minimumBytes: Self.minSecretBytes)
        }
        self.name = name
        self.url = url
        self.secret = secret
        self.nextSecret = nextSecret
        self.revision = revision
    }

    public var channelName: String { "webhook:\(name)" }
    /// Without the secret.
    public var description: String { "webhook \(name) to \(url)" }
}

/// The channel of one webhook.
public struct WebhookChannel: AlertChannel {
    public let endpoint: WebhookEndpoint
    public let options: ChannelOptions
    public let disable: (@Sendable () async throws -> Void)?
    private let sender: WebhookSender

    public init(
        _ endpoint: WebhookEndpoint, sender: WebhookSender, options: ChannelOptions = ChannelOptions(),
        disable: (@Sendable () async throws -> Void)? = nil
    ) {
        self.endpoint = endpoint
        self.sender = sender
        self.options = options
        self.disable = disable
    }

    public var name: String { endpoint.channelName }
    public var revision: UInt64 { endpoint.revision }
    public var selection: EventSelection { .webhook(endpoint.name, isChat: endpoint.isChat) }

    public func deliver(_ alert: OutgoingAlert, attempt: Int) async -> AttemptOutcome {
        await sender.deliver(alert, to: endpoint, attempt: attempt).outcome
    }
}

/// The settings that all webhooks of a node share.
public struct WebhookOptions: Sendable {
    public var policy: TargetPolicy
    public var connectTimeout: Duration
    /// From the look-up of the host to the end of the answer.
    public var timeout: Duration
    /// Limits the connections to one address.
    public var connectionsPerTarget: Int
    /// Files with authorities in addition to the system's.
    public var authorityPaths: [String]
    package var proxies = ProxyRules.environment

    public init(
        policy: TargetPolicy = TargetPolicy(), connectTimeout: Duration = .seconds(5), timeout: Duration = .seconds(15),
        connectionsPerTarget: Int = 8, authorityPaths: [String] = []
    ) {
        precondition(connectTimeout > .zero && timeout > .zero, "time-outs are above 0")
        precondition(connectionsPerTarget > 0, "a target has at least one connection")
        self.policy = policy
        self.connectTimeout = connectTimeout
        self.timeout = timeout
        self.connectionsPerTarget = connectionsPerTarget
        self.authorityPaths = authorityPaths
    }

    /// Also trusts the authorities of a PEM file.
    public mutating func trust(authorityFile path: String) { authorityPaths.append(path) }
}

/// Why a webhook is refused.
public enum WebhookError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Completes "The URL …".
    case invalidURL(String)
    /// The URL is valid, but its address is not allowed.
    case forbiddenTarget(String)
    case secretTooShort(minimumBytes: Int)

    public var description: String {
        switch self {
        case .invalidURL(let reason): "the URL \(reason)"
        case .forbiddenTarget(let reason): "webhooks may not go there: \(reason)"
        case .secretTooShort(let minimum): "the secret must have at least \(minimum) bytes"
        }
    }
}
