public import Detection
public import Raft

/// What a database knows of an Idempotency-Key or a reference.
public struct KnownKey: Sendable, Equatable {
    /// The id of the first record of the group that brought the key.
    public let first: TransactionID
    /// How many records that group had, duplicates included.
    public let count: Int
    public let fingerprint: UInt64
    /// The time of the entry that carried it.
    public let acceptedAtMicroseconds: Int64

    public init(first: TransactionID, count: Int, fingerprint: UInt64, acceptedAtMicroseconds: Int64) {
        self.first = first
        self.count = count
        self.fingerprint = fingerprint
        self.acceptedAtMicroseconds = acceptedAtMicroseconds
    }
}

/// A database's answer about ids and keys that the ledger's own memory does not cover any more.
public struct KnownDuplicates: Sendable, Equatable {
    /// Each known id and the fingerprint of its content.
    public var ids: [TransactionID: UInt64]
    public var keys: [IdempotencyKey: KnownKey]
    /// The database had applied the log through here when it answered.
    public var through: LogIndex

    public init(
        ids: [TransactionID: UInt64] = [:], keys: [IdempotencyKey: KnownKey] = [:], through: LogIndex = .zero
    ) {
        self.ids = ids
        self.keys = keys
        self.through = through
    }

    public static let none = KnownDuplicates()
}

/// What a database knows of a payment that is to be labelled, or whose alert is reviewed.
public struct KnownPayment: Sendable, Equatable {
    public let userKey: UInt64
    /// The newest: see `Amendment`. Sealed, as in `LedgerRecord`.
    public var body: [UInt8]
    package var fingerprint: UInt64 = 0
    public let judged: JudgedPayment
    package var predictions: [ModelPrediction] = []
    /// Of its newest label.
    public internal(set) var verdict: Verdict?
    package var sources = LabelSources()
    /// The state of its alert; nil: there is none.
    public internal(set) var alert: AlertStanding?
    public package(set) var ruling = Ruling.approve
    /// The one that was reported after it was stored.
    public package(set) var outcome: OutcomeReport?

    public init(
        userKey: UInt64, body: [UInt8], judged: JudgedPayment, verdict: Verdict?, alert: AlertStanding? = nil
    ) {
        self.userKey = userKey
        self.body = body
        self.judged = judged
        self.verdict = verdict
        self.alert = alert
    }

    /// As a database knows it.
    package init(_ record: LedgerRecord, _ models: JudgingModels, verdict: Verdict? = nil, alert: AlertStanding? = nil)
    {
        let scores = record.scores
        let judged = JudgedPayment(
            model: scores.model == nil ? nil : models.active, isFlagged: record.ruling.isFlagged,
            shadowModel: scores.shadow == nil ? nil : models.shadow,
            isFlaggedByShadow: scores.shadow?.decision.isAlert ?? false)
        self.init(userKey: record.userKey, body: record.body, judged: judged, verdict: verdict, alert: alert)
        ruling = record.ruling
        fingerprint = record.fingerprint
        let opinions = [(judged.model, scores.model?.probability), (judged.shadowModel, scores.shadow?.probability)]
        for case (let model?, let probability?) in opinions {
            predictions.append(ModelPrediction(model: model, probability: probability, judged))
        }
    }
}

/// A database's answer about such payments.
public struct KnownPayments: Sendable, Equatable {
    public var payments: [TransactionID: KnownPayment]
    /// The time of the newest label of those that have one.
    public var labelledAtMicroseconds: [TransactionID: Int64] = [:]
    /// The database had applied the log through here when it answered.
    public var through: LogIndex
    /// The leader's clock may be behind, so no stored label counts as dated impossibly late.
    public var distrustsClock = false

    public init(payments: [TransactionID: KnownPayment] = [:], through: LogIndex = .zero) {
        self.payments = payments
        self.through = through
    }
}

extension LedgerState {
    /// What the memories may have forgotten came from entries up to here; zero while nothing was forgotten. A database
    /// that has applied the log through here knows all of it.
    ///
    /// `LogIndex(.max)` while the newest forgotten entry is itself a proposal that is not committed yet: no database
    /// can know it. That takes more pending transactions than half the configured memory, and passes.
    public var evictedThrough: LogIndex {
        guard let ids = ids.stamps.evicted.index, let keys = keys.stamps.evicted.index else { return LogIndex(.max) }
        return max(ids, keys)
    }

    /// How far the clocks of nodes and producers may be apart.
    private static let clockToleranceMilliseconds: Int64 = 10_000

    /// Whether the group's ids and key must be looked up in a database before it is taken: something was forgotten, and
    /// the memories neither know all of its ids (if they may have come before) nor its key.
    ///
    /// What a stream brings may come again however old it is: an operator moves the stream back, or a request went
    /// another way too. An id that was made later than all forgotten ones can't be among them.
    ///
    /// - Parameter forgotten: see `ForgottenIDs`.
    public func needsLookUp(_ group: ProposedGroup, forgottenBefore forgotten: Int64 = .max) -> Bool {
        if keys.stamps.evicted.index != .zero, group.allKeys.contains(where: { knownKey($0) == nil }) { return true }
        guard ids.stamps.evicted.index != .zero else { return false }
        if group.mayBeKnown { return group.records.contains { fingerprint(of: $0.id) == nil } }
        guard group.stream != nil else { return false }
        let latest = forgotten / 1_000 + Self.clockToleranceMilliseconds
        return group.records.contains { $0.id.milliseconds <= latest && fingerprint(of: $0.id) == nil }
    }

    /// Whether a database's answer still covers all that was forgotten. To be asked right before `propose`: in the
    /// meantime more may have been forgotten.
    public func isCovered(by known: KnownDuplicates) -> Bool { evictedThrough <= known.through }

    /// Whether a database's answer has all that must be known of these payments, and of their alerts, to label them. If
    /// not, it lags behind what the memories have forgotten, or has not applied a payment that was taken: ask again
    /// later.
    public func isCovered(by known: KnownPayments, payments: some Sequence<TransactionID>) -> Bool {
        guard let labelsForgotten = verdicts.stamps.evicted.index, labelsForgotten <= known.through,
            let reviewsForgotten = standings.stamps.evicted.index, reviewsForgotten <= known.through,
            let outcomesForgotten = outcomes.stamps.evicted.index, outcomesForgotten <= known.through,
            let idsForgotten = ids.stamps.evicted.index
        else { return false }
        // Memory keeps the ids of deleted payments.
        return payments.allSatisfy {
            known.payments[$0] != nil
                || ((fingerprint(of: $0) == nil || control.privacy.deletions > 0) && idsForgotten <= known.through)
        }
    }
}
