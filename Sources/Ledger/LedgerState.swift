public import Basics
public import Detection
import OrderedCollections
public import Raft
public import Security

/// What every node folds out of the log: which transactions, keys and labels were taken lately, the profiles of users
/// and merchants, and what payments are judged by.
///
/// Equal on all nodes at the same index, to the byte (`encode`). Not for sharing between threads: a copy shares its
/// storage, and the first write after copying copies whole memories.
///
/// Entries reach it on one of two ways, each in log order without gaps:
/// - a follower, or a node replaying its log, calls `fold` for each `command` entry that is committed and `advance` for
///   each other one;
/// - a leader calls `take` (or `takeLabels`, `takeChange` …) before the entry exists, then `confirm` when the entry is
///   committed, or `undo`, newest first, for all that is not confirmed when it stops leading. Before its first `take`
///   it must have folded everything up to and including the no-op of its own term, or it could take again what its
///   predecessor's last entries hold.
public struct LedgerState: Sendable {
    public let configuration: LedgerConfiguration
    /// What all nodes keep to, a leader's proposals included.
    public internal(set) var clusterVersion = ClusterVersion.v0_1
    /// The last entry folded or confirmed.
    public internal(set) var applied = LogIndex.zero
    /// Time of the last entry that moves it, a leader's proposals included. Verifications don't.
    public internal(set) var timeMicroseconds: Int64 = 0
    /// Transactions taken since the log began, a leader's proposals included.
    public internal(set) var transactionCount: UInt64 = 0
    /// With the fingerprints of their content.
    var ids: StampedMap<TransactionID, UInt64>
    var keys: StampedMap<IdempotencyKey, KnownKey>
    /// The newest label of payments labelled lately.
    var verdicts: StampedMap<TransactionID, Recent<Verdict>>
    /// What became of labels that were taken lately, by their numbers.
    var takenLabels: GenerationalMap<UInt64, LabelOutcome>
    /// Where alerts stand that were reviewed lately.
    var standings: StampedMap<TransactionID, Recent<AlertStanding>>
    public internal(set) var profiles: Profiles
    /// What payments are judged by, a leader's proposals included.
    public internal(set) var registry = DetectionRegistry()
    var reports = ModelReports()
    /// A leader's proposals included.
    public internal(set) var revocations = Revocations()
    public internal(set) var approvals = Approvals()
    /// Kept while the registry has an alert limit, a leader's proposals included.
    public internal(set) var budgets = AlertBudgets()
    /// Payments over time, a leader's proposals included. Nil before version 0.2.
    public internal(set) var activity: Activity?
    /// How far each stream has been taken, a leader's proposals included.
    public internal(set) var streams = StreamOffsets()
    /// The end of the audit log, a leader's proposals included.
    public internal(set) var audit = AuditChain()
    /// Keys, retention and erasures, a leader's proposals included.
    public internal(set) var lifecycle = DataLifecycle()
    /// Of the registry, without what is pending.
    public internal(set) var changes = SettledChanges()
    /// What leaves the cluster, and how far it has come, a leader's proposals included.
    public internal(set) var outbox = Outbox()

    /// Proposals neither confirmed nor undone have the ordinals from `oldestPending` up to `nextOrdinal`.
    private var oldestPending: UInt64 = 0
    private var nextOrdinal: UInt64 = 0
    /// The pending ones that change the registry, and the revision that they bring.
    private var pendingRevisions: [(ordinal: UInt64, revision: UInt64)] = []

    public init(configuration: LedgerConfiguration = LedgerConfiguration()) {
        self.configuration = configuration
        ids = StampedMap(capacity: configuration.transactionIDs)
        keys = StampedMap(capacity: configuration.idempotencyKeys)
        verdicts = StampedMap(capacity: configuration.labels)
        takenLabels = GenerationalMap(capacity: configuration.labels)
        standings = StampedMap(capacity: configuration.labels)
        profiles = Profiles(users: configuration.users, merchants: configuration.merchants)
        profiles.hasAmounts = false
    }

    /// How this model does; nil: it is not kept.
    public func report(of model: ModelID) -> ModelReport? { reports[model] }

