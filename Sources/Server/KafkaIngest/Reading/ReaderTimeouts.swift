/// How long the reader waits for what is missing.
public struct ReaderTimeouts: Sendable, Equatable {
    /// How long a partition that has unread records and delivers none holds up the others.
    public var orderMilliseconds = 10_000
    /// How long an outcome or a label waits for its payment.
    public var paymentMilliseconds = 60_000

    public init() {}
}
