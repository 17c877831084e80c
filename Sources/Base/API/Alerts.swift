/// One review of an alert.
public struct AlertReview: Codable, Equatable, Sendable {
    /// The number of the review among those of the alert, starting at 1.
    public var revision: UInt32
    public var reviewedAt, author: String
    /// "assign", "confirm", "dismiss" or "note".
    public var action: String
    /// The alert's state after the review.
    public var state: String
    @Nullable public var assignee: String?
    @Nullable public var note: String?
    public var logIndex: UInt64

    public init(
        revision: UInt32, reviewedAt: String, author: String, action: String, state: String, assignee: String?,
        note: String?, logIndex: UInt64
    ) {
        self.revision = revision
        self.reviewedAt = reviewedAt
        self.author = author
        self.action = action
        self.state = state
        self.assignee = assignee
        self.note = note
        self.logIndex = logIndex
    }
}

/// The answer to a committed review.
public struct ReviewAnswer: Codable, Equatable, Sendable {
    /// The id of the alert and of its transaction.
    public var id: String
    /// "open", "assigned", "confirmed", "dismissed" or "declined".
    public var state: String
    @Nullable public var assignee: String?
    /// The number of reviews so far.
    public var revision: UInt32
    /// The same request had been made before, so nothing changed.
    public var repeated: Bool
    /// The effect of the verdict as a label; nil without a verdict or for a repeated request.
    @Nullable public var label: LabelAnswer?
    /// Only after the dismissal of a blocked payment.
    public var allowance: AllowanceReceipt?
    public var logIndex: UInt64

    public init(
        id: String, state: String, assignee: String?, revision: UInt32, repeated: Bool, label: LabelAnswer?,
        logIndex: UInt64
    ) {
        self.id = id
        self.state = state
        self.assignee = assignee
        self.revision = revision
        self.repeated = repeated
        self.label = label
        self.logIndex = logIndex
    }
}

/// The number of alerts in each state.
public struct AlertCounts: Codable, Equatable, Sendable {
    public var open, assigned, confirmed, dismissed, declined: Int
    /// Those that are assigned to the caller.
    public var mine: Int

    public init(open: Int, assigned: Int, confirmed: Int, dismissed: Int, declined: Int, mine: Int) {
        self.declined = declined
        self.open = open
        self.assigned = assigned
        self.confirmed = confirmed
        self.dismissed = dismissed
        self.mine = mine
    }
}

/// Figures of the queue: what waits, which reasons lead to alerts, and what the analysts did.
public struct AlertStatistics: Codable, Equatable, Sendable {
    /// Open and assigned alerts that are at least so old, and younger than the next range.
    public struct Waiting: Codable, Equatable, Sendable {
        public var fromMinutes, alerts: Int

        public init(fromMinutes: Int, alerts: Int) {
            self.fromMinutes = fromMinutes
            self.alerts = alerts
        }
    }

    /// Alerts with a reason.
    public struct Rule: Codable, Equatable, Sendable {
        /// The reason's code.
        public var rule: String
        public var alerts, confirmed, dismissed: Int

        public init(rule: String, alerts: Int, confirmed: Int, dismissed: Int) {
            self.rule = rule
            self.alerts = alerts
            self.confirmed = confirmed
            self.dismissed = dismissed
        }
    }

    /// Reviews by one author.
    public struct Analyst: Codable, Equatable, Sendable {
        public var author: String
        public var confirmed, dismissed, notes: Int

        public init(author: String, confirmed: Int, dismissed: Int, notes: Int) {
            self.author = author
            self.confirmed = confirmed
            self.dismissed = dismissed
            self.notes = notes
        }
    }

    /// Rules and analysts are those of so many days.
    public var days: Int
    /// The youngest first.
    public var waiting: [Waiting]
    /// Those with the most alerts first.
    public var rules: [Rule]
    /// Those with the most reviews first.
    public var analysts: [Analyst]

    public init(days: Int, waiting: [Waiting], rules: [Rule], analysts: [Analyst]) {
        self.days = days
        self.waiting = waiting
        self.rules = rules
        self.analysts = analysts
    }
}

public enum ReviewStatus: String, Codable, Sendable {
    case reviewed
    /// The same request had been made before, so nothing changed.
    case unchanged
    /// The alert does not have the expected revision, because somebody else has reviewed it.
    case alertChanged = "alert_changed"
    case unknownAlert = "unknown_alert"
    /// The review has faults.
    case invalid
}

/// The result of one of many reviews.
public struct ReviewResult: Codable, Equatable, Sendable {
    /// Nil if the review has no valid id.
    @Nullable public var transactionID: String?
    public var status: ReviewStatus
    /// The alert's state, assignee and revision now. Nil if there is no alert or the review is invalid.
    @Nullable public var state: String?
    @Nullable public var assignee: String?
    @Nullable public var revision: UInt32?
    /// The faults of an invalid review.
    public var errors: [InputFault]?
    /// Only after the dismissal of a blocked payment. It covers all such payments of the request.
    public var allowance: AllowanceReceipt?

    public init(
        transactionID: String?, status: ReviewStatus, state: String? = nil, assignee: String? = nil,
        revision: UInt32? = nil, errors: [InputFault]? = nil
    ) {
        self.transactionID = transactionID
        self.status = status
        self.state = state
        self.assignee = assignee
        self.revision = revision
        self.errors = errors
    }
}

/// The results of many reviews, in their order.
public struct ReviewResults: Codable, Equatable, Sendable {
    public var results: [ReviewResult]

    public init(results: [ReviewResult]) { self.results = results }
}