    /// For each bounded memory a mark that changes when the memory turns.
    package var memoryTurns: [(memory: String, mark: UInt128?)] {
        [
            ("ids", ids.map.turnMark), ("keys", keys.map.turnMark), ("labels", verdicts.map.turnMark),
            ("labels' numbers", takenLabels.turnMark), ("alerts", standings.map.turnMark),
            ("users", profiles.users.turnMark), ("merchants", profiles.merchants.turnMark),
        ]
    }

    /// Proposals of a leader that are neither confirmed nor undone.
    public var pendingCount: Int { Int(nextOrdinal - oldestPending) }

    // MARK: The leader's way

    /// The oldest pending proposal is committed at `index`, which must follow `applied`.
    public mutating func confirm(at index: LogIndex) {
        precondition(pendingCount > 0, "nothing is pending")
        precondition(index == applied.next, "entry \(index) confirmed after \(applied)")
        ids.stamps.settle(oldestPending, at: index)
        keys.stamps.settle(oldestPending, at: index)
        verdicts.stamps.settle(oldestPending, at: index)
        standings.stamps.settle(oldestPending, at: index)
        if let first = pendingRevisions.first, first.ordinal == oldestPending {
            pendingRevisions.removeFirst()
            changes.note(first.revision, at: index)
        }
        oldestPending += 1
        applied = index
    }

    /// Takes back the newest pending proposal, exactly.
    public mutating func undo(_ undo: LedgerUndo) {
        precondition(pendingCount > 0 && undo.ordinal == nextOrdinal - 1, "an undo out of order")
        rollBack(undo)
        if pendingRevisions.last?.ordinal == undo.ordinal { pendingRevisions.removeLast() }
        nextOrdinal = undo.ordinal
    }

    /// Runs `work` as the next proposal. It stays pending if `work` says that it changed something; otherwise, or if
    /// `work` throws, nothing of it remains.
    mutating func propose(
        _ work: (inout LedgerState, inout LedgerUndo) throws(LedgerError) -> Bool
    ) throws(LedgerError) -> LedgerUndo? {
        var undo = beginUndo()
        do {
            if try work(&self, &undo) {
                if undo.registry != nil { pendingRevisions.append((nextOrdinal, registry.revision)) }
                nextOrdinal += 1
                return undo
            }
        } catch {
            rollBack(undo)
            throw error
        }
        rollBack(undo)
        return nil
    }

    // MARK: Every node's way

    /// The entry at `index` changes nothing here: a no-op, or a `verify`.
    public mutating func advance(to index: LogIndex) {
        precondition(index == applied.next, "entry \(index) after \(applied)")
        applied = index
    }

    /// Makes a restored state that of a new cluster, whose log goes on after `index`.
    public mutating func beginNewCluster(after index: LogIndex) {
        precondition(
            index >= applied && clusterVersion >= .v0_2, "only a backup is restored, and never to before itself")
        applied = index
        outbox.beginNewCluster()
    }

    /// Takes in a committed entry of any kind, as the log has it.
    public mutating func fold(_ kind: EntryKind, _ payload: [UInt8], at index: LogIndex, sealer: Sealer) throws {
        if kind == .command {
            try fold(try Command.decode(payload), at: index, sealer: sealer)
        } else {
            advance(to: index)
        }
    }

