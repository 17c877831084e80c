/// What a change of rules, rates, a list or the model would do to the latest payments. The change is not made.
public struct ChangeTrial: Codable, Equatable, Sendable {
    public struct Decisions: Codable, Equatable, Sendable {
        /// Challenged, held for review or blocked.
        public var stopped: Int
        public var blocked: Int

        public init(stopped: Int = 0, blocked: Int = 0) {
            self.stopped = stopped
            self.blocked = blocked
        }
    }

    /// How many were tried.
    public var payments = 0
    public var today = Decisions()
    public var withChange = Decisions()
    /// The payments that only the change stops, or that only the change blocks.
    public var stricter = 0
    /// Whether a person should confirm the change.
    public var drastic = false
    /// Counters and features of the changed rules that need more history than a trial has.
    public var notTried: [String] = []
    /// What speaks against the values themselves, whatever the payments show.
    public var warnings: [RuleWarning] = []

    public init() {}
}
