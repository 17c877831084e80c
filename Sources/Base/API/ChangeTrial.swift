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
    /// The change stops many more payments, or ends the protection.
    public var drastic = false
    /// The node makes the change only if the request confirms it. A node of the previous release does not say.
    public var needsConfirmation: Bool?
    /// Counters and features of the changed rules that need more history than a trial has.
    public var notTried: [String] = []
    /// What speaks against the values themselves, whatever the payments show.
    public var warnings: [RuleWarning] = []

    public init() {}

    /// The header with which a request confirms its change. Its value is `true`.
    public static let confirmationHeader = "Redoubt-Confirm"

    /// The result in sentences, without the `warnings`.
    public var sentences: [String] {
        guard payments > 0 else { return ["There are no payments yet to try the change on."] }
        var all = [
            "In a trial on the latest \(payments) payments, the change stops \(withChange.stopped) and blocks "
                + "\(withChange.blocked) of those. Without it the trial stops \(today.stopped) and blocks \(today.blocked)."
        ]
        if drastic { all.append("This is a drastic change.") }
        if !notTried.isEmpty {
            all.append(
                "The trial has too little history for \(notTried.joined(separator: ", ")), so its numbers may be far "
                    + "off. A backtest counts exactly.")
        }
        return all
    }
}
