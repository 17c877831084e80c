public import API
public import Coordinator
public import Deliveries
public import Detection
public import Ledger
public import LedgerStore
public import Raft

/// The node behind the gateway. Many requests call it concurrently, from any thread.
///
/// Changes return once they are committed on a majority; `author` is the subject of the request's token.
public protocol GatewayBackend: Sendable {
    /// Orders, scores and commits all transactions of a request.
    func submit(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt

    /// The replicated state.
    var ledger: any LedgerBackend { get }
    var audit: AuditRecorder { get }
    var access: any AccessBackend { get }
    var lifecycle: any LifecycleBackend { get }

    /// Every health check reads this, so it must be cheap.
    var health: NodeHealth { get }
    /// Clients should connect to other nodes from now on. Every reply reads this.
    var isStopping: Bool { get }

    /// The time that the cluster's nodes agree on, since 1970 UTC.
    var nowMicroseconds: Int64 { get }
    var status: ClusterStatus { get }
    /// The cluster's events that this node saw, newest first. `limit`: 1...1000.
    func history(limit: Int) async throws(BackendError) -> ClusterHistory
    /// Throws `conflict` if the cluster's state does not allow the operation, and `unavailable` without a leader; both
    /// change nothing. Throws `deadlineExceeded` if the outcome is unknown.
    func perform(_ operation: ClusterOperation) async throws(BackendError) -> ClusterReceipt
    /// Both throw `notFound` if this node has no target.
    func backupStatus() async throws(BackendError) -> BackupStatus
    func requestBackup() async throws(BackendError) -> BackupReceipt

    /// Throws while this node can't answer reads.
    var alertStream: AlertStream { get throws(BackendError) }
    /// Sends one request that is marked as a test.
    func testWebhook(_ name: String) async throws(BackendError) -> WebhookTestAnswer
    /// Repeats failed deliveries: the one at `position`, or the oldest hundred if it is nil.
    func replayWebhook(_ name: String, position: OutboxPosition?) async throws(BackendError) -> ReplayAnswer

    func pipeline() async throws(BackendError) -> PipelineStatus
    /// Stops or resumes reading from Kafka at this node. Throws `notFound` without Kafka.
    func pausePipeline(_ isPaused: Bool) throws(BackendError)
    /// Sets the offset at which the ledger continues, and makes this node read the partition again.
    /// - Parameter clusterID: nil for the brokers' current one.
    func resetStream(_ partition: StreamPartition, clusterID: String?, nextOffset: Int64, author: String)
        async throws(BackendError) -> StreamChangeReceipt
}

/// A summary of a node's health.
public struct NodeHealth: Sendable, Equatable {
    public var isLeader: Bool
    /// Why the node can't serve reads and writes now; nil if it can.
    public var reasonNotReady: String?

    public var isReady: Bool { reasonNotReady == nil }

    public init(isLeader: Bool, reasonNotReady: String? = nil) {
        self.isLeader = isLeader
        self.reasonNotReady = reasonNotReady
    }
}

/// An operator's change of the cluster. Any node accepts it; snapshot, maintenance and repair apply to the node that is asked.
public enum ClusterOperation: Codable, Sendable, Equatable, CustomStringConvertible {
    /// Admits a node as a learner, which may vote once it has caught up.
    case add(MemberAddition)
    /// A member that leads first hands the leadership over.
    case remove(number: UInt64)
    /// Admits a node and, once it has caught up, exchanges the two in one step. The new node may have the old one's
    /// number if its disk is empty.
    case replace(number: UInt64, by: MemberAddition)
    /// Nil selects the best prepared voter.
    case transfer(to: UInt64?)
    /// Every member runs the new version: its formats are to be used.
    case finishUpgrade(author: String)
    case snapshot
    /// In maintenance a node votes and replicates but does not lead.
    case maintenance(Bool)
    /// Replaces the rows that differ from those of the majority, or of this member.
    case repair(from: UInt64?)

    /// For log messages.
    public var description: String {
        switch self {
        case .add(let member): "add \(Self.words(member))"
        case .remove(let number): "remove node \(number)"
        case .replace(let number, let member): "replace node \(number) by \(Self.words(member))"
        case .transfer(let number): "transfer the leadership" + (number.map { " to node \($0)" } ?? "")
        case .finishUpgrade: "finish the upgrade"
        case .snapshot: "take a snapshot"
        case .maintenance(let isOn): "maintenance \(isOn ? "on" : "off")"
        case .repair(let number): "repair the tables" + (number.map { " from node \($0)" } ?? "")
        }
    }

