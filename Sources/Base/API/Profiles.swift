/// A node's profile of a user.
public struct UserProfileAnswer: Codable, Equatable, Sendable {
    public var userID: String
    /// The profile includes at least this log entry.
    public var logIndex: UInt64
    public var payments: Int64 = 0
    public var firstPaymentAt, lastPaymentAt: String?
    /// Approximately in euros. The mean is robust against outliers.
    public var meanAmountEUR = 0.0
    public var largestAmountEUR = 0.0
    public var log2AmountMean = 0.0
    public var log2AmountDeviation = 0.0
    /// In the order of their last use.
    public var countries: [String] = []
    public var currencies: [String] = []
    public var merchants = 0
    public var devices = 0
    public var knownFrauds = 0
    /// Transfers to this user that are known as fraud.
    public var receivedFrauds = 0
    /// The number of payments that the transformer sees, and a digest of all that it has ever seen.
    public var sequenceLength = 0
    public var sequenceDigest = ""

    public init(userID: String, logIndex: UInt64) {
        self.userID = userID
        self.logIndex = logIndex
    }
}

/// A node's profile of a merchant.
public struct MerchantProfileAnswer: Codable, Equatable, Sendable {
    /// The newest run of frauds by payment time, without a confirmed genuine payment in between.
    public struct Run: Codable, Equatable, Sendable {
        public var length = 0
        /// The frauds that the users' own behaviour does not explain.
        public var unexplained = 0
        public var startedAt: String?
        /// The newest confirmed genuine payment before the run.
        public var lastGenuineAt: String?
    }

    /// The requested id or name.
    public var merchant: String
    public var logIndex: UInt64
    public var payments: Int64 = 0
    public var firstPaymentAt, lastPaymentAt: String?
    /// The number of payments whose labels are remembered.
    public var labelled = 0
    public var knownFrauds = 0
    public var lastLabelledPaymentAt: String?
    public var run = Run()

    public init(merchant: String, logIndex: UInt64) {
        self.merchant = merchant
        self.logIndex = logIndex
    }
}
