public import Basics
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
    /// The newest label of payments labelled lately.
    var verdicts: StampedMap<TransactionID, Recent<RecentLabel>>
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
    /// Only the control state is right: see `LedgerState+Conversion`.
    package internal(set) var isBeingConverted = false

    /// An empty state.
    ///
    /// - Parameter version: a node begins with `initial`, and its log then founds the cluster.
    public init(
        configuration: LedgerConfiguration = LedgerConfiguration(), version: ClusterVersion = .latest,
        in storage: RecordStorage? = nil
    ) {
        self.configuration = configuration
        verdicts = StampedMap(capacity: configuration.labels)
        standings = StampedMap(capacity: configuration.labels)
        outcomes = StampedMap(capacity: configuration.labels)
        profiles = Profiles(in: storage)
        control.clusterVersion = version
        control.registry.version = version
        guard version.isSupported else { return }
        control.activity = Activity(startMicroseconds: 0)
        adoptCounters()
    }

    /// For those who seal, write and copy them. Only entries change their content.
    public var records: Records {
        _read { yield profiles.records }
        _modify { yield &profiles.records }
    }

    public subscript<Part>(dynamicMember part: KeyPath<ControlState, Part>) -> Part { control[keyPath: part] }

    /// For each bounded memory a mark that changes when the memory turns.
    package var memoryTurns: [(memory: String, mark: UInt128?)] {
        [("labels", verdicts.map.turnMark), ("alerts", standings.map.turnMark), ("outcomes", outcomes.map.turnMark)]
    }
}