    /// Takes a committed entry in. Nothing may be pending.
    ///
    /// After an error the state is as before; the entry then cannot be folded on any node, and the node must stop.
    public mutating func fold(_ command: Command, at index: LogIndex, sealer: Sealer) throws(LedgerError) {
        precondition(pendingCount == 0, "proposals are pending; undo them first")
        guard index == applied.next else { throw .outOfOrder(index: index, applied: applied) }
        // Time does not move with a verification, which changes nothing here.
        if case .verify = command {
            applied = index
            return
        }
        let time = command.timeMicroseconds
        guard time >= timeMicroseconds else { throw .timeWentBack(index: index) }
        switch command {
        case .transactions(_, let groups, let models): try fold(groups, models, time, at: index, sealer: sealer)
        case .labels(_, let labels): try fold(labels, time, at: index, sealer: sealer)
        case .past(_, let past): try fold(past, time, at: index, sealer: sealer)
        case .reviews(_, let reviews): try fold(reviews, time, at: index, sealer: sealer)
        case .change(_, let author, let change):
            guard case .changed = registry.apply(change, author: author, timeMicroseconds: time) else {
                throw .impossibleChange(index: index)
            }
            dropUnused()
            changes.note(registry.revision, at: index)
        case .audit(_, let block):
            guard audit.append(block) else { throw .impossibleChange(index: index) }
        case .access(_, let author, let change):
            guard fold(change, author: author, time, at: index) else { throw .impossibleChange(index: index) }
        case .outbox(_, let author, let changes):
            guard fold(changes, author: author, timeMicroseconds: time) else { throw .impossibleChange(index: index) }
        case .lifecycle(_, let author, let change):
            do {
                try make(change, author: author, timeMicroseconds: time, sealer: sealer)
            } catch {
                throw .sealingKey(index: index, cause: error)
            }
        case .stream(_, _, let change):
            guard let step = streams.make(change).undo else { throw .impossibleChange(index: index) }
            lifecycle.unread.moved(change, from: step.previous)
        case .upgrade(_, let author, let version):
            guard version > clusterVersion else { throw .impossibleChange(index: index) }
            upgrade(to: version, author: author, timeMicroseconds: time)
            changes.note(registry.revision, at: index)
        case .verify: break
        }
        timeMicroseconds = time
        applied = index
    }

    private mutating func fold(
        _ groups: [LedgerGroup], _ models: JudgingModels, _ time: Int64, at index: LogIndex, sealer: Sealer
    ) throws(LedgerError) {
        // All that can fail comes before the first change that is not in `undo`.
        let events = try bodyReader(sealer, at: time).events(of: groups)
        var undo = beginUndo()
        let stamps = ids.stamps
        for source in groups.lazy.compactMap(\.source) {
            if let refusal = streams.refusal(of: source) {
                rollBack(undo)
                throw .streamOutOfPlace(index: index, partition: source.partition, refusal)
            }
            undo.streams.append(streams.advance(source))
        }
        let records = groups.flatMap(\.records)
        for record in records { ids.map.prefetch(record.id) }
        for record in records {
            guard ids[record.id] == nil else {
                rollBack(undo)
                ids.stamps = stamps
                throw .repeatedID(index: index, id: record.id)
            }
            undo.ids.append(insert(record.id, record.fingerprint, time, .settled(index)))
        }
        // What was known before each payment is the same here as it was for the leader that observed it.
        for (position, event) in events.enumerated() {
            profiles.prefetch(events, from: position)
            profiles.fold(event, records[position].token ?? profiles.observe(event).token)
        }
        for group in groups {
            if let key = group.key { insert(key, time, .settled(index), &undo) }
        }
        reports.note(records, models)
        activity?.note(records, at: time)
        if let limit = registry.alertLimit {
            budgets.note(records, by: models, at: time, within: limit)
        }
    }

    /// After a change of the registry: what belonged to models or a budget that are gone.
    mutating func dropUnused() {
        reports.keep(registry)
        if registry.alertLimit == nil { budgets = AlertBudgets() }
    }

    /// What the new version computes begins here, on every node alike.
    mutating func upgrade(to version: ClusterVersion, author: String, timeMicroseconds time: Int64) {
        let isNew = clusterVersion == .v0_1 && transactionCount == 0
        clusterVersion = version
        profiles.hasAmounts = true
        if activity == nil { activity = Activity(startMicroseconds: time) }
        _ = registry.apply(.upgrade(version, isNew: isNew), author: author, timeMicroseconds: time)
    }

    /// Remembers an id of the entry of this time.
    mutating func insert(
        _ id: TransactionID, _ fingerprint: UInt64, _ time: Int64, _ mark: EntryMark
    ) -> GenerationalMap<TransactionID, UInt64>.Undo {
        transactionCount += 1
        // Version 0.2 dates a turn by the entry before, which may be far older than the ids that it sets aside.
        return ids.set(id, fingerprint, mark, at: clusterVersion < .v0_3 ? timeMicroseconds : time)
    }

