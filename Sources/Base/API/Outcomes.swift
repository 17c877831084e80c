public enum OutcomeStatus: String, Codable, Sendable {
    case accepted
    /// The transaction had this outcome.
    case unchanged
    /// The report contradicts what is stored.
    case conflict
    case unknownTransaction = "unknown_transaction"
    /// The line is not a valid outcome.
    case invalid
}

/// The answer to a request with a single outcome.
public struct OutcomeAnswer: Codable, Equatable, Sendable {
    public var transactionID: String
    public var status: OutcomeStatus
    public var logIndex: UInt64
    /// For own fields that don't fit their types; nil if there are none.
    public var warnings: [InputFault]?

    public init(transactionID: String, status: OutcomeStatus, logIndex: UInt64) {
        (self.transactionID, self.status, self.logIndex) = (transactionID, status, logIndex)
    }
}

/// The results of the outcomes in one request, line by line.
public struct OutcomeResults: Codable, Equatable, Sendable {
    public struct Line: Codable, Equatable, Sendable {
        /// Counted from 1, including blank lines.
        public var line: Int
        /// Nil if the line has no id, and no reference that is known.
        public var transactionID: String?
        public var status = OutcomeStatus.invalid
        /// The faults of an invalid line, or the cause of a conflict.
        public var errors: [InputFault]?
        /// As in `OutcomeAnswer`.
        public var warnings: [InputFault]?

        public init(line: Int, transactionID: String?, errors: [InputFault]?) {
            (self.line, self.transactionID, self.errors) = (line, transactionID, errors)
        }
    }

    public var accepted, unchanged, conflicts, unknown, invalid: Int
    /// The outcomes are committed at or below this index; nil if no line is valid.
    public var logIndex: UInt64?
    public var results: [Line]

    public init(_ results: [Line], logIndex: UInt64?) {
        func count(_ status: OutcomeStatus) -> Int { results.count { $0.status == status } }
        (accepted, unchanged, conflicts) = (count(.accepted), count(.unchanged), count(.conflict))
        (unknown, invalid) = (count(.unknownTransaction), count(.invalid))
        (self.logIndex, self.results) = (logIndex, results)
    }
}
