/// A change of a key, of the retention or of a hold.
public struct SettingReceipt: Codable, Equatable, Sendable {
    /// False if it was so already.
    public var changed: Bool
    public var logIndex: UInt64
    /// For a legal hold: false if the cluster has no payment under this id.
    public var customerKnown: Bool?
    /// For a change of retention: all periods as they are now.
    public var retention: RetentionAnswer?

    public init(changed: Bool, logIndex: UInt64) {
        self.changed = changed
        self.logIndex = logIndex
    }
}

/// After how many days payments are deleted. All are nil if payments stay for ever.
public struct RetentionAnswer: Codable, Equatable, Sendable {
    @Nullable public var days: UInt32?
    @Nullable public var fraudDays: UInt32?
    @Nullable public var legitimateDays: UInt32?

    public init(days: UInt32?, fraudDays: UInt32?, legitimateDays: UInt32?) {
        self.days = days
        self.fraudDays = fraudDays
        self.legitimateDays = legitimateDays
    }
}

/// What a policy would delete now, in a part of the payments that are older than its `days`.
public struct RetentionCounts: Codable, Equatable, Sendable {
    public var payments = 0
    public var deadLetters = 0
    public var keptByVerdict = 0
    public var keptByHold = 0
    /// Asks for the next part; nil after the last.
    @Nullable public var nextCursor: String? = nil

    public init() {}
}

public struct Hold: Codable, Equatable, Sendable {
    public var userID, reason, placedBy, placedAt: String

    public init(userID: String, reason: String, placedBy: String, placedAt: String) {
        self.userID = userID
        self.reason = reason
        self.placedBy = placedBy
        self.placedAt = placedAt
    }
}

public struct HoldCollection: Codable, Equatable, Sendable {
    /// Oldest first.
    public var holds: [Hold]

    public init(holds: [Hold]) { self.holds = holds }
}

/// The receipt of an erasure. It does not name the customer.
public struct ErasureReceipt: Codable, Equatable, Sendable {
    /// What the cluster had right before the erasure.
    public struct Findings: Codable, Equatable, Sendable {
        public var payments = 0
        public var profile = false
        /// Blocks and entries of lists with one of the customer's values.
        public var listEntries = 0
        public var deadLetters = 0
        /// Other customers' and guests' payments with the e-mail address, or with the value that was asked for. They stay.
        public var paymentsOfOthers = 0

        public init() {}
    }

    public var number: UInt64
    public var requestedBy, requestedAt: String
    public var payments: UInt64
    /// The members whose files may still hold the customer's data.
    public var waitingForNodes: [UInt64]
    /// A restore would not repeat the erasure yet.
    public var waitingForBackup: Bool
    /// It waits for nothing.
    public var complete: Bool
    /// False if nothing was found. Only in the answer to the request itself.
    public var customerKnown: Bool?
    /// Only in the answer to the request itself.
    public var found: Findings?
    /// What an erasure has to leave, in sentences. Nil from a node of an earlier version.
    public var remains: [String]?

    public init(
        number: UInt64, requestedBy: String, requestedAt: String, payments: UInt64, waitingForNodes: [UInt64],
        waitingForBackup: Bool
    ) {
        self.number = number
        self.requestedBy = requestedBy
        self.requestedAt = requestedAt
        self.payments = payments
        self.waitingForNodes = waitingForNodes
        self.waitingForBackup = waitingForBackup
        complete = waitingForNodes.isEmpty && !waitingForBackup
    }
}
