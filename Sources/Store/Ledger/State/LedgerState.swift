import Basics
public import Detection
public import Raft

/// What every node computes from the log: which transactions, keys and labels it has, the profiles and counters, and what
/// payments are judged by.
///
/// Equal on all nodes at the same index, to the byte (`encode`). What grows with the business is in `Records`. A copy is
/// cheap, and may go to another thread.
///
/// `LedgerState+Apply` describes how entries change it, and `LedgerState+Propose` how a leader runs ahead of the log.
@dynamicMemberLookup
public struct LedgerState: Sendable {
    public let configuration: LedgerConfiguration
    /// The last entry that was applied or confirmed.
    public internal(set) var applied = LogIndex.zero
    /// Time of the last entry that moves it, a leader's proposals included. Verifications don't.
    public internal(set) var timeMicroseconds: Int64 = 0 {
        didSet { records.clock = timeMicroseconds }
    }
    /// With the fingerprints of their content. For this map, `keys` and `takenLabels`, see `LedgerState+Index`.
    var ids: StampedMap<TransactionID, UInt64>
    /// Idempotency-Keys and references.
    var keys: StampedMap<IdempotencyKey, KnownKey>
    /// The newest label of payments labelled lately.
    var verdicts: StampedMap<TransactionID, Recent<RecentLabel>>
    /// What became of labels that were taken lately, by their numbers.
    var takenLabels: GenerationalMap<UInt64, LabelOutcome>
    /// Where alerts stand that were reviewed lately.
    var standings: StampedMap<TransactionID, Recent<AlertStanding>>
    /// Those that were reported lately.
    var outcomes: StampedMap<TransactionID, Recent<OutcomeReport>>
    public internal(set) var profiles: Profiles
    /// The parts that are small, a leader's proposals included. They can be read as members of the state itself.
    public internal(set) var control = ControlState()
    /// Of the registry, without what is pending.
    public internal(set) var changes = SettledChanges()
    /// By `Answers.Kind`.
    var answers = [Answers(), Answers(), Answers()]

    /// Oldest first.
    var pending: [PendingProposal] = []
    var nextOrdinal: UInt64 = 0

    public init(configuration: LedgerConfiguration = LedgerConfiguration(), in storage: RecordStorage? = nil) {
        self.configuration = configuration
        ids = StampedMap(capacity: configuration.transactionIDs)
        keys = StampedMap(capacity: configuration.idempotencyKeys)
        verdicts = StampedMap(capacity: configuration.labels)
        takenLabels = GenerationalMap(capacity: configuration.labels)
        standings = StampedMap(capacity: configuration.labels)
        outcomes = StampedMap(capacity: configuration.labels)
        profiles = Profiles(users: configuration.users, merchants: configuration.merchants, version: .v0_1, in: storage)
    }

    /// For those who seal, write and copy them. Only entries change their content.
    public var records: Records {
        _read { yield profiles.records }
        _modify { yield &profiles.records }
    }

    public subscript<Part>(dynamicMember part: KeyPath<ControlState, Part>) -> Part { control[keyPath: part] }

    /// For each bounded memory a mark that changes when the memory turns.
    package var memoryTurns: [(memory: String, mark: UInt128?)] {
        [
            ("ids", ids.map.turnMark), ("keys", keys.map.turnMark), ("labels", verdicts.map.turnMark),
            ("labels' numbers", takenLabels.turnMark), ("alerts", standings.map.turnMark),
            ("users", profiles.users.turnMark), ("merchants", profiles.merchants.turnMark),
            ("outcomes", outcomes.map.turnMark),
        ]
    }
}