    private static func words(_ member: MemberAddition) -> String {
        "node \(member.number) at \(member.peerAddress)" + (member.promote ? "" : " as a learner")
    }
}

public enum ClusterReceipt: Sendable, Equatable {
    case membership(MembershipReceipt)
    case transfer(TransferReceipt)
    case upgrade(UpgradeReceipt)
    case snapshot(SnapshotReceipt)
    case maintenance(MaintenanceReceipt)
    case repair(RepairStatus)
}

/// The coordinator's operations for the gateway. Any node performs them.
public protocol LedgerBackend: Sendable {
    func transaction(_ id: TransactionID, consistency: ReadConsistency) async throws(BackendError) -> TransactionView?
    func transactions(_ query: TransactionQuery) async throws(BackendError) -> Page<TransactionView, TransactionCursor>
    func importPast(_ payments: [SubmittedTransaction], labels: [PastLabel<ProposedLabel>])
        async throws(BackendError) -> ImportReceipt
    func export(_ query: ExportQuery) async throws(BackendError) -> Page<TransactionView, TransactionCursor>

    /// Commits a verification entry, at which every node computes its digest. Returns its index.
    func startVerification() async throws(BackendError) -> LogIndex
    func digest(at index: LogIndex) async throws(BackendError) -> NodeDigest?
    func resume() async throws(BackendError) -> ResumeReceipt
    func auditRecords(_ query: AuditQuery) async throws(BackendError) -> AuditPage

    func alerts(_ query: AlertQuery) async throws(BackendError) -> Page<AlertView, AlertCursor>
    func alert(_ id: TransactionID, consistency: ReadConsistency)
        async throws(BackendError) -> (alert: AlertView, reviews: [AlertReview])?
    func alertCounts(for author: String, consistency: ReadConsistency) async throws(BackendError) -> AlertCounts
    func alertStatistics(days: Int, consistency: ReadConsistency) async throws(BackendError) -> AlertStatistics
    func review(_ id: TransactionID, _ request: ReviewRequest, author: String) async throws(BackendError)
        -> ReviewAnswer
    func review(_ reviews: [(id: TransactionID, request: ReviewRequest)], author: String)
        async throws(BackendError) -> [ReviewResult]
    func assignNextAlert(number: UInt128, author: String) async throws(BackendError) -> AlertView?

    func label(_ labels: [ProposedLabel]) async throws(BackendError) -> (outcomes: [LabelOutcome], logIndex: UInt64)
    func userProfile(_ userID: String, consistency: ReadConsistency) async throws(BackendError) -> UserProfileAnswer?
    func merchantProfile(_ merchant: String, consistency: ReadConsistency)
        async throws(BackendError) -> MerchantProfileAnswer?
    func links(of kind: LinkGraph.Kind, _ id: String, consistency: ReadConsistency)
        async throws(BackendError) -> LinkGraph
    func activity(per step: Activity.Step, consistency: ReadConsistency) async throws(BackendError) -> ActivityAnswer

    func rules(version: UInt64?, consistency: ReadConsistency) async throws(BackendError) -> RuleVersion
    func ruleHistory(consistency: ReadConsistency) async throws(BackendError) -> RuleHistory
    /// Those that have the value, and those of the kind; nil: all.
    func lists(containing value: String?, kind: ListKind?, consistency: ReadConsistency)
        async throws(BackendError) -> [ListSummary]
    func list(_ name: String, offset: Int, limit: Int, consistency: ReadConsistency)
        async throws(BackendError) -> ListPage
    func alertBudget(consistency: ReadConsistency) async throws(BackendError) -> AlertBudgetAnswer
    func models(consistency: ReadConsistency) async throws(BackendError) -> ModelCollection
    func modelArtifact(_ id: ModelID, consistency: ReadConsistency) async throws(BackendError) -> [UInt8]
    func change(_ change: DetectionChange, if precondition: Precondition?, author: String)
        async throws(BackendError) -> ChangeReceipt

    func startBacktest(_ request: BacktestRequest) async throws(BackendError) -> BacktestStatus
    func allBacktests() async -> BacktestList
    func backtest(_ id: String) async throws(BackendError) -> BacktestStatus
    func cancelBacktest(_ id: String) async throws(BackendError) -> BacktestStatus

    func webhooks(failures: Int, consistency: ReadConsistency) async throws(BackendError) -> [WebhookStatus]
    func putWebhook(
        _ name: String, url: String, secret: [UInt8]?, nextSecret: [UInt8]?, isEnabled: Bool,
        if precondition: Precondition?, author: String
    ) async throws(BackendError) -> WebhookReceipt
    func removeWebhook(_ name: String, if precondition: Precondition?, author: String)
        async throws(BackendError) -> WebhookReceipt

    func changeStream(_ change: StreamChange, author: String) async throws(BackendError) -> StreamChangeReceipt
    func deadLetters(after position: OutboxPosition, limit: Int)
        async throws(BackendError) -> Page<DeadLetterView, OutboxPosition>
}

extension Coordinator: LedgerBackend {}
