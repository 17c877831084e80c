public import Detection

/// A payment as the log and every database hold it: decided, sealed, final.
public struct LedgerRecord: Sendable, Equatable {
    public let id: TransactionID
    public let fingerprint: UInt64
    public let userKey: UInt64
    public let occurredAtMicroseconds: Int64
    public let ruling: Ruling
    public var decision: Decision { ruling.decision }
    /// 0...1.
    public let score: Float
    /// A JSON array of reasons, in UTF-8. It has no texts if they are sealed: see `StoredReasons`.
    public internal(set) var reasons: [UInt8]
    /// The whole reasons, sealed. Empty if they need no sealing, but the ruling has notes. Nil if the ruling is only a
    /// decision and the reasons are fixed remarks, and in entries from before version 0.6.
    public internal(set) var sealedReasons: [UInt8]?
    /// Sealed, as in `ProposedRecord`.
    public let body: [UInt8]
    public let references: ReferenceKeys
    /// What the leader's observation adds to the user's history, so that a node that applies the record need not
    /// observe it again. A leader always sets it, but stored entries may lack it.
    public var token: Token?
    public let scores: RecordScores

    public init(
        _ proposed: ProposedRecord, _ scored: ScoredDecision, token: Token?, scores: RecordScores = .none
    ) {
        id = proposed.id
        fingerprint = proposed.fingerprint
        userKey = proposed.userKey
        occurredAtMicroseconds = proposed.occurredAtMicroseconds
        ruling = scored.ruling
        score = scored.score
        reasons = scored.reasons
        body = proposed.body
        references = proposed.references
        self.token = token
        self.scores = scores
    }
}

/// The key of a group, with what the first answer to it was.
public struct LedgerKey: Sendable, Equatable {
    public let key: IdempotencyKey
    public let fingerprint: UInt64
    /// The id of the request's first record, new or a duplicate.
    public let first: TransactionID
    /// How many records the request had, duplicates included.
    public let count: Int

    public init(key: IdempotencyKey, fingerprint: UInt64, first: TransactionID, count: Int) {
        self.key = key
        self.fingerprint = fingerprint
        self.first = first
        self.count = count
    }
}

/// The new part of one proposed group.
///
/// `records` may be empty, for example if every record was a duplicate and only the key or the stream's offset is new.
/// A key may come again after its 24 hours, and then replaces what was known of it.
public struct LedgerGroup: Sendable, Equatable {
    public let key: LedgerKey?
    public let records: [LedgerRecord]
    /// The range of a stream that the group settles. Such a group has no key. Its records may also come from the ranges
    /// of the next groups: see `StreamInterleaving`.
    public let source: StreamRange?
    /// The dead letters of that range.
    public let deadLetters: [DeadLetter]
    /// The outcomes and labels among the records.
    public let reports: [LedgerReport]

    public init(key: LedgerKey?, records: [LedgerRecord], reports: [LedgerReport] = []) {
        self.reports = reports
        self.key = key
        self.records = records
        source = nil
        deadLetters = []
    }

    public init(source: StreamRange, records: [LedgerRecord], deadLetters: [DeadLetter], reports: [LedgerReport] = []) {
        self.reports = reports
        key = nil
        self.records = records
        self.source = source
        self.deadLetters = deadLetters
    }
}

/// The payload of a log entry of kind `command`. Each has the entry's time, which is never less than that of the entry
/// before.
public enum Command: Sendable, Equatable {
    /// Payments, with the models that judged them. The time is the acceptance time of the records.
    case transactions(timeMicroseconds: Int64, groups: [LedgerGroup], models: JudgingModels = .none)
    /// Asks every node for the digest of its content at this entry. Changes nothing.
    case verify(timeMicroseconds: Int64, id: UInt64)
    /// What became known of payments.
    case labels(timeMicroseconds: Int64, [LedgerLabel])
    /// Whether payments were authorised.
    case outcomes(timeMicroseconds: Int64, [LedgerOutcome])
    /// Imported payments and labels.
    case `import`(timeMicroseconds: Int64, LedgerImport)
    /// What became of alerts.
    case reviews(timeMicroseconds: Int64, [LedgerReview])
    /// Records of the audit log.
    case audit(timeMicroseconds: Int64, AuditBlock)
    /// A `Change` of the control state. `author` is a token's subject.
    case change(timeMicroseconds: Int64, author: String, any Change)
    /// Only carries the `Answer` to a request that has changed nothing here.
    case answer(timeMicroseconds: Int64)

    /// The greatest length of the author of a change or a review.
    public static let maximumAuthorBytes = 255

    package static func isValid(author: String) -> Bool { author.utf8.count <= maximumAuthorBytes }

    public var timeMicroseconds: Int64 {
        switch self {
        case .transactions(let time, _, _), .verify(let time, _), .labels(let time, _), .change(let time, _, _),
            .reviews(let time, _), .audit(let time, _), .import(let time, _), .answer(let time), .outcomes(let time, _):
            time
        }
    }

    /// Returns nil unless the command is a change of this kind.
    public func change<Kind: Change>(as type: Kind.Type) -> Kind? {
        if case .change(_, _, let change) = self { change as? Kind } else { nil }
    }

    public static func == (one: Command, other: Command) -> Bool {
        guard one.timeMicroseconds == other.timeMicroseconds else { return false }
        return switch (one, other) {
        case (.transactions(_, let groups, let models), .transactions(_, let others, let otherModels)):
            groups == others && models == otherModels
        case (.verify(_, let id), .verify(_, let other)): id == other
        case (.labels(_, let labels), .labels(_, let others)): labels == others
        case (.outcomes(_, let outcomes), .outcomes(_, let others)): outcomes == others
        case (.import(_, let batch), .import(_, let other)): batch == other
        case (.reviews(_, let reviews), .reviews(_, let others)): reviews == others
        case (.audit(_, let block), .audit(_, let other)): block == other
        case (.change(_, let author, let change), .change(_, let otherAuthor, let other)):
            author == otherAuthor && change.equals(other)
        case (.answer, .answer): true
        default: false
        }
    }
}
