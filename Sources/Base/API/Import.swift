/// What became of imported payments and labels.
public struct ImportReceipt: Codable, Equatable, Sendable {
    /// New payments, and those that the cluster had already.
    public var payments = 0
    public var duplicates = 0
    /// Payments from before their customers' erasures, which were left out. Nil if there were none.
    public var erased: Int?
    /// The ids of those payments. Only a dry run has them.
    public var erasedPayments: [String]?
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
    /// The import's, by which it can be undone. Nil if a repetition gets a stored answer that lacks it.
    public var name: String?

    public init() {}
}

/// What the cluster has of the rows that an import is about to send. Lines count from 1, and are in their order.
public struct ImportMatches: Codable, Equatable, Sendable {
    public struct Known: Codable, Equatable, Sendable {
        public var line: Int
        /// The id of the stored payment.
        public var transactionID: String
        /// What distinguishes the attempts of one order.
        public var occurredAt, outcome: String?
        /// Nil unless the line's reference found the payment, or is free.
        public var hasProviderReference: Bool?
        /// Nil unless the line's reference found the payment. A guest has no id.
        public var references: [String]?
        public var userID: String?
        /// True if the payment was found by its id, and no payment has the line's reference.
        public var isReferenceFree: Bool?
        /// Only for a holder: true if kind, currency and time fit the line, and no customer contradicts it.
        public var differsOnlyInAmount: Bool?

        public init(line: Int, transactionID: String) { (self.line, self.transactionID) = (line, transactionID) }
    }

    public var known: [Known] = []
    /// Lines whose reference belongs to another payment.
    public var takenReferences: [Int] = []
    /// The payments that have the taken references. Nil if there are none.
    public var holders: [Known]?

    public init() {}
}

/// The requests that had one name, as far as they have stored something that no undo has deleted.
public struct ImportSummary: Codable, Equatable, Sendable {
    public var name, importedAt: String
    /// As they were imported. An erasure or retention may have deleted some since.
    public var payments, labels: Int
    /// When its earliest and its latest payment occurred; nil if it has only labels.
    public var from, to: String?
    /// Its last entry.
    public var logIndex: UInt64
    /// Those of customers under a legal hold, which an undo leaves. Nil in lists.
    public var heldPayments: Int?
    /// The payments that an undo leaves because other imports have brought them too, and those imports. Nil in lists.
    public var sharedPayments: Int?
    public var sharedWith: [String]?

    public init(
        name: String, importedAt: String, payments: Int, labels: Int, from: String?, to: String?, logIndex: UInt64
    ) {
        self.name = name
        self.importedAt = importedAt
        self.payments = payments
        self.labels = labels
        self.from = from
        self.to = to
        self.logIndex = logIndex
    }
}

public struct ImportCollection: Codable, Equatable, Sendable {
    public struct Undo: Codable, Equatable, Sendable {
        /// The imports whose rows are yet to be deleted. Without any, the profiles are being rebuilt.
        public var deleting: [String]
        /// A restored cluster deletes nothing until it is resumed.
        public var paused: Bool

        public init(deleting: [String], paused: Bool = false) {
            self.deleting = deleting
            self.paused = paused
        }
    }

    /// Newest first.
    public var imports: [ImportSummary]
    /// Nil unless one is under way.
    public var undo: Undo?
    public var nextCursor: String?

    public init(imports: [ImportSummary] = [], undo: Undo? = nil, nextCursor: String? = nil) {
        self.imports = imports
        self.undo = undo
        self.nextCursor = nextCursor
    }
}
