/// What fraud has cost and what Redoubt has stopped, by the month in which the payments occurred.
public struct MonthlyReport: Codable, Equatable, Sendable {
    public struct Total: Codable, Equatable, Sendable {
        public var payments: Int
        /// A decimal number in the report's currency.
        public var amount: String

        public init(payments: Int, amount: String) {
            self.payments = payments
            self.amount = amount
        }
    }

    /// docs/analyse/report.md defines them.
    public struct Figures: Codable, Equatable, Sendable {
        public var attempts, authorised, losses, chargebacks, flaggedLosses, stopped, stoppedFrauds, reviews: Total
        public var blocked, stoppedGood, enforcingCost: Total
        /// Shares of payments, from 0 to 1. Nil if there is nothing to divide by.
        public var fraudRate, chargebackRate, reviewRate, precision: Double?

        public init(
            attempts: Total, authorised: Total, losses: Total, chargebacks: Total, flaggedLosses: Total, stopped: Total,
            stoppedFrauds: Total, reviews: Total, blocked: Total, stoppedGood: Total, enforcingCost: Total,
            precision: Double?
        ) {
            func share(_ part: Total, of all: Total) -> Double? {
                all.payments > 0 ? Double(part.payments) / Double(all.payments) : nil
            }
            self.attempts = attempts
            self.authorised = authorised
            self.losses = losses
            self.chargebacks = chargebacks
            self.flaggedLosses = flaggedLosses
            self.stopped = stopped
            self.stoppedFrauds = stoppedFrauds
            self.reviews = reviews
            self.blocked = blocked
            self.stoppedGood = stoppedGood
            self.enforcingCost = enforcingCost
            fraudRate = share(losses, of: authorised)
            chargebackRate = share(chargebacks, of: authorised)
            reviewRate = share(reviews, of: attempts)
            self.precision = precision
        }
    }

    /// The payments that name one rule among their reasons.
    public struct RulePart: Codable, Equatable, Sendable {
        public var id: String
        public var figures: Figures

        public init(id: String, figures: Figures) {
            self.id = id
            self.figures = figures
        }
    }

    public struct Period: Codable, Equatable, Sendable {
        /// Such as "2026-03". Nil for all months together.
        public var month: String?
        /// Chargebacks are still coming.
        public var provisional: Bool
        public var figures: Figures
        /// The payments that name a model among their reasons; nil if none does.
        public var model: Figures?
        /// By id.
        public var rules: [RulePart]

        public init(month: String?, provisional: Bool, figures: Figures, model: Figures?, rules: [RulePart]) {
            self.month = month
            self.provisional = provisional
            self.figures = figures
            self.model = model
            self.rules = rules
        }
    }

    public var kind, currency: String
    /// The other currencies of its payments, which are converted at today's rates.
    public var converted: [String]
    /// Those that have payments, oldest first.
    public var months: [Period]
    public var total: Period

    public init(kind: String, currency: String, converted: [String], months: [Period], total: Period) {
        self.kind = kind
        self.currency = currency
        self.converted = converted
        self.months = months
        self.total = total
    }
}

extension MonthlyReport {
    private static let totalNames = [
        "attempts", "authorised", "losses", "chargebacks", "flagged_losses", "stopped", "stopped_frauds", "reviews",
    ]

    /// These come behind the rates, so that the earlier columns keep their places.
    private static let laterTotalNames = ["blocked", "stopped_good", "enforcing_cost"]

    private static func columns(of totals: [String]) -> [String] {
        totals.flatMap { ["\($0)_payments", "\($0)_amount"] }
    }

    /// A row for each month, and below it one for the models and for each rule. No cell has text from a payment, and a
    /// rule's id has only letters, digits and underscores, so nothing needs quotes or is a formula.
    public var csv: String {
        let header =
            ["month", "provisional", "part", "rule", "currency"]
            + Self.columns(of: Self.totalNames) + ["fraud_rate", "chargeback_rate", "review_rate", "precision"]
            + Self.columns(of: Self.laterTotalNames)
        var lines = [header]
        for period in months {
            func add(_ part: String, rule: String = "", _ figures: Figures) {
                lines.append([period.month ?? "", "\(period.provisional)", part, rule, currency] + figures.cells)
            }
            add("all", period.figures)
            if let model = period.model { add("model", model) }
            for rule in period.rules { add("rule", rule: rule.id, rule.figures) }
        }
        return lines.map { $0.joined(separator: ",") + "\r\n" }.joined()
    }
}

extension MonthlyReport.Figures {
    fileprivate var cells: [String] {
        let totals = [attempts, authorised, losses, chargebacks, flaggedLosses, stopped, stoppedFrauds, reviews]
        let rates = [fraudRate, chargebackRate, reviewRate, precision]
        func cells(_ total: MonthlyReport.Total) -> [String] { ["\(total.payments)", total.amount] }
        let later = [blocked, stoppedGood, enforcingCost].flatMap(cells)
        return totals.flatMap(cells) + rates.map { $0.map(Self.decimal) ?? "" } + later
    }

    /// With eight decimals, and never with an exponent.
    private static func decimal(_ share: Double) -> String {
        let units = Int((share * 1e8).rounded())
        return "\(units / 100_000_000).\(String(100_000_000 + units % 100_000_000).dropFirst())"
    }
}
