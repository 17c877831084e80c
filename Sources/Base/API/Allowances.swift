/// A customer whose payments pass in spite of the reasons that an analyst has looked at.
public struct AllowanceView: Codable, Equatable, Sendable {
    /// The latest payment that was looked at.
    public var transactionID: String
    public var allowedAt, allowedBy: String
    public var reason, until: String?

    public init(_ entry: ListPage.Entry) {
        transactionID = entry.value
        allowedAt = entry.addedAt
        allowedBy = entry.addedBy
        reason = entry.reason
        until = entry.until
    }
}

/// A part of the allowances, in the order in which their customers came.
public struct AllowancePage: Codable, Equatable, Sendable {
    public var allowances: [AllowanceView]
    /// Counts all parts.
    public var total: Int
    /// Nil for the last part.
    public var nextOffset: Int?

    public init(allowances: [AllowanceView], total: Int, nextOffset: Int?) {
        self.allowances = allowances
        self.total = total
        self.nextOffset = nextOffset
    }
}

/// What allowing the customer of a payment would do.
public struct AllowancePreview: Codable, Equatable, Sendable {
    public var lifted, kept: [String]
    public var refusal: String?
    /// It would wait for a second person.
    public var needsApproval: Bool

    public init(_ receipt: AllowanceReceipt, needsApproval: Bool) {
        lifted = receipt.lifted
        kept = receipt.kept
        refusal = receipt.refusal
        self.needsApproval = needsApproval
    }
}

/// What allowing the customers of one or more payments has done.
public struct AllowanceReceipt: Codable, Equatable, Sendable {
    public var customers = 0
    /// Nil without customers.
    public var until: String?
    /// The codes of the reasons that don't count any more, and of those that no allowance lifts.
    public var lifted: [String] = []
    public var kept: [String] = []
    /// Nobody is allowed yet: this request waits for a second person.
    public var approval: UInt64?
    /// Why a customer could not be allowed.
    public var refusal: String?

    public init() {}
}