    mutating func insert(_ key: LedgerKey, _ time: Int64, _ mark: EntryMark, _ undo: inout LedgerUndo) {
        let known = KnownKey(
            first: key.first, count: key.count, fingerprint: key.fingerprint, acceptedAtMicroseconds: time)
        undo.keys.append(keys.set(key.key, known, mark, at: timeMicroseconds))
    }

    private func beginUndo() -> LedgerUndo {
        LedgerUndo(
            ordinal: nextOrdinal, previousTimeMicroseconds: timeMicroseconds,
            previousTransactionCount: transactionCount, previousReports: reports, previousBudgets: budgets)
    }

    private mutating func rollBack(_ undo: LedgerUndo) {
        for change in undo.profiles.reversed() { profiles.undo(change) }
        for change in undo.takenLabels.reversed() { takenLabels.undo(change) }
        for change in undo.streams.reversed() { streams.undo(change) }
        standings.undo(undo.standings, of: undo.ordinal)
        verdicts.undo(undo.verdicts, of: undo.ordinal)
        keys.undo(undo.keys, of: undo.ordinal)
        ids.undo(undo.ids, of: undo.ordinal)
        timeMicroseconds = undo.previousTimeMicroseconds
        transactionCount = undo.previousTransactionCount
        reports = undo.previousReports
        budgets = undo.previousBudgets
        if let change = undo.activity { activity?.undo(change) }
        if let audit = undo.audit { self.audit = audit }
        if let lifecycle = undo.lifecycle { self.lifecycle = lifecycle }
        if let lists = undo.lists { registry.lists = lists }
        if let profiles = undo.allProfiles { self.profiles = profiles }
        if let registry = undo.registry { self.registry = registry }
        if let revocations = undo.revocations { self.revocations = revocations }
        if let approvals = undo.approvals { self.approvals = approvals }
        if let outbox = undo.outbox { self.outbox = outbox }
        if let version = undo.clusterVersion {
            clusterVersion = version
            if version < .v0_2 {
                profiles.hasAmounts = false
                activity = nil
            }
        }
    }
}

/// How to take back one proposal of a leader. Keep it until the entry is committed.
///
/// Holds the replaced profiles and, if a memory rotated, the dropped generation.
public struct LedgerUndo: Sendable {
    let ordinal: UInt64
    let previousTimeMicroseconds: Int64
    let previousTransactionCount: UInt64
    let previousReports: ModelReports
    let previousBudgets: AlertBudgets
    var ids: [GenerationalMap<TransactionID, UInt64>.Undo] = []
    var keys: [GenerationalMap<IdempotencyKey, KnownKey>.Undo] = []
    var verdicts: [GenerationalMap<TransactionID, Recent<Verdict>>.Undo] = []
    var takenLabels: [GenerationalMap<UInt64, LabelOutcome>.Undo] = []
    var standings: [GenerationalMap<TransactionID, Recent<AlertStanding>>.Undo] = []
    var profiles: [Profiles.Undo] = []
    var streams: [StreamOffsets.Undo] = []
    var activity: Activity.Undo?
    /// What they were before, if they were changed.
    var audit: AuditChain?
    var outbox: Outbox?
    var revocations: Revocations?
    var approvals: Approvals?
    var lifecycle: DataLifecycle?
    var lists: OrderedDictionary<String, DetectionRegistry.ValueList>?
    var allProfiles: Profiles?
    var registry: DetectionRegistry?
    var clusterVersion: ClusterVersion?
}

/// What a leader's `take`, `takeLabels`, `takeChange` … came to.
public struct Taken<Outcome: Sendable>: Sendable {
    /// To be proposed; nil if nothing was new, and then the state is as before.
    public let command: Command?
    /// The answer. It may be given only when the command is committed, and every entry before it.
    public let outcome: Outcome
    /// Nil if and only if the command is.
    public let undo: LedgerUndo?

    init(_ command: Command, _ outcome: Outcome, _ undo: LedgerUndo?) {
        self.command = undo == nil ? nil : command
        self.outcome = outcome
        self.undo = undo
    }
}
