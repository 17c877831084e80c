public import Basics
import Detection

/// All of the replicated state but its large memories: settings, counts and positions.
///
/// Copies are cheap. The leader keeps one with each entry until that is committed, which undoes whatever the entry did here.
public struct ControlState: Sendable, Equatable {
    /// Every kind of change. The log, the messages between nodes, the simulator and the tests read this list.
    public static let kinds: [any Change.Type] = [
        DeadLetterRemoval.self,
        RegistryChange.self, AccessChange.self, KeyChange.self, PrivacyChange.self, PurgeChange.self, StreamChange.self,
        ChangeList<DeliveryChange>.self, ChangeList<BackupNote>.self, TrainingNote.self, VersionChange.self,
        CounterFill.self, BlockSetting.self, RecordSweep.self, RecallStep.self, ShardVote.self, ImportDeletion.self,
        RebuildStep.self, JobBookmark.self,
    ]

    /// What all nodes keep to.
    public internal(set) var clusterVersion = ClusterVersion.v0_1
    /// Nil before version 0.4.
    public internal(set) var timeline: Timeline?
    /// Nil before version 0.4.
    var remembered: RememberedProfiles?
    /// Nil unless one is under way.
    public internal(set) var recall: Recall?
    /// Nil unless one is under way.
    public internal(set) var importUndo: ImportUndo?
    public internal(set) var bookmarks = JobBookmarks()
    /// Payments taken since the log began.
    public internal(set) var transactionCount: UInt64 = 0
    /// Payments over time. Nil before version 0.2.
    public internal(set) var activity: Activity?
    /// What payments are judged by.
    public internal(set) var registry = DetectionRegistry()
    var reports = ModelReports()
    package internal(set) var watches = ModelWatches()
    var ruleHits = RuleHits()
    /// Nil before the first step.
    public internal(set) var training: TrainingNote?
    /// Kept while the registry has an alert limit.
    public internal(set) var budgets = AlertBudgets()
    public internal(set) var revocations = Revocations()
    public internal(set) var approvals = Approvals()
    public internal(set) var analystsMayBlock = false
    /// The end of the audit log.
    public internal(set) var audit = AuditChain()
    /// Nil while the cluster has its first key.
    public internal(set) var rotation: KeyRotation?
    public internal(set) var privacy = PrivacyState()
    public internal(set) var purges = Purges()
    /// How far each stream has been taken.
    public internal(set) var streams = StreamOffsets()
    public internal(set) var deliveries = DeliveryState()
    public internal(set) var shards = ShardVotes()
    public internal(set) var backups = BackupProgress()
    /// The cluster was restored, and leaves webhooks and Kafka alone until an operator resumes them.
    public internal(set) var isPaused = false
    /// The answers that had to make room for newer ones before their time was over.
    public internal(set) var droppedAnswers: UInt64 = 0

    /// How a checkpoint holds what came after version 0.1, in this order. A new part goes at the end.
    static var parts: [Part] {
        [
            Part(.v0_2, { $0.registry.encodeAdditions(into: &$1) }) { try $0.registry.decodeAdditions(from: &$1) },
            Part(.v0_2, \.budgets),
            Part(.v0_2, { $0.activity?.encode(into: &$1) }) { $0.activity = try Activity(from: &$1) },
            Part(.v0_2, \.backups), Part(.v0_2, \.isPaused),
            Part(.v0_2, { $0.streams.encodeLastRecords(into: &$1) }) { try $0.streams.decodeLastRecords(from: &$1) },
            Part(.v0_2, \.revocations), Part(.v0_2, \.approvals), Part(.v0_2, \.audit),
            Part(.v0_2, \.rotation), Part(.v0_2, \.privacy), Part(.v0_2, \.purges),
            Part(.v0_3, \.privacy.unread), Part(.v0_3, \.training), Part(.v0_3, \.droppedAnswers),
            Part(.v0_3, { $0.activity?.encodeChallenges(into: &$1) }) { try $0.activity?.decodeChallenges(from: &$1) },
            Part(.v0_3, { $0.budgets.active.encodeAdditions(into: &$1) }) {
                try $0.budgets.active.decodeAdditions(from: &$1)
            },
            Part(.v0_3, { $0.budgets.shadow.encodeAdditions(into: &$1) }) {
                try $0.budgets.shadow.decodeAdditions(from: &$1)
            },
            Part(.v0_3, \.ruleHits),
            Part(.v0_3, \.analystsMayBlock),
            Part(.v0_4, \.timeline), Part(.v0_4, \.backups.unconfirmedSinceMicroseconds),
            Part(.v0_4, \.registry.observing),
            Part(.v0_4, \.registry.placeholders),
            Part(.v0_4, \.registry.ownRates), Part(.v0_4, \.registry.ratesMark),
            Part(.v0_4, \.registry.alertRanking), Part(.v0_4, \.budgets.active.ranking),
            Part(.v0_4, \.budgets.shadow.ranking), Part(.v0_4, \.watches.all),
            Part(.v0_4, \.privacy.unsweptCount), Part(.v0_4, \.recall), Part(.v0_4, \.shards),
            Part(.v0_4, { $0.streams.encodeWaiting(into: &$1) }) { try $0.streams.decodeWaiting(from: &$1) },
            Part(.v0_4, \.importUndo), Part(.v0_4, \.remembered), Part(.v0_4, \.privacy.expiredBeforeMicroseconds),
            Part(.v0_5, \.bookmarks),
        ]
    }

    /// The last purge that nodes can make. That of an erasure waits until the records are swept.
    public var possiblePurge: UInt64 {
        // Until then every checkpoint has the maps of earlier versions, with the references of erased customers.
        if let recall, !recall.hasIndex { return recall.lastPurge }
        return privacy.unswept.first.map { $0.purge - 1 } ?? purges.due
    }

    /// How this model does; nil: it is not kept.
    public func report(of model: ModelID) -> ModelReport? { reports[model] }
}

extension ControlState {
    struct Part {
        let since: ClusterVersion
        let encode: (ControlState, inout ByteWriter) -> Void
        let decode: (inout ControlState, inout ByteReader) throws -> Void
    }
}

extension ControlState.Part {
    fileprivate init(
        _ since: ClusterVersion, _ encode: @escaping (ControlState, inout ByteWriter) -> Void,
        _ decode: @escaping (inout ControlState, inout ByteReader) throws -> Void
    ) {
        self.init(since: since, encode: encode, decode: decode)
    }

    fileprivate init(_ since: ClusterVersion, _ path: WritableKeyPath<ControlState, some ByteCodable>) {
        self.init(since, { $0[keyPath: path].encode(into: &$1) }) { $0[keyPath: path] = try $1.next() }
    }
}
