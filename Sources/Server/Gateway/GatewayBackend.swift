public import API
import Basics
public import Coordinator
public import Deliveries
import Detection
public import Ledger
import LedgerStore
public import Raft
public import Services

/// The node behind the gateway. Many requests call it concurrently, from any thread.
public protocol GatewayBackend: Sendable {
    /// Orders, scores and commits all transactions of a request.
    func submit(_ submission: Submission) async throws(BackendError) -> SubmissionReceipt

    var recorder: AuditRecorder { get }
    var ledger: any LedgerBackend { get }

    // The protocols of the services stand beside their routes.
    var payments: any PaymentBackend { get }
    var labels: any LabelBackend { get }
    var imports: any ImportBackend { get }
    var reports: any ReportBackend { get }
    var exports: any ExportBackend { get }
    var audit: any AuditBackend { get }
    var alerts: any AlertBackend { get }
    var cases: any CaseBackend { get }
    var rules: any RuleBackend { get }
    var backtests: any BacktestBackend { get }
    var suggestions: any SuggestionBackend { get }
    var counters: any CounterBackend { get }
    var lists: any ListBackend { get }
    var models: any ModelBackend { get }
    var registry: any RegistryBackend { get }
    var deliveries: any DeliveryBackend { get }
    var kafka: any KafkaBackend { get }
    var backups: any BackupBackend { get }
    var access: any AccessBackend { get }
    var keys: any KeyBackend { get }
    var privacy: any PrivacyBackend { get }

    /// Every health check reads this, so it must be cheap.
    var health: NodeHealth { get }
    /// Clients should connect to other nodes from now on. Every reply reads this.
    var isStopping: Bool { get }

    /// The time that the cluster's nodes agree on, since 1970 UTC.
    var nowMicroseconds: Int64 { get }
    /// Every payment reads this.
    var shard: ClusterShard { get }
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
    func replayWebhook(_ name: String, position: EntryPosition?) async throws(BackendError) -> ReplayAnswer

    /// Where the partitions of the topic end; none without Kafka.
    func streamEnds() async throws -> [StreamEnd]
    func pipeline() async throws(BackendError) -> PipelineStatus
    /// Stops or resumes reading from Kafka at this node. Throws `notFound` without Kafka.
    func pausePipeline(_ isPaused: Bool) throws(BackendError)
    /// Sets the offset at which the ledger continues, and makes this node read the partition again.
    /// - Parameter clusterID: nil for the brokers' current one.
    func resetStream(_ partition: StreamPartition, clusterID: String?, nextOffset: Int64, author: Author)
        async throws(BackendError) -> StreamChangeReceipt
    /// Reads the next hundred dead letters again, with this node's settings. Throws `notFound` without Kafka.
    func replayDeadLetters(after position: EntryPosition, topic: String?, isDryRun: Bool, author: Author)
        async throws(BackendError) -> LetterReplayAnswer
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

/// The coordinator. A route that only changes or reads the control state needs no service.
public protocol LedgerBackend: Sendable {
    func change<Kind: Change>(
        _ change: Kind, if precondition: Precondition?, by author: Author, memo: [UInt8], deadlineMilliseconds: Int?
    ) async throws(BackendError) -> Committed<Kind.Outcome>
    func control(_ consistency: ReadConsistency) async throws(BackendError) -> ControlState
    var intake: Intake { get }
    func prepare(_ payments: inout [SubmittedTransaction], for purpose: IntakePurpose) async throws(BackendError)
    func warnings(about report: OutcomeReport) -> [InvalidField]
    /// The numbers of this node and of the leader; nil while it knows no leader. Every reply reads this.
    var leadership: (node: UInt64, leader: UInt64)? { get }

    func recognise(_ author: Author) async throws(BackendError) -> Author
    func keep(_ memo: [UInt8], for author: Author) async throws(BackendError)

    func startVerification(isFull: Bool) async throws(BackendError) -> UInt64
    func digest(at index: LogIndex) async throws(BackendError) -> NodeDigest?
    func isDigesting(at index: LogIndex) -> Bool
}

extension Coordinator: LedgerBackend {}
