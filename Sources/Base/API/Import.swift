/// What became of imported payments and labels.
public struct ImportReceipt: Codable, Equatable, Sendable {
    /// New payments, and those that the cluster had already.
    public var payments = 0
    public var duplicates = 0
    /// Labels that took effect.
    public var labels = 0
    /// Labels whose payment has this verdict already, or a label that is not older.
    public var unchangedLabels = 0
    /// Labels of payments that the cluster does not have.
    public var unknownLabels = 0
    /// All of it is committed at or below this index.
    public var logIndex: UInt64 = 0
    /// One for each own field that does not fit its declared type in some line; nil if there is none.
    public var warnings: [InputFault]?

    public init() {}
}

/// What the cluster has of the rows that an import is about to send. Lines count from 1, and are in their order.
public struct ImportMatches: Codable, Equatable, Sendable {
    public struct Known: Codable, Equatable, Sendable {
        public var line: Int
        /// The id of the stored payment.
        public var transactionID: String
        /// What distinguishes the attempts of one order. Nil unless the line's reference found the payment, or is free.
        public var occurredAt, outcome: String?
        public var hasProviderReference: Bool?
        /// Nil unless the line's reference found the payment. A guest has no id.
        public var references: [String]?
        public var userID: String?
        /// True if the payment was found by its id, and no payment has the line's reference.
        public var isReferenceFree: Bool?

        public init(line: Int, transactionID: String) { (self.line, self.transactionID) = (line, transactionID) }
    }

    public var known: [Known] = []
    /// Lines whose reference belongs to another payment.
    public var takenReferences: [Int] = []

    public init() {}
}
