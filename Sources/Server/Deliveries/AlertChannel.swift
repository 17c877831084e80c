/// A receiver of alerts: a topic or a webhook.
public protocol AlertChannel: Sendable {
    /// The key of its cursor, such as `kafka:alerts` or `webhook:desk`; 1 to 128 bytes.
    var name: String { get }
    /// Changes with the channel's settings. A channel with the same name and another revision replaces this one.
    var revision: UInt64 { get }
    var options: ChannelOptions { get }
    var selection: EventSelection { get }
    /// Disables the channel in the whole cluster after a refusal. Nil if a refusal concerns only its alert.
    var disable: (@Sendable () async throws -> Void)? { get }

    /// Makes one attempt; `attempt` counts from 1. Returns when the receiver has acknowledged the alert, when the
    /// attempt has failed, or soon after the task is cancelled.
    func deliver(_ alert: OutgoingAlert, attempt: Int) async -> AttemptOutcome
}

extension AlertChannel {
    public var disable: (@Sendable () async throws -> Void)? { nil }
}

/// The result of one attempt.
public enum AttemptOutcome: Sendable, Equatable {
    case delivered
    /// May succeed later, after `retryAfter` at the earliest if the receiver sent one.
    case failed(reason: String, retryAfter: Duration?)
    /// The receiver will never take this alert.
    case refused(reason: String)
}

/// How a channel delivers.
public struct ChannelOptions: Sendable, Equatable {
    /// Where a channel without a cursor starts.
    public enum Start: Sendable {
        /// At the oldest alert.
        case beginning
        /// At the next new alert.
        case now
    }

    public var start: Start
    /// Users whose alerts are delivered at the same time, 1 to 1,024.
    public var parallelism: Int
    /// Alerts that were read and not yet acknowledged, 1 to 65,536. While the oldest one is retried, this many alerts
    /// of other users may overtake it.
    public var window: Int
    public var retries: RetryPolicy
    public var circuit: Circuit.Options

    public init(
        start: Start = .now, parallelism: Int = 8, window: Int = 1_000, retries: RetryPolicy = RetryPolicy(),
        circuit: Circuit.Options = Circuit.Options()
    ) {
        precondition((1...1_024).contains(parallelism), "a channel works for 1 to 1,024 users at a time")
        precondition((1...65_536).contains(window), "a channel has 1 to 65,536 alerts under way")
        self.start = start
        self.parallelism = parallelism
        self.window = window
        self.retries = retries
        self.circuit = circuit
    }
}

/// How often a delivery is attempted, and the pauses in between.
public struct RetryPolicy: Sendable, Equatable {
    /// A delivery is given up after this many attempts; at least 1.
    public var attempts: Int
    /// The limit of the first pause. It doubles with each attempt.
    public var shortest: Duration
    /// No pause is longer, even if the receiver asks for it.
    public var longest: Duration

    public init(attempts: Int = 12, shortest: Duration = .seconds(1), longest: Duration = .seconds(300)) {
        precondition(attempts >= 1, "an alert is tried at least once")
        precondition(shortest > .zero && shortest <= longest, "the shortest pause is above 0 and not above the longest")
        self.attempts = attempts
        self.shortest = shortest
        self.longest = longest
    }

    /// The pause after this many failed attempts: 50 to 100 % of its limit, drawn at random, so that a receiver that
    /// recovers does not get all retries at once. It is not shorter than the receiver asked for, up to `longest`.
    public func pause(
        after failures: Int, askedFor: Duration? = nil, using generator: inout some RandomNumberGenerator
    ) -> Duration {
        var bound = shortest
        for _ in 1..<max(1, failures) where bound < longest { bound *= 2 }
        bound = min(bound, longest)
        let jittered = bound / 2 + (bound / 2) * Double.random(in: 0...1, using: &generator)
        return min(longest, max(jittered, askedFor ?? .zero))
    }
}
