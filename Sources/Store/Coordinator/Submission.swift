public import API
public import Detection
public import Ledger

/// A validated transaction of a client, before it is sealed, ordered and scored.
public struct SubmittedTransaction: Sendable, Equatable {
    public internal(set) var transaction: Transaction
    /// The client's own id, which makes retries safe; nil if the node is to make one.
    public package(set) var id: TransactionID?
    /// Whether the client gave the time of occurrence. Otherwise the node used its own clock, and a retry gets another
    /// time.
    public let isOccurrenceGiven: Bool
    /// The transaction as it was sent, if that may not be its normal form.
    public internal(set) var sent: Transaction?
    /// The transaction before `Intake` changed it; nil if it has not.
    public internal(set) var beforeIntake: Transaction?
    /// The values that were unusable, and the own fields that do not fit their declared types.
    public package(set) var warnings: [InvalidField] = []
    /// What an import says became of a payment that has no outcome.
    public package(set) var importedCourse = Course.wentThrough
    /// Whether the transaction comes from a team's own topic, where every change of a row repeats the row: see
    /// `Resending`.
    public package(set) var mayBeUpdate = false

    public init(
        transaction: Transaction, id: TransactionID? = nil, isOccurrenceGiven: Bool = true, sent: Transaction? = nil
    ) {
        self.transaction = transaction
        self.id = id
        self.isOccurrenceGiven = isOccurrenceGiven
        self.sent = sent
    }
}

/// The transactions of one client request. Either all of them are stored or none.
public struct Submission: Sendable, Equatable {
    /// The subject of the client's token. Idempotency keys belong to their subject.
    public let subject: String
    /// 1...255 visible ASCII characters.
    public let idempotencyKey: String?
    /// There is at least one transaction.
    public package(set) var transactions: [SubmittedTransaction]
    /// Whether the client wants decisions, including those of duplicates.
    public let wantsDecisions: Bool
    /// The time limit of the request; elections count.
    public let deadlineMilliseconds: Int

    public init(
        subject: String, idempotencyKey: String?, transactions: [SubmittedTransaction], wantsDecisions: Bool,
        deadlineMilliseconds: Int
    ) {
        precondition(!transactions.isEmpty, "a submission carries at least one transaction")
        self.subject = subject
        self.idempotencyKey = idempotencyKey
        self.transactions = transactions
        self.wantsDecisions = wantsDecisions
        self.deadlineMilliseconds = deadlineMilliseconds
    }

    /// Whether it takes effect once, however often it is sent.
    public var isRepeatable: Bool {
        idempotencyKey != nil
            || transactions.allSatisfy {
                $0.id != nil || $0.transaction.reference != nil || $0.transaction.providerReference != nil
            }
    }

    /// Whether a payment may be stored under another id, or without the outcome that it has here.
    public var mayNameStoredPayments: Bool {
        transactions.contains {
            $0.transaction.reference != nil || $0.transaction.providerReference != nil
                || ($0.id != nil && $0.transaction.outcome != nil)
        }
    }

    /// Returns the submission with the selected transactions as they were sent, or nil if none of them differs. Stored
    /// payments may have texts that are not normalised, and only this form has their fingerprints.
    func asSent(where isSelected: (SubmittedTransaction) -> Bool = { _ in true }) -> Submission? {
        var isOther = false
        let transactions = transactions.map { submitted in
            guard let sent = submitted.sent, isSelected(submitted) else { return submitted }
            isOther = true
            return SubmittedTransaction(
                transaction: sent, id: submitted.id, isOccurrenceGiven: submitted.isOccurrenceGiven)
        }
        guard isOther else { return nil }
        return Submission(
            subject: subject, idempotencyKey: idempotencyKey, transactions: transactions,
            wantsDecisions: wantsDecisions, deadlineMilliseconds: deadlineMilliseconds)
    }
}

/// The result of a submission that is committed on a majority.
public struct SubmissionReceipt: Sendable, Equatable {
    /// The result for one transaction.
    public struct Item: Sendable, Equatable {
        public let id: TransactionID
        /// Whether the transaction was stored before. This request has then at most added its outcome.
        public let isDuplicate: Bool
        /// May be nil unless the client wants decisions.
        public let decision: ScoredDecision?
        /// Whether the payment is from before its customer's erasure. It then counts as a duplicate, and is not stored.
        public private(set) var isErased = false

        static func erased(_ id: TransactionID, decision: ScoredDecision?) -> Item {
            var item = Item(id: id, isDuplicate: true, decision: decision)
            item.isErased = true
            return item
        }

        public init(id: TransactionID, isDuplicate: Bool, decision: ScoredDecision?) {
            self.id = id
            self.isDuplicate = isDuplicate
            self.decision = decision
        }
    }

    /// In the order of the submission. For a repeated idempotency key, the items of the first request.
    public let items: [Item]
    /// All transactions are committed at or below this log index.
    public let commitIndex: UInt64

    public init(items: [Item], commitIndex: UInt64) {
        self.items = items
        self.commitIndex = commitIndex
    }
}

/// Why a request failed.
public enum BackendError: Error, Sendable, Equatable {
    /// There is no leader or quorum, PostgreSQL is away, or the node is stopping. The request has had no effect.
    case unavailable(reason: String, retryAfterSeconds: Int)
    /// A queue of the node is full. The request has had no effect.
    case overloaded(reason: String, retryAfterSeconds: Int)
    /// The deadline passed before the outcome was known, so the request may or may not have taken effect. Repeating it
    /// with the same idempotency key or transaction ids is safe.
    case deadlineExceeded
    /// The subject has used the idempotency key for a request with other content.
    case idempotencyKeyReused
    /// These transaction ids belong to other payments. The request has had no effect.
    case transactionIDReused([TransactionID])
    /// These references belong to other payments. The request has had no effect.
    case referenceReused([String])
    /// The request is invalid in these fields.
    case invalid([InvalidField])
    /// The requested thing does not exist, such as "model 0123456789abcdef". Nothing was changed.
    case notFound(what: String)
    /// The rules are not valid. There is at least one fault.
    case invalidRules([InputFault])
    /// The current state of the cluster does not allow the request, which has had no effect. The text gives the details
    /// without a full stop: "node 4 lacks 3012 entries".
    case conflict(code: ConflictCode, detail: String)
    /// An internal error. The text is for the node's log, never for clients.
    case `internal`(String)
}
