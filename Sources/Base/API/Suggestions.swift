/// A node's latest search for rules. Only that node knows it.
public struct SuggestionStatus: Codable, Equatable, Sendable {
    public enum State: String, Codable, Sendable { case idle, running, finished, cancelled, failed }

    public var state = State.idle
    public var startedAt: String?
    /// 0...1.
    public var progress = 0.0
    /// Why the search failed, or proposes nothing.
    public var reason: String?
    /// The days on which the rules were found, and those on which they were judged.
    public var earlier, later: Period?
    /// The number of rules that were judged.
    public var tried = 0
    /// The best first.
    public var proposals: [Proposal] = []

    public init() {}

    /// Days in UTC, with their approved payments.
    public struct Period: Codable, Equatable, Sendable {
        public var firstDay, lastDay: String
        public var payments, frauds: Int
        /// The share of frauds.
        public var chance: Double

        public init(firstDay: String, lastDay: String, payments: Int, frauds: Int, chance: Double) {
            (self.firstDay, self.lastDay) = (firstDay, lastDay)
            (self.payments, self.frauds, self.chance) = (payments, frauds, chance)
        }
    }

    public struct Total: Codable, Equatable, Sendable {
        public var payments: Int
        /// Decimal amounts by currency.
        public var money: [String: String]

        public init(payments: Int, money: [String: String]) { (self.payments, self.money) = (payments, money) }
    }

    /// A rule with its hits among the approved payments of the later days.
    public struct Proposal: Codable, Equatable, Sendable {
        public var id, when: String
        /// A payment without a label counts as good.
        public var frauds, good: Total
        /// The different customers of the frauds.
        public var customers: Int
        public var precision, alertsPerDay: Double

        public init(
            id: String, when: String, frauds: Total, good: Total, customers: Int, precision: Double,
            alertsPerDay: Double
        ) {
            (self.id, self.when, self.frauds, self.good) = (id, when, frauds, good)
            (self.customers, self.precision, self.alertsPerDay) = (customers, precision, alertsPerDay)
        }
    }
}
